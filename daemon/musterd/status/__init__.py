"""Renders the state for users, peers and Prometheus."""
