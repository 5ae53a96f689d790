"""`muster data`: restore points and restores, with one module for each kind of store."""
