"""The contract of the control sockets, and requests to them. Standard library only."""
