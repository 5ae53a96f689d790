"""What the Terraform module has muster do during `apply` and `destroy`."""
