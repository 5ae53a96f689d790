"""Whether an action is safe now: what is under way, what waits for it, and what a move does."""
