"""The state of a shared cluster after its founding, and the way back to it after a test."""

import copy
import time
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from clusters import Cluster
from fake_ec2.ports import MachineError
from muster_common.pacemaker.attributes import ACCEPTS_LOSS, DRILL, LEAVES, REBOOTS, RETIRING
from observe import PATIENCE, ids
from spec_changes import FILE

_SPEC = f"cat {FILE} 2>/dev/null || true"
_TABLES = "nft list tables"
_UNITS = """systemctl list-units --plain --no-legend --state=running,listening,waiting \
    'muster*' 'corosync*' 'pacemaker*' 'pcsd*' | awk '$1 !~ /@|scope$/ { print $1 }'"""
_RESUME = "ps -eo pid=,stat= | awk '$2 ~ /^T/ { print $1 }' | xargs -r kill -CONT"
_PATCH = """cd /run; cat > wanted.xml
crm_diff --no-version --original found.xml --new wanted.xml | cibadmin --patch --xml-pipe"""
_SETTINGS = ("crm_config", "nodes")


class UnrestorableError(Exception):
    """The cluster must be founded again."""


class Baseline:
    """What a healthy cluster looks like now."""

    def __init__(self, cluster: Cluster, limit: float = PATIENCE) -> None:
        self.limit = limit  # seconds for a restoration
        self.cluster, self.lab = cluster, cluster.lab
        self.nodes = list(cluster.nodes)
        self.role = self.lab.read_role()
        self.specs = cluster.everywhere(_SPEC)
        self.spec = self.lab.run(ids(self.nodes)[0], "sh", "-c", _SPEC).stdout or cluster.kind.spec
        self.units = cluster.everywhere(_UNITS)
        self.tables = cluster.everywhere(_TABLES)
        self.cib = ElementTree.fromstring(cluster.run(cluster.dc(), "cibadmin --query"))

    def restore(self) -> None:
        """Undo what a test did, and verify the result. Any exception means that this failed."""
        cluster = self.cluster
        self._began = time.monotonic()
        cluster.deadline = self._began + self.limit
        cluster.nodes = list(self.nodes)
        self._end_faults()
        cluster.until(self._power_on, "all nodes run")
        cluster.everywhere(_RESUME)
        cluster.deferred.close()
        while True:
            try:
                self._repair()
                break
            except MachineError:  # a fence that the test caused may arrive only now
                if time.monotonic() > cluster.deadline:
                    raise
                time.sleep(1.0)
                cluster.until(self._power_on, "all nodes run")
        self.lab.write_role(self.role)
        self.lab.sync()
        cluster.deadline = float("inf")

    def _end_faults(self) -> None:
        lab = self.lab
        lab.repair_disks()
        lab.clear_faults()
        lab.exhaust()
        lab.differ()
        if lab.read_role()["fixed"]:  # rights that were added may be needed to remove a resource
            lab.write_role(self.role)
        for zone in {node.zone for node in self.nodes}:
            lab.restore_zone(zone)  # it also carries out the held stops
        lab.heal()

    def _power_on(self) -> bool:
        """Start the founders and terminate all others; return True if the founders run."""
        ready = True
        for node in self.lab.nodes():
            name, is_gone = node.instance_id, node.state in {"shutting-down", "terminated"}
            if name not in ids(self.nodes):
                if not is_gone:
                    self.lab.terminate(name)
                continue
            if is_gone:
                raise UnrestorableError(f"{node.hostname} was terminated")
            try:
                if node.machine == "frozen":
                    self.lab.thaw(name)
                elif node.state == "stopped":
                    self.lab.start_node(name)
                elif (node.state, node.machine) == ("running", "down"):
                    self.lab.boot(name)
                self.cluster.run(name, "test -S /run/dbus/system_bus_socket")
            except MachineError:  # it is between two states, or muster was faster
                ready = False
            ready &= node.state == "running"
        return ready

    def _repair(self) -> None:
        cluster = self.cluster
        self._restore_nodes()
        cluster.until(
            lambda: cluster.state().find("nodes/*[@online='false']") is None, "all online"
        )
        if cluster.everywhere(_SPEC) != self.specs:
            cluster.deadline = self._began + 2 * self.limit  # it takes as long as a founding
            self._restore_cib(settings_only=True)  # nothing stops in maintenance mode
            cluster.configure(self.spec)
            cluster.everywhere(f"cat > {FILE}", self.spec)
            self.specs = cluster.everywhere(_SPEC)
        self._restore_cib()
        self._restore_files()
        if cluster.kind.restore:
            cluster.kind.restore(cluster)
        if self._forget_failures() or not self._is_idle():
            cluster.settle()  # it always takes two seconds
        cluster.ready()
        if cluster.visits:
            cluster.holder()
        if self._restore_cib():
            raise MachineError("the configuration keeps changing")

    def _restore_nodes(self) -> None:
        cluster = self.cluster
        for node, old, new in zip(
            self.nodes, self.tables, cluster.everywhere(_TABLES), strict=True
        ):
            for table in set(new.splitlines()) - set(old.splitlines()):
                if "muster" not in table:
                    cluster.run(node, f"nft delete {table}")
        for node, old, new in zip(self.nodes, self.units, cluster.everywhere(_UNITS), strict=True):
            if stopped := " ".join(set(old.split()) - set(new.split())):
                self.lab.wait_boot(node.instance_id, timeout=cluster.patience())
                cluster.run(node, f"systemctl reset-failed; systemctl start --no-block {stopped}")

    def _restore_files(self) -> None:
        cluster = self.cluster
        for path, text in cluster.written.items():
            cluster.everywhere(f"rm -f '{path}'" if text is None else f"cat > '{path}'", text)
        if cluster.written:
            cluster.everywhere("systemctl daemon-reload; systemctl reset-failed")
        cluster.written.clear()

    def _restore_cib(self, *, settings_only: bool = False) -> bool:
        """Return True if it differed. A patch, because a replacement starts an election."""
        dc = self.cluster.dc()
        found = ElementTree.fromstring(self.cluster.run(dc, "cibadmin --query"))
        wanted = restored(found, self.cib, settings_only=settings_only)
        if _canonical(wanted) == _canonical(found):
            return False
        # Another order of attributes is a change too, and would write the old status back.
        self.cluster.run(dc, "cat > /run/found.xml", _canonical(found))
        self.cluster.run(dc, _PATCH, _canonical(wanted))
        if not settings_only:
            self.cluster.settle()
        return True

    def _is_idle(self) -> bool:
        dc = self.cluster.dc()
        return "S_IDLE" in self.cluster.run(dc, f"crmadmin --status {dc.hostname}")

    def _forget_failures(self) -> bool:
        """Return True if a resource had failed."""
        state = self.cluster.state()
        dc = state.find("summary/current_dc").get("name")
        if failures := state.findall("failures/failure") + state.findall(".//*[@fail-count]"):
            self.cluster.run(dc, "crm_resource --cleanup")
        if state.findall("fence_history/fence_event"):
            self.cluster.run(dc, "stonith_admin --cleanup --history '*'")
        return bool(failures)


