"""The desired cluster: the schema, sources and digest of muster.toml."""
