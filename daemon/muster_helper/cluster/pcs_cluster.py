"""Runs `pcs cluster`; drains nodes, disconnects remote nodes and marks reboots."""

from collections.abc import Iterator
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.health.checks import STOP_WAIT
from muster_common.host.runner import require_success
from muster_common.messages.cluster.maintenance import NODE_NOT_EMPTY
from muster_common.messages.cluster.membership import RESOURCES_STAYED, STANDBY_FAILED
from muster_common.messages.cluster.running import COMMAND_FAILED, REBOOT_MARK_NOT_SET
from muster_common.messages.message import abbreviate
from muster_common.model.reboot_mark import RebootMark
from muster_common.pacemaker import crm_mon, live
from muster_common.pacemaker.attributes import REBOOTS
from muster_helper.system.node import Host

_CONSTRAINTS, _RESOURCES = "/cib/configuration/constraints", "/cib/configuration/resources"
_NAMED = 10  # resources in a message
_TIMEOUT = 180.0  # seconds; typically 4, mostly pcs contacting each member
_QUICK = 30.0  # seconds; typically 0.5


def run(host: Host, *words: str, timeout: float = _TIMEOUT) -> None:
    """Run `pcs cluster` with these arguments, for at most `timeout` seconds."""
    require_success(
        host.run(["pcs", "cluster", *words], timeout=timeout),
        COMMAND_FAILED(command=" ".join(("pcs cluster", *words[:3]))),
    )


def standby(host: Host, name: str) -> Iterator[str]:
    """Put a node on standby, and wait until its resources run elsewhere. Idempotent."""
    host.say(f"moving resources away from {name}")
    require_success(
        host.run(["pcs", "node", "standby", name], timeout=STOP_WAIT),
        STANDBY_FAILED(node=name),
    )
    await_idle(host, name)
    unless_empty(host.cluster_status(), name)  # --wait also succeeds when nothing may move
    yield f"{name} runs nothing any more"


def await_idle(host: Host, source: str) -> None:
    """Wait until Pacemaker has finished moving resources away from a node."""
    ran = host.run(live.wait_for_idle(STOP_WAIT), timeout=STOP_WAIT + 30)
    require_success(ran, RESOURCES_STAYED(node=source))


def begin_move(host: Host, resource: str, node: str, *, promoted: bool) -> None:
    """Add the constraint that moves a resource or its promoted role; it expires if it is left."""
    _run(host, live.move(resource, node, promoted=promoted, lifetime="PT15M"))


def end_move(host: Host, resource: str) -> None:
    """Delete that constraint."""
    _run(host, live.delete_location(f"cli-prefer-{resource}"))


def unless_empty(status: Element, name: str) -> None:
    """Raise HelperError if crm_mon shows an active resource on a node."""
    active = sorted(each.id for each in crm_mon.resources(status) if name in each.nodes)
    if active:
        problem = NODE_NOT_EMPTY(node=name, resources=abbreviate(active, _NAMED))
        raise HelperError(problem, refused=False)


def disconnect(host: Host, cib: Element, name: str, *, runs: bool) -> None:
    """Disconnect a remote node that no longer runs resources. Idempotent.

    Call `forget_remote` next.

    `pcs cluster node remove-remote` is not sufficient. pcs 0.12.0 fails once the node has an
    attribute, because its entry then has the same id as its resource. pcs also purges the node
    while members are still cleaning up the resource's state, and Pacemaker 3.0.0 then fences it as
    an unknown node.

    Args:
        host: a member.
        cib: the running cluster's configuration.
        name: the remote node's name.
        runs: whether the cluster is connected to it.
    """
    if runs:
        _run(host, live.disable(name))
        _run(host, live.wait_for_idle(_QUICK))
    for constraint in cib.iterfind("configuration/constraints/*"):
        named = {constraint.get(role) for role in ("rsc", "with-rsc", "first", "then")}
        if name in named | {one.get("id") for one in constraint.iter("resource_ref")}:
            where = f"{_CONSTRAINTS}/*[@id='{constraint.get('id')}']"
            _run(host, live.delete_at(where))
    _run(host, live.delete_at(f"{_RESOURCES}/primitive[@id='{name}']"))


def forget_remote(host: Host, name: str) -> None:
    """Remove Pacemaker's records of a remote node, such as its standby. Idempotent."""
    _run(host, live.wait_for_idle(_QUICK))  # members clean up first
    _run(host, live.forget_node(name), _TIMEOUT)


def _run(host: Host, command: live.Command, timeout: float = 2 * _QUICK) -> None:
    live.Tools(host.run, timeout).run(command)


def unstandby(host: Host, name: str) -> None:
    """Let a node run resources again. Idempotent."""
    require_success(
        host.run(["pcs", "node", "unstandby", name], timeout=_QUICK),
        COMMAND_FAILED(command=f"pcs node unstandby {name}"),
    )


def set_attribute(host: Host, node: str, name: str, value: str | None) -> None:
    """Set a permanent attribute of a node; None deletes it."""
    _run(host, live.set_attribute(node, name, value))


def mark_reboot(host: Host, node: str, mark: RebootMark | None) -> None:
    """Set the mark that shows a node's reboot progress to all members; None removes it."""
    command = live.set_attribute(node, REBOOTS, None if mark is None else mark.text)
    require_success(host.run(command, timeout=_QUICK), REBOOT_MARK_NOT_SET(node=node))
