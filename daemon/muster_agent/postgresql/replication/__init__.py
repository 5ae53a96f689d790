"""How a standby gets and keeps the primary's data."""
