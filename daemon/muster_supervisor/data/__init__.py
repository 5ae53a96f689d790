"""Observes where the services on this node write, and what would stay behind (ADR 75)."""
