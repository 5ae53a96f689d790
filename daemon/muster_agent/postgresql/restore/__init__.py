"""Restores from the archive into a running cluster, or beside it."""
