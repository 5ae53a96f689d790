"""The EC2 endpoint: turns a signed form into an XML response, with faults and call logging."""

from collections.abc import Mapping

from .actions_elastic import ACTIONS as ELASTIC_ACTIONS
from .actions_groups import ACTIONS as GROUP_ACTIONS
from .actions_images import ACTIONS as IMAGE_ACTIONS
from .actions_instances import ACTIONS as INSTANCE_ACTIONS
from .actions_interfaces import ACTIONS as INTERFACE_ACTIONS
from .actions_internet import ACTIONS as INTERNET_ACTIONS
from .actions_modifications import ACTIONS as MODIFICATION_ACTIONS
from .actions_network import ACTIONS as NETWORK_ACTIONS
from .actions_network import find_replaceable
from .actions_placement import ACTIONS as PLACEMENT_ACTIONS
from .actions_prefix_lists import ACTIONS as PREFIX_LIST_ACTIONS
from .actions_profiles import ACTIONS as PROFILE_ACTIONS
from .actions_tags import ACTIONS as TAG_ACTIONS
from .actions_templates import ACTIONS as TEMPLATE_ACTIONS
from .actions_volumes import ACTIONS as VOLUME_ACTIONS
from .credentials import Caller
from .errors import AwsError
from .estate import Estate
from .faults import Effect
from .lifecycle import Lifecycle
from .permissions import Permissions
from .query import Params, parse, render, service_model
from .request import Action, Request
from .services import Services

ACTIONS: Mapping[str, Action] = {
    **INSTANCE_ACTIONS,
    **INTERFACE_ACTIONS,
    **ELASTIC_ACTIONS,
    **NETWORK_ACTIONS,
    **INTERNET_ACTIONS,
    **IMAGE_ACTIONS,
    **PLACEMENT_ACTIONS,
    **GROUP_ACTIONS,
    **PREFIX_LIST_ACTIONS,
    **PROFILE_ACTIONS,
    **TAG_ACTIONS,
    **TEMPLATE_ACTIONS,
    **VOLUME_ACTIONS,
    **MODIFICATION_ACTIONS,
}

# Actions on an interface that may name its instance instead.
_OF_INTERFACES = ("AssociateAddress", "CreateRoute", "ReplaceRoute")


class Ec2:
    """EC2's actions on one estate.

    Args:
        estate: the region's resources.
        lifecycle: changes instance states.
        permissions: authorizes calls.
        services: S3 and IAM, which imports use.
    """

    def __init__(
        self,
        estate: Estate,
        lifecycle: Lifecycle,
        permissions: Permissions,
        services: Services,
    ) -> None:
        self._services = services
        self._permissions = permissions
        self._estate = estate
        self._lifecycle = lifecycle

    async def answer(
        self, action: str, form: Mapping[str, str], caller: Caller, effect: Effect
    ) -> bytes:
        """Run one action.

        Raises:
            AwsError: it is rejected. A dry run that would succeed raises `DryRunOperation`.
        """
        params = parse(action, form)
        handle = ACTIONS.get(action)
        if handle is None:
            raise AwsError("UnsupportedOperation", f"{action} is not part of the lab's region", 400)
        self._permissions.check_ec2(caller, action, params)
        if params.get("DryRun", False):
            self._rehearse(action, params)
        seen = self._estate
        if effect.lag:
            seen = seen.as_of(effect.lag)
        if effect.omit:
            seen = seen.without(effect.omit)
        request = Request(
            action,
            params,
            caller,
            self._estate,
            seen,
            self._lifecycle,
            self._services,
            self._permissions,
        )
        return render(action, await handle(request))

    def _rehearse(self, action: str, params: Params) -> None:
        """Check what a dry run checks: permissions, and what the ids stand for.

        Whether an instance can be stopped is seen only when it is.
        """
        for instance_id in params.get("InstanceIds", []):
            self._estate.instance(instance_id)
        if action in _OF_INTERFACES and "InstanceId" in params:
            self._estate.only_interface(params["InstanceId"])
        if action == "ReplaceRoute":  # EC2's answer is unknown, so assume the stricter one
            find_replaceable(self._estate, params)
        raise AwsError(
            "DryRunOperation", "Request would have succeeded, but DryRun flag is set.", 412
        )


def subject(form: Mapping[str, str]) -> str:
    """Return a call's subject for the log: ids, addresses, flags, filter names; no user data."""
    flags = ("Force", "SkipOsShutdown", "Hibernate", "DryRun", "HookName", "Result")
    told = ("Id", "Address", "PublicIp", "DestinationCidrBlock", *flags)
    return " ".join(
        f"{key}={value}"
        for key, value in form.items()
        if any(key.partition(".")[0].endswith(word) for word in told)
        or (key.startswith("Filter.") and key.endswith(".Name"))
    )


def warm_up() -> None:
    """Load the service model, so that the first call is not the slow one."""
    service_model()
