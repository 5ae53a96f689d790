"""Backups for recreating a cluster: the spec and the Pacemaker configuration."""
