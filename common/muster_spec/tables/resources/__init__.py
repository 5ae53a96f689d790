"""`[[resource]]` and `[[group]]`: primitives, groups and clones."""
