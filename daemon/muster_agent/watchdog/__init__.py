"""The watchdog fallback: the feeder, the promise that it keeps, and the fence agent (ADR 60)."""
