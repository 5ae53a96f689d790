"""Random faults and planned work on a real cluster, judged by one checker (docs/chaos.md)."""
