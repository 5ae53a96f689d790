"""What status says about each subject, and its findings."""
