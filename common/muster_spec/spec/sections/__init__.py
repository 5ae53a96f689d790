"""The schema of each table of muster.toml."""
