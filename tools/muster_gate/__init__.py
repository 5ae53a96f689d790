"""Runs `make release-check` and `make soak`; see docs/testing.md."""
