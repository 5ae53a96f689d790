"""The state of a node, and queries on it."""
