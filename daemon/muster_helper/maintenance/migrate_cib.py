"""`migrate`: brings the running CIB to its present form, as one patch (ADR 97).

It could restart a service, revive an expired failure, overwrite a manual change, or enable the
commit fence beside a member that does not guard its votes. So it waits until every member has
announced this release, asks the scheduler first, and pushes only onto the version that it has read.
"""

from typing import NoReturn

from muster_common.corosync import corosync_conf, cpgtool
from muster_common.errors import HelperError
from muster_common.messages.message import Problem, abbreviate
from muster_common.messages.migration import MIGRATION_PENDING, MIGRATION_WOULD_DISTURB
from muster_common.model import migration
from muster_common.pacemaker import cib_reader, live, pcs_patch
from muster_common.safety import holds
from muster_common.safety.holds import Action
from muster_helper.bootstrap import push_cib
from muster_helper.checks import preconditions
from muster_helper.checks.guards import own_spec, unless_of_cluster, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.migration.configuration import is_outdated, migrated
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import ConfigureParams, Done

_TIMEOUT = 30.0  # seconds for a tool


def migrate(host: Host, params: ConfigureParams) -> Done:
    """Migrate the CIB, unless it already is. Raises HelperError while that must wait."""
    found = Snapshot(host, params.identity)
    unless_of_cluster(found, params.identity)
    unless_running(found)
    before = found.cib
    if not is_outdated(before):
        return Done(())
    _require_turn(found)
    # Without musterd's digest: an edit that is not applied yet must not hold this back.
    after = migrated(before, own_spec(host, params.identity, params.tags))
    tools = live.Tools(host.run, _TIMEOUT)
    if harmful := [each for each in tools.caused(before, after) if each.action != "start"]:
        actions = abbreviate([f"{each.action} {each.resource or each.node}" for each in harmful])
        _wait(MIGRATION_WOULD_DISTURB(actions=actions))
    host.reach("migrate:middle")
    sides = pcs_patch.restore_comments(tools, before, after)
    _require_turn(now := found.again())
    if cib_reader.version(now.cib) != cib_reader.version(before):
        _wait(MIGRATION_PENDING(why="it has just been changed"))
    push_cib.push(host, *sides)
    if is_outdated(found.again().cib):
        _wait(MIGRATION_PENDING(why="another change has undone the migration"))
    host.say("the cluster's configuration is migrated")
    return Done(("the cluster's configuration is migrated",))


def _require_turn(found: Snapshot) -> None:
    preconditions.unless_dc(found)
    if reason := holds.reason(Action.MIGRATE, preconditions.activities(found)):
        _wait(MIGRATION_PENDING(why=reason.description))
    groups = found.host.run(cpgtool.COMMAND, timeout=_TIMEOUT).out
    ready = {node for group, node in cpgtool.members(groups) if migration.is_ready(group)}
    names = corosync_conf.names_by_id(found.conf)
    if others := sorted(found.nodes.keys() - {names.get(each) for each in ready}):
        why = f"the muster-supervisor of {abbreviate(others)} is not upgraded, or not running"
        _wait(MIGRATION_PENDING(why=why))


def _wait(problem: Problem) -> NoReturn:
    raise HelperError(problem, refused=False)
