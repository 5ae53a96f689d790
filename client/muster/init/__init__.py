"""`muster init`: a folder from which OpenTofu and Packer deploy a cluster."""
