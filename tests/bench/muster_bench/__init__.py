"""Lab benchmarks of muster: founding compared with a bare script, and the idle daemon."""
