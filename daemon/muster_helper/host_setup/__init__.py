"""Prepares a node for any cluster: firewall, hosts file, AWS profile, services."""
