"""muster-user-data: converts the `muster:` mapping of user data to /run/muster/user-data.toml.

Runs as root before musterd, with only the standard library and the distribution's PyYAML.
`inspection`, which `muster check` uses, also needs pydantic.
"""
