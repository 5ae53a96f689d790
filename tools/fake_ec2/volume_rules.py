"""The sizes and performance that each type of EBS volume allows.

Sources: EC2 API reference, CreateVolume; EBS user guide, "Amazon EBS volume types".
"""

from .errors import AwsError, invalid_value

MULTI_ATTACH = ("io1", "io2", "io2a")
WITH_THROUGHPUT = ("gp3", "gp3a")
_SIZES = {
    "gp2": (1, 16384),
    "gp3": (1, 65536),
    "gp3a": (1, 65536),
    "io1": (4, 16384),
    "io2": (4, 65536),
    "io2a": (4, 65536),
    "st1": (125, 16384),
    "sc1": (125, 16384),
    "standard": (1, 1024),
}
IOPS = {
    "gp3": (3000, 80000),
    "gp3a": (1000, 80000),
    "io1": (100, 64000),
    "io2": (100, 256000),
    "io2a": (100, 256000),
}
# The API reference gives no ratio for gp3a and io2a.
_IOPS_PER_GIB = {"gp3": 500, "io1": 50, "io2": 1000}


def check_volume(kind: str, size: int, iops: int | None, throughput: int | None) -> None:
    """Raise AwsError unless a volume can have these properties. None is the type's default."""
    if kind not in _SIZES:
        raise invalid_value(kind, "volumeType")
    if not _SIZES[kind][0] <= size <= _SIZES[kind][1]:
        raise invalid_value(size, "size")
    if throughput is not None:
        if kind not in WITH_THROUGHPUT:
            raise _unsupported("throughput", kind)
        if not 125 <= throughput <= 2000:
            raise invalid_value(throughput, "throughput")
    if iops is None:
        return
    if kind not in IOPS:
        raise _unsupported("iops", kind)
    least, most = IOPS[kind]
    if not least <= iops <= most:
        raise invalid_value(iops, "iops")
    if kind in _IOPS_PER_GIB and iops > max(least, size * _IOPS_PER_GIB[kind]):
        raise AwsError(
            "InvalidParameterCombination",
            f"Iops to volume size ratio is too high; maximum is {_IOPS_PER_GIB[kind]}",
        )


def _unsupported(parameter: str, kind: str) -> AwsError:
    return AwsError(
        "InvalidParameterCombination",
        f"The parameter {parameter} is not supported for {kind} volumes.",
    )
