"""Validate, build, diff and export: loops over the registered tables that name none of them."""
