"""Reads and writes the text that people type."""
