"""Administrative operations: progress tracking, fence verification, the applied spec."""
