"""The snapshots and restores of a shared disk."""
