"""Keeps a node's users from the metadata service, and so from the nodes' role (ADR 99)."""
