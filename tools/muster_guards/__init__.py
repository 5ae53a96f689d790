"""Removes guards of data one at a time, and checks that tests notice (contributing/guards.md)."""
