"""Which standby is promoted, and how the former primary gives way."""
