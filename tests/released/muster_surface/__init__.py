"""Compares the checkout's interfaces with those that the releases offer, one promise a line."""
