"""Compares the checkout's interfaces with those of the last release, one promise a line."""
