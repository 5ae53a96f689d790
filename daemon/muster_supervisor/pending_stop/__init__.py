"""Keeps services off this node while EC2 is stopping it."""
