"""One module or package for each table of the spec. See `table` and `registry`."""
