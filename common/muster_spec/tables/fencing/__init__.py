"""`[fencing]`, `[[stonith]]` and `[[fencing.level]]`."""
