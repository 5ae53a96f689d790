"""Cluster formation from boot to formed across all nodes, as text and as SVG."""
