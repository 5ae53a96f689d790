"""Sources that root trusts, and its changes to the running cluster. Nothing comes from musterd."""
