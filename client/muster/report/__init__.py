"""One archive of diagnostic data about a cluster, without secrets."""
