"""`avoid`: marks this node for draining before EC2 interrupts the instance.

musterd also reads the announcement but is not trusted: root queries the metadata service directly,
and the root-owned spec must allow the action. The conductor then drains one node at a time, as for
a planned reboot (`drain`), and `resume` ends the standby.
"""

import time

from muster_common import interruption
from muster_common.messages.cloud.aws import EVENT_UNKNOWN
from muster_common.model.reboot_mark import RebootMark
from muster_common.pacemaker import cluster_state
from muster_helper.checks.guards import own_spec, refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster
from muster_helper.membership.join_token import unless_part
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import AvoidParams, Done
from muster_spec.spec.schema import ScheduledEventsMode


def avoid(host: Host, params: AvoidParams) -> Done:
    """Request that the conductor drain this node. Idempotent.

    A node that an administrator has already put in standby is left unchanged, because muster would
    end that standby after the event.

    Raises:
        HelperError: no event is announced, or the spec only allows reporting it.
    """
    found = Snapshot(host, params.identity)
    unless_part(found, params.identity)
    spec = own_spec(host, params.identity, params.tags, params.spec_digest)
    event = imminent(host)
    if spec.scheduled_events.mode is not ScheduledEventsMode.STANDBY or not event:
        refuse(EVENT_UNKNOWN(node=host.name))
    shown = cluster_state.read(found.cluster)
    if cib.reboot_mark(found.cib, host.name) is not None or shown is None:
        return Done()
    if host.name in shown.standby:
        return Done()
    host.reach("avoid:middle")
    pcs_cluster.mark_reboot(host, host.name, RebootMark.of_event(event, time.time()))
    return Done((f"resources will leave {host.name}, because EC2 is about to interrupt it",))


def imminent(host: Host) -> str:
    """Return the id of an imminent or ongoing EC2 interruption of this node, "" for none.

    Raises:
        HelperError: the metadata service is unreachable.
    """
    return interruption.imminent(interruption.announced(host.announcements()), time.time())
