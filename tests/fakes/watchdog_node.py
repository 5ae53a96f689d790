"""One node with the watchdog fallback, in virtual time: Corosync, the CIB and the device are fakes.

The feeder is the real one, and takes a turn for each virtual second.
"""

from pathlib import Path
from xml.etree.ElementTree import Element, SubElement, fromstring, tostring

from muster_agent.watchdog.feeder import Feeder
from muster_agent.watchdog.files import Files, Report
from muster_agent.watchdog.promise import Promise
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.lease import Probe, Ring

CIB = """<cib admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"/></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources>
  <primitive id="ec2" class="stonith" type="fence_muster"/>
  <primitive id="dog" class="stonith" type="fence_muster_watchdog"/>
  <primitive id="web" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes/></primitive>
</resources>
<fencing-topology>
  <fencing-level index="1" target-pattern=".*" devices="ec2"/>
  <fencing-level index="2" target-pattern=".*" devices="dog"/>
  <fencing-level index="3" target-pattern=".*" devices="ec2"/>
</fencing-topology>
<rsc_defaults><meta_attributes><nvpair name="muster-fallback" value="watchdog"/></meta_attributes>
</rsc_defaults></configuration><status>
<node_state id="1" crmd="online" join="member"/><node_state id="2" crmd="online" join="member"/>
<node_state id="3" crmd="online" join="member"/></status></cib>"""
STATUS = """<pacemaker-result><summary/><nodes>
<node name="n1" type="member" online="{online}" pending="false" unclean="false"/></nodes><resources>
<resource id="web" resource_agent="ocf:heartbeat:Dummy" role="Started" active="true"
  managed="{managed}" blocked="false"><node name="n1"/></resource></resources></pacemaker-result>"""


def conf(members: int = 3, token: int = 3000, quorum: str = "", uuid: str = "u1") -> str:
    nodes = "".join(f"node {{\nname: n{n}\nnodeid: {n}\n}}\n" for n in range(1, members + 1))
    totem = f"totem {{\ntoken: {token}\ntoken_coefficient: 0\ncluster_uuid: {uuid}\n}}\n"
    return f"{totem}nodelist {{\n{nodes}}}\nquorum {{\n{quorum}\n}}\n"


def put(cib: Element, path: str, name: str, value: str | None) -> None:
    """Set or remove an nvpair, and create the elements of a path that are missing."""
    held = cib
    for step in path.split("/"):
        found = held.find(step)
        held = SubElement(held, step) if found is None else found
    held[:] = [each for each in held if each.get("name") != name]
    if value is not None:
        SubElement(held, "nvpair", name=name, value=value)


class FakeCorosync:
    def __init__(self, node: "Node") -> None:
        self._node = node
        self.own_id, self.since, self.ring = 1, 0.0, None
        self.first_quorum, self.fenced, self.stalled = 0, {}, False
        self.announced, self.with_feeder, self.with_pacemaker = [], {1, 2, 3}, {1, 2, 3}
        self._number = 0
        self.form(1, 2, 3)

    def form(self, *members: int, quorate: bool | None = None) -> None:
        self._number += 4
        quorate = len(members) > 1 if quorate is None else quorate
        self.ring, self.since = Ring(self._number, frozenset(members), quorate), self._node.now
        self.first_quorum = self.first_quorum or (self._number if quorate else 0)

    def probe(self) -> Probe | None:
        return None if self.stalled or not self.ring else Probe(self.ring, self._node.now)

    def announce_fence(self, node: int, before: int) -> None:
        self.announced.append((node, before))

    def feeders(self) -> frozenset[int]:
        return self.ring.members & self.with_feeder

    def controllers(self) -> frozenset[int]:
        return self.ring.members & self.with_pacemaker


class FakeDevice:
    def __init__(self, node: "Node") -> None:
        self._node = node
        self.deadline: float | None = None
        self.error: OSError | None = None
        self.lag = 0.0  # of the next write

    def feed(self, timeout: int) -> None:
        if self.error:
            raise self.error
        self._node.now += self.lag
        self.deadline, self.lag = self._node.now + timeout, 0.0

    def shorten(self, seconds: int) -> None:
        self.deadline = self._node.now + seconds

    def disarm(self) -> None:
        self.deadline = None


