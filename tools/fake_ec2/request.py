"""The input of an EC2 action, and definitions shared by all action tables."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from .credentials import Caller
from .estate import Estate
from .lifecycle import Lifecycle
from .permissions import Permissions
from .query import Answer, Params
from .services import Services


@dataclass(frozen=True)
class Request:
    """One parsed call, after fault injection.

    Attributes:
        action: such as `StopInstances`.
        params: parameters with boto3's names and types.
        caller: the signer.
        estate: the region's current state, to which changes are applied.
        seen: the state for reads, which a fault can make stale or incomplete.
        lifecycle: changes instance states.
        services: S3 and IAM, for EC2's own calls.
        permissions: for further authorization checks.
    """

    action: str
    params: Params
    caller: Caller
    estate: Estate
    seen: Estate
    lifecycle: Lifecycle
    services: Services
    permissions: Permissions


Action = Callable[[Request], Awaitable[Answer]]
