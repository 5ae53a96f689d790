"""Keeps the cluster software working on a full disk, and from filling one."""
