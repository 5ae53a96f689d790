"""The engine's ports and API, and the peer protocol."""