class Node:
    """Node 1 of three. `reset_at` is when its watchdog has expired."""

    def __init__(self, root: Path, monkeypatch) -> None:
        self.now, self.reset_at = 1000.0, None
        monkeypatch.setattr("time.monotonic", lambda: self.now)
        monkeypatch.setattr("time.sleep", self.sleep)
        monkeypatch.setattr("os.fsync", lambda _: None)
        monkeypatch.setattr("muster_agent.watchdog.feeder._log", lambda _: None)
        self.files = Files(Paths(root))
        self.report = Report()  # in memory: a file for each turn would be slow
        self.files.read_report = lambda: self.report
        self.files.write_report = lambda report: setattr(self, "report", report)
        for path in (self.files.promise, self.files.terms, self.files.paths.corosync_conf):
            path.parent.mkdir(parents=True)
        self.configure(conf())
        self.cib, self.journal, self.is_active = fromstring(CIB), "", True
        self.online = self.managed = "true"
        self.status = STATUS
        self.saved: list[Element] = []  # only a change of the configuration reaches the disk
        self.calls: list[tuple[str, ...]] = []
        self.on_call = lambda _: None
        self.events: dict[float, object] = {}  # a time -> what happens then
        self.corosync, self.device = FakeCorosync(self), FakeDevice(self)
        self.promise = Promise(self.files, self.corosync, self.run)
        self.restart_feeder()

    def configure(self, text: str) -> None:
        self.files.paths.corosync_conf.write_text(text)

    def restart_feeder(self) -> None:
        self.feeder, self._turn = Feeder(self.files, self.corosync, self.device), self.now

    def sleep(self, seconds: float) -> None:
        end = self.now + seconds
        while self._turn <= end:
            self.now = max(self.now, self._turn)
            for at in [each for each in self.events if each <= self.now]:
                self.events.pop(at)()
            if self.reset_at is None and (self.device.deadline or self.now + 1) <= self.now:
                self.reset_at = self.device.deadline
            if self.reset_at is None:
                self.feeder.turn()
            self._turn = self.now + 1
        self.now = max(self.now, end)

    def set_record(self, node: int, value: str | None) -> None:
        path = f"configuration/nodes/node[@id='{node}']/instance_attributes"
        put(self.cib, path, "muster-watchdog", value)

    def set_transient(self, node: int, name: str, value: str | None) -> None:
        path = f"status/node_state[@id='{node}']/transient_attributes/instance_attributes"
        put(self.cib, path, name, value)

    def set_property(self, name: str, value: str) -> None:
        put(self.cib, "configuration/crm_config/cluster_property_set", name, value)

    def run(self, argv, *, timeout):
        assert timeout > 0
        self.calls.append(tuple(argv))
        self.on_call(argv)
        given = dict(word.partition("=")[::2] for word in argv[1:])
        if argv[0] == "crm_attribute":
            given = dict(zip(argv[1::2], argv[2::2], strict=False))
        node, out = int(given.get("--node", "n1")[1:]), ""
        if argv[0] == "crm_attribute":
            path = f"configuration/nodes/node[@id='{node}']/instance_attributes"
            put(self.cib, path, given["--name"], given.get("--update"))
            self.saved.append(fromstring(tostring(self.cib)))
        elif argv[0] == "attrd_updater":
            self.set_transient(node, given["--name"], given.get("--update"))
        elif "--modify" in argv:
            self.cib.attrib |= fromstring(argv[-1]).attrib
        elif argv[0] == "cibadmin":
            out = tostring(self.cib, encoding="unicode")
        elif argv[0] == "crm_mon":
            out = self.status.format(online=self.online, managed=self.managed)
        elif argv[0] == "journalctl":
            out = self.journal
        return RunResult(int("is-active" in argv and not self.is_active), out, "")
