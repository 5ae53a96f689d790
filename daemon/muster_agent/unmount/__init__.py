"""`muster-unmount`: ends the processes that keep a mount of `data` busy (ADR 76)."""
