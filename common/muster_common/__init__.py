"""What every program may import. It needs only the standard library."""
