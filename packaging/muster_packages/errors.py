"""The exception for package build failures."""


class PackagingError(Exception):
    """The package cannot be built; the message says why and what to do."""
