"""Human-readable output: status, times, tables."""
