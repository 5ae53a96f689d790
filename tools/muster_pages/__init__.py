"""Generates documentation from the code: schema, manual pages, completions, tables."""
