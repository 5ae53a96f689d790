"""muster-user-data: the `muster:` mapping of user data becomes /run/muster/user-data.toml.

Runs as root before musterd, on the distribution's Python with PyYAML and the standard library.
"""
