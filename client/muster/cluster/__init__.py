"""Sources that root trusts: the running cluster, the spec on disk, the helper. Never musterd."""
