"""`data` of a `[[resource]]`: directories that follow their service (ADR 72)."""
