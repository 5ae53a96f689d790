"""The resource agent `ocf:muster:awsaddress`: one floating address, from EC2 to the kernel."""
