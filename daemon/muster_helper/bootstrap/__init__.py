"""Cluster bootstrap: files, keys, first start and configuration."""
