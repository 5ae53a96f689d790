"""What the spec and the PostgreSQL agent share."""
