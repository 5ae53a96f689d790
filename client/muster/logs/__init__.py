"""The parts of `muster logs`."""
