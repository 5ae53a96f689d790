"""How the nodes of a subnet reach EC2's API."""

from dataclasses import dataclass


@dataclass(frozen=True)
class ApiPath:
    """The first hop from a subnet to the API.

    Attributes:
        via: such as the id of a NAT gateway; if the path is unknown, the reason.
        zone: the one zone without which it fails, "" for none.
        is_known: False if muster cannot tell which zones it depends on.
    """

    via: str
    zone: str = ""
    is_known: bool = True


def unknown(why: str) -> ApiPath:
    """Return a path that could not be followed."""
    return ApiPath(why, is_known=False)
