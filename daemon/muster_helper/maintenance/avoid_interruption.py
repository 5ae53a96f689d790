"""`avoid`: marks this node, so that its resources leave before EC2 interrupts the instance.

musterd reads the announcement too, and is not believed: root asks the metadata service itself, and
its own spec must allow it. The conductor then moves the resources away as for a planned reboot
(`drain`), one node at a time, and `resume` ends it.
"""

import time

from muster_common import interruption
from muster_common.cib import crm_mon
from muster_common.messages.aws import EVENT_UNKNOWN
from muster_common.model.helper_protocol import AvoidParams, Done
from muster_common.model.reboot_mark import RebootMark
from muster_common.spec.schema import ScheduledEventsMode
from muster_helper.checks.guards import own_spec, refuse
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_cluster
from muster_helper.membership.join_token import unless_part
from muster_helper.system.node import Host


def avoid(host: Host, params: AvoidParams) -> Done:
    """Ask the conductor to move resources away from this node. Idempotent.

    A node that runs none already, because somebody has put it on standby, stays as it is: muster
    would end that standby after the event.

    Raises:
        HelperError: nothing is announced, or the spec says that muster only tells of it.
    """
    found = Snapshot(host, params.identity)
    unless_part(found, params.identity)
    spec = own_spec(host, params.identity, params.tags, params.spec_digest)
    event = imminent(host)
    if spec.scheduled_events.mode is not ScheduledEventsMode.STANDBY or not event:
        refuse(EVENT_UNKNOWN(node=host.name))
    shown = crm_mon.read(found.cluster)
    if cib.reboot_mark(found.cib, host.name) is not None or shown is None:
        return Done()
    if host.name in shown.standby:
        return Done()
    host.reach("avoid:middle")
    pcs_cluster.mark_reboot(host, host.name, RebootMark.of_event(event, time.time()))
    return Done((f"resources will leave {host.name}, because EC2 is about to interrupt it",))


def imminent(host: Host) -> str:
    """Return the id of the event by which EC2 interrupts this node soon, or does now; "" for none.

    Raises:
        HelperError: the metadata service does not answer.
    """
    return interruption.imminent(interruption.announced(host.announcements()), time.time())
