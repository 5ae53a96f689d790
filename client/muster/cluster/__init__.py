"""Root's own sources: the running cluster, the spec on disk, the root helper. Never musterd."""
