"""What a member needs to run each service, and whether its own services have a successor."""
