"""All input and output: one adapter per file, named after the system it accesses."""
