"""Health checks of services: their syntax, their mistakes, and one run."""
