"""Requests and results of the helper, and the bounded values that nodes exchange."""
