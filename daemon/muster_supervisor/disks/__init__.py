"""The check of this node's disks, and the rules for giving up a node with a bad one (ADR 67)."""
