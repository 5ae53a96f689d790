"""`[[address]]`: floating IP addresses and DNS names."""
