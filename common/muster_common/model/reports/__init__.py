"""What the supervisors, the agents and the monitor report about a node."""
