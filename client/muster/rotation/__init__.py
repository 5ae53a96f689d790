"""Rotates the cluster token while the cluster is running."""
