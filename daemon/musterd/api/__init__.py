"""The two APIs: control sockets for local users, and the peer port for other nodes."""
