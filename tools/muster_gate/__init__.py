"""Runs `make release-check`; see contributing/testing.md."""
