"""A fake AWS region whose instance states are the lab's machines.

Its names are loaded at their first use. The region needs botocore, aiohttp and cryptography, for
which every `lab` command would otherwise wait.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .credentials import ADMIN_KEY, ADMIN_SECRET
    from .errors import AwsError
    from .estate import Launch
    from .faults import Fault
    from .model import DEFAULT_TYPE, IMAGES, Instance, Layout, MetadataOptions, State, Timing
    from .outage import Outage
    from .policy import Policy, PolicyError
    from .region import Region
    from .tls import ensure_ca
else:

    def __getattr__(name: str) -> object:
        for module, names in _EXPORTS.items():
            if name in names:
                return getattr(import_module(f".{module}", __name__), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


_EXPORTS = {
    "credentials": ("ADMIN_KEY", "ADMIN_SECRET"),
    "errors": ("AwsError",),
    "estate": ("Launch",),
    "faults": ("Fault",),
    "model": ("DEFAULT_TYPE", "IMAGES", "Instance", "Layout", "MetadataOptions", "State", "Timing"),
    "outage": ("Outage",),
    "policy": ("Policy", "PolicyError"),
    "region": ("Region",),
    "tls": ("ensure_ca",),
}

__all__ = [
    "ADMIN_KEY",
    "ADMIN_SECRET",
    "DEFAULT_TYPE",
    "IMAGES",
    "AwsError",
    "Fault",
    "Instance",
    "Launch",
    "Layout",
    "MetadataOptions",
    "Outage",
    "Policy",
    "PolicyError",
    "Region",
    "State",
    "Timing",
    "ensure_ca",
]