def restored(found: Element, baseline: Element, *, settings_only: bool = False) -> Element:
    """Return a CIB with the baseline's configuration, and the records that programs keep in it."""
    cib = copy.deepcopy(found)
    new, old = cib.find("configuration"), baseline.find("configuration")
    if _members(new) != _members(old):
        raise UnrestorableError("the members have changed")
    for section in _SETTINGS:
        for pairs in new.findall(f"{section}//*[@id]"):
            former = old.findall(f"{section}//{pairs.tag}[@id='{pairs.get('id')}']/nvpair")
            wanted = {pair.get("id"): pair for pair in former if _is_setting(pair)}
            kept = [wanted.pop(one.get("id"), None) if _is_setting(one) else one for one in pairs]
            pairs[:] = [one for one in kept if one is not None] + list(wanted.values())
    if not settings_only:
        wanted = {one.tag: one for one in old if one.tag not in _SETTINGS}
        kept = [one if one.tag in _SETTINGS else wanted.pop(one.tag, None) for one in new]
        new[:] = [one for one in kept if one is not None] + list(wanted.values())
    return cib


def _is_setting(element: Element) -> bool:
    """Return True for a property or node attribute that an administrator's command sets."""
    name = element.get("name", "")
    is_record = name.startswith(("muster-", "master-", "last-lrm-refresh", "dc-version"))
    is_request = name in {ACCEPTS_LOSS, DRILL, LEAVES, REBOOTS, RETIRING}
    return element.tag == "nvpair" and (is_request or not is_record)


def _members(configuration: Element) -> set[str]:
    nodes = configuration.iterfind("nodes/node")
    return {node.get("uname") for node in nodes if node.get("type") != "remote"}


def _canonical(element: Element) -> str:
    return ElementTree.canonicalize(ElementTree.tostring(element), strip_text=True)
