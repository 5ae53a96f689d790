"""The node daemon: discovers peers, holds the election, then founds and maintains one cluster."""
