"""Fuzzes muster's interfaces with large amounts of random input: `make fuzz`."""
