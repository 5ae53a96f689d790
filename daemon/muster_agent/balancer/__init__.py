"""The resource agent `ocf:muster:balancer`: lets a load balancer reach this node (ADR 61)."""
