"""Brings what earlier releases have stored to its present form."""
