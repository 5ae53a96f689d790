"""The privileged helper: a fixed set of verbs, each rejected when unsafe."""
