"""Immutable events; each one computes the node's next state."""
