"""The resource agents `ocf:muster:service` and `ocf:muster:health` (ADR 50)."""
