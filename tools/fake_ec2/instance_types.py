"""Instance type properties: hypervisor, addresses per interface, and volumes.

Source: the EC2 instance types guide, "Nitro-based instances" and the networking specifications of
each family. The lab needs few types, so unlisted sizes count as `large`.
"""

import re

# Families from before Nitro.
_XEN = ("c1", "c3", "c4", "d2", "g3", "h1", "i2", "i3", "m1", "m2", "m3", "m4", "p2", "p3", "r3",
        "r4", "t1", "t2", "x1", "x1e")  # fmt: skip
_BURSTABLE = ("t2", "t3", "t3a", "t4g")
_ADDRESSES = {"nano": 2, "micro": 2, "small": 4, "medium": 6, "large": 12}
_LARGE = 10
CPUS = {"CoreCount": 1, "ThreadsPerCore": 2}  # the default of every type here


def hypervisor(instance_type: str) -> str | None:
    """Return `xen` or `nitro`; None for a bare-metal type."""
    family, _, size = instance_type.partition(".")
    if size == "metal":
        return None
    return "xen" if family in _XEN else "nitro"


def addresses(instance_type: str) -> int:
    """Return the maximum number of private IPv4 addresses per interface, including the primary."""
    family, _, size = instance_type.partition(".")
    return _ADDRESSES.get(size, _LARGE) if family in _BURSTABLE else _LARGE


def volumes(instance_type: str) -> int:
    """Return the maximum number of EBS volumes (EC2 user guide, "Amazon EBS volume limits")."""
    return 39 if hypervisor(instance_type) == "xen" else 27


def has_instance_store(instance_type: str) -> bool:
    """Return True for the storage optimized families, and those with the option `d`."""
    return re.match(r"[di]|[a-z]+\d+[a-z]*d", instance_type.partition(".")[0]) is not None
