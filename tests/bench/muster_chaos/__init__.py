"""Random faults and planned work on a real cluster, with one checker (contributing/chaos.md)."""
