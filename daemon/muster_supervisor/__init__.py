"""muster-supervisor: one loop that observes this node, and the duties that act on it."""
