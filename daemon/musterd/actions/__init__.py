"""Actions: the daemon's I/O, performed through the ports."""
