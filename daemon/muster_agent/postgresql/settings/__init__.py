"""The server's configuration and credentials, and changes of them."""
