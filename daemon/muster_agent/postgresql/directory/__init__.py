"""The data directory and its tablespaces."""
