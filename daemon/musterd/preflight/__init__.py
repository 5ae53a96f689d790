"""Pure logic that turns observations of the node and its environment into checks."""
