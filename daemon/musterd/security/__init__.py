"""The cluster token and the keys, certificates and TLS contexts derived from it."""
