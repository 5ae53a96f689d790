"""`configure`: push the built CIB into the running cluster, as one change.

Only an unconfigured cluster is changed: drift is reported, never reverted.
"""

from collections.abc import Iterator
from xml.etree.ElementTree import SubElement, tostring

from muster_common.corosync import corosync_conf
from muster_common.errors import HelperError
from muster_common.host.runner import require_success
from muster_common.messages.cluster.quorum import QUORUM_DEVICE_IS_MEMBER, QUORUM_DEVICE_NOT_ADDED
from muster_common.messages.cluster.running import (
    CONFIGURATION_INCOMPLETE,
    CONFIGURATION_NOT_PUSHED,
    CONFIGURED_OTHERWISE,
)
from muster_common.model.instance_role import NOBODY
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import ROLE_USERS
from muster_common.pacemaker.live import Tools, failing_with
from muster_helper.bootstrap import node_attributes
from muster_helper.bootstrap.build_cib import first_built, kept, wanted
from muster_helper.checks.guards import refuse, unless_ours, unless_running
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib, pcs_tokens
from muster_helper.cluster.stonith_device import map_faults
from muster_helper.system.node import Host
from muster_spec.plan.read import lacking
from muster_spec.protocol.helper_protocol import ConfigureParams, Done, members_of
from muster_spec.spec.schema import Spec
from muster_spec.tables import quorum

_DEVICE_TIMEOUT = 120.0  # seconds; typically 5, to create certificates for every node
_CIB_TIMEOUT = 60.0  # seconds; typically 20 ms, but the CIB waits for every member


def configure(host: Host, params: ConfigureParams) -> Done:
    """Push the configuration built from the spec, unless the cluster already has it."""
    found = Snapshot(host, params.identity)
    unless_ours(found, params.identity)
    unless_running(found)
    spec = wanted(host, params)
    wrong = map_faults(found.cib, found.nodes, spec, members_of(params.identity))
    if wrong:  # never build for members that a configured cluster does not have
        _unless_configured(found, tuple(each.why for each in wrong))
    changed: tuple[str, ...] = ()
    file = kept(host, params.identity, params.spec_digest)
    if file is None:
        changed, file = first_built(host, params, spec)
    whole = cib.parse(file.read_text(encoding="utf-8"))
    difference = lacking(whole, found.cib)
    if not difference:
        return Done(changed)
    _unless_configured(found, difference)
    changed += tuple(_add_device(found, spec, params))
    # Do this first, so that location rules about zones apply from the first start.
    online = cib_reader.node_names(found.cib)
    members = [member for member in members_of(params.identity) if member.name in online]
    changed += tuple(node_attributes.apply(host, spec, members))
    host.say("the configuration is pushed into the cluster")
    host.reach("configure:middle-compared")
    push(host, cib.seed(host), _add_guard(file.read_bytes()))
    host.reach("configure:middle-pushed")
    difference = lacking(whole, found.again().cib)
    if difference:
        raise HelperError(CONFIGURATION_INCOMPLETE(difference=_words(difference)), refused=False)
    return Done((*changed, "the cluster is configured as the spec says"))


def _add_guard(built: bytes) -> bytes:
    """Mark the cluster as founded with the metadata guard. No plan does that unasked (ADR 99)."""
    root = cib.parse(built.decode())
    if ROLE_USERS in cib_reader.defaults(root):
        return built
    if (section := root.find("configuration/rsc_defaults")) is None:
        section = SubElement(root[0], "rsc_defaults")
    held = next((each for each in section if each.find("rule") is None), None)
    if held is None:
        held = SubElement(section, "meta_attributes", id="muster-defaults")
    name = f"{held.get('id')}-{ROLE_USERS}"
    SubElement(held, "nvpair", id=name, name=ROLE_USERS, value=NOBODY)
    return tostring(root)


def _add_device(found: Snapshot, spec: Spec, params: ConfigureParams) -> Iterator[str]:
    """Add the quorum device, unless Corosync has one. Raises HelperError."""
    host, device = found.host, spec.quorum.device
    if device is None or corosync_conf.device(found.conf) != ("", ""):
        return
    for member in params.identity.members:
        if device.host in {member.name, str(member.address)}:
            refuse(QUORUM_DEVICE_IS_MEMBER(device=device.host, member=member.name))
    pcs_tokens.authorize_device(host, device)
    host.say(f"adding the quorum device {device.host}")
    for command in quorum.device_commands(spec):
        require_success(
            host.run(["pcs", *command.argv], timeout=_DEVICE_TIMEOUT),
            QUORUM_DEVICE_NOT_ADDED(device=device.host),
        )
    yield f"{device.host} has a vote in the cluster"


def _unless_configured(found: Snapshot, difference: tuple[str, ...]) -> None:
    if not cib.unconfigured(found.cib):
        refuse(CONFIGURED_OTHERWISE(difference=_words(difference)))


def _words(difference: tuple[str, ...]) -> str:
    return "; ".join(difference[:5])


def push(host: Host, before: bytes, after: bytes) -> None:
    """Apply the difference between two CIBs to the running cluster, as one patch.

    A patch leaves alone what Pacemaker itself has added since (nodes, its version, ...), and the
    cluster applies all of it or nothing.
    """
    with host.scratch() as folder:
        old, new = folder / "before.xml", folder / "after.xml"
        old.write_bytes(before)
        new.write_bytes(after)
        tools = Tools(host.run, _CIB_TIMEOUT, failing_with(CONFIGURATION_NOT_PUSHED()))
        if not tools.push_difference(str(old), str(new)):
            problem = CONFIGURATION_NOT_PUSHED().because("crm_diff finds no difference")
            raise HelperError(problem, refused=False)
