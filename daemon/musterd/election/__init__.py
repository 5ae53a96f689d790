"""Leader election and the founding decision: a pure state machine and its messages."""
