"""Builds the node packages: one staged tree, packaged as a .deb or an .rpm."""
