"""The administrative client of musterd: standard library only, for a fast start."""
