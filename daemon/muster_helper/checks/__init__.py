"""Preconditions that the helper checks before any change."""
