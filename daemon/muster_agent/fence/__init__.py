"""The fence agent `fence_muster`: stops an instance in EC2, and proves that it is off."""
