"""Adapters for other nodes: their musterd, and the network path to them."""
