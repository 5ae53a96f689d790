"""Runs `make release-check` and `make soak`; see contributing/testing.md."""
