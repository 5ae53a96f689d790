"""Keeps muster.toml identical on every member."""
