"""`[[constraint]]`: where resources run, with which others, and in which order."""
