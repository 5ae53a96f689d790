"""The survey's part in the metadata guard: its state, and its upkeep where no supervisor runs."""

from contextlib import suppress

from muster_common.errors import HelperError
from muster_common.host import systemd
from muster_common.imds_guard import policy, upkeep
from muster_common.imds_guard.policy import Policy
from muster_common.messages.instance_role import REFUSED_USERS
from muster_common.messages.message import Problems, abbreviate
from muster_common.messages.platforms import GUARD_LOADED, GUARD_UNREAD, GUARD_WITHOUT_RULES
from muster_common.model.instance_role import format_users
from muster_common.pacemaker import live
from muster_common.postgresql import options as postgresql_options
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec

_READER = "helper"
_TIMEOUT = 10.0  # seconds


def follow(found: Snapshot, spec: Spec | None) -> None:
    """Give the guard the spec's policy until there is a cluster, and a remote node the CIB's."""
    host = found.host
    if not found.units[systemd.IMDS_GUARD].running:
        return
    with suppress(HelperError, OSError):  # the next survey tries again
        state = state_of(found)
        if state is NodeState.REMOTE and found.units[systemd.REMOTE].running:
            tools = live.Tools(host.run, _TIMEOUT)
            upkeep.follow(host.paths, host.run, policy.of_cib(tools.cib()))
            reports = upkeep.look(host.paths, host.run, _READER)
            upkeep.publish(tools, tools.status(), host.name, reports)
        elif state is NodeState.BLANK and spec is not None and not found.foreign_cib:
            upkeep.follow(host.paths, host.run, _of_spec(spec))
        else:
            upkeep.follow(host.paths, host.run)


def _of_spec(spec: Spec) -> Policy:
    databases = (each for each in spec.resource if each.agent == postgresql_options.AGENT)
    has_archive = any(postgresql_options.has_archive(each.options) for each in databases)
    return Policy(format_users(spec.instance_role.users or ()), has_archive)


def check(host: Host, guard: systemd.Unit) -> Problems:
    """Return the state of the guard's rules; nothing if it is masked, or only observes."""
    if guard.masked or not guard.present:
        return ()
    try:  # the unit stays active after `nft flush ruleset`, so only the kernel can tell
        noted = upkeep.read_noted(host.paths, host.run, _READER)
    except HelperError as failed:
        return (GUARD_UNREAD(why=failed.problem.why or failed.problem.what),)
    if noted is None:
        return (GUARD_WITHOUT_RULES(),)
    access = policy.read_access(host.paths)
    if not access.is_enforced:
        return ()
    refused = (REFUSED_USERS(users=abbreviate(sorted(noted)), node=host.name),) if noted else ()
    return (GUARD_LOADED(users=abbreviate(access.users, 10)), *refused)
