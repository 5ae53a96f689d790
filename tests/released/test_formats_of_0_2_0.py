"""Everything that 0.2.0 stores opens whole. Never regenerate the samples.

Its package wrote them, in a lab cluster of three whose last member was launched with other user
data, and whose webhook could not be delivered. record-unfenced.json is from another cluster.
"""

import json
import shutil
from ipaddress import IPv4Network
from pathlib import Path
from xml.etree.ElementTree import SubElement

import pytest

from fake_node import FakeNode
from generated_specs import EMPTY, PARAMETERS, agents
from muster_common.corosync import corosync_conf
from muster_common.host import cluster_mark
from muster_helper.cluster import cib
from muster_helper.migration.member import mark_member
from muster_helper.repair.memory import Memory
from muster_helper.system import spec_history
from muster_monitor.outbox import Outbox
from muster_monitor.settings import Target
from muster_spec.plan import build, diff, read
from muster_spec.shapes import adapter
from muster_spec.spec import editions, loader
from muster_spec.spec.inherited import Inherited
from muster_spec.spec.schema import Tags
from muster_spec.tables.facts import Facts, Placement
from musterd.adapters.node.record_file import FileStore
from played_pcs import configure
from stored_samples import is_contained

SAMPLES = Path(__file__).parent / "0.2.0"
# The real pcs adds the operations that an agent recommends; the emulated one has no agents.
DUMMY_ACTIONS = ("migrate_from", "migrate_to", "reload", "reload-agent", "start", "stop")
RECOMMENDED = {
    "report": {**dict.fromkeys(DUMMY_ACTIONS, ("0s", "20s")), "monitor": ("10s", "20s")},
    "who": {"start": ("0s", "100"), "stop": ("0s", "100")},
}


def stored(name):
    return json.loads((SAMPLES / name).read_text())


def built(commands):
    root = cib.parse(EMPTY)
    configure(root, ["property", "set", "stonith-enabled=true"])  # the seed CIB has it
    for command in commands:
        configure(root, command.argv)
    for resource, recommended in RECOMMENDED.items():
        operations = root.find(f".//primitive[@id='{resource}']/operations")
        for name, (interval, timeout) in recommended.items():
            placeholder = operations.find(f"op[@name='{name}'][@interval='60s']")
            if placeholder is not None:
                operations.remove(placeholder)
            SubElement(operations, "op", name=name, interval=interval, timeout=timeout)
    return root


@pytest.fixture(scope="module")
def record():
    return FileStore(SAMPLES / "record-joined.json").load()


@pytest.fixture(scope="module")
def settings():
    none = SAMPLES / "none"
    return loader.load(Tags("demo", 3), none, none, SAMPLES / "inherited.json").in_edition(2)


@pytest.mark.parametrize(
    "name", ["record-founder.json", "record-joined.json", "record-unfenced.json"]
)
def test_record_loads_completely(name, tmp_path):
    FileStore(tmp_path / name).save(FileStore(SAMPLES / name).load())
    assert is_contained(stored(name), json.loads((tmp_path / name).read_text()))


def test_repair_note_loads_completely():
    memory = adapter(Memory).validate_json((SAMPLES / "repair.json").read_text())
    assert is_contained(stored("repair.json"), json.loads(adapter(Memory).dump_json(memory)))


def test_inherited_spec_loads_completely_and_is_the_applied_one(settings, record):
    inherited = Inherited.parse((SAMPLES / "inherited.json").read_bytes())
    assert is_contained(stored("inherited.json"), json.loads(inherited.content))
    assert settings.digest == record.durable.decided.spec_digest
    assert settings.keys == record.applied


def test_spec_history_loads_completely(settings, record, tmp_path):
    node = FakeNode(tmp_path)
    shutil.copytree(SAMPLES / "spec-history", node.paths.state / "spec-history")
    former, keys = spec_history.former(node.host(), settings.spec, record.applied)
    assert keys == ("address", "alert", "resource")
    assert loader.tables_of(former) == loader.tables_of(settings.spec)


def test_queued_notifications_are_delivered_completely(tmp_path):
    entries, sent = stored("outbox.json")["entries"], []

    def send(_target, notice, at, cluster):
        sent.append([at, cluster, list(notice)])
        return ""

    outbox = Outbox(Path(shutil.copy(SAMPLES / "outbox.json", tmp_path)), send)
    target = Target("ops", "muster-alert-webhook", "/etc/muster-hook-url", {}, {})
    outbox.deliver([target], wall=entries[-1][1], now=0.0)
    assert sent == [entry[1:] for entry in entries]
    assert len(sent) == 2


def test_plan_for_the_cib_is_empty(settings, record):
    live, members = cib.parse((SAMPLES / "cib.xml").read_text()), record.durable.decided.members
    assert editions.of_cib(live) == 2
    spec = settings.spec
    facts = Facts(
        members,
        region="eu-west-1",
        subnet=IPv4Network("10.0.0.0/24"),
        agents=agents({"fence_muster": PARAMETERS}),
        placements={one.name: Placement("eu-west-1a", {}) for one in members},
    )
    commands = build.commands(spec, facts)
    fresh = built(commands)
    conf = corosync_conf.parse((SAMPLES / "corosync.conf").read_text())
    ours, theirs = read.observed(spec, facts, live, conf)
    wanted, found = {**ours, **read.values(fresh)}, {**theirs, **read.values(live)}
    plan = diff.compare(spec, wanted, found, commands, diff.Change(()), live)
    assert (plan.commands, [each.what for each in plan.differences]) == ((), [])


def test_upgrade_marks_the_member_for_the_supervisor(tmp_path):
    paths = FakeNode(tmp_path).paths
    record = paths.below("/var/lib/musterd/record.json")
    record.parent.mkdir(exist_ok=True)
    shutil.copy(SAMPLES / "record-founder.json", record)
    shutil.copy(SAMPLES / "corosync.conf", paths.corosync_conf)
    shutil.copy(SAMPLES / "cib.xml", paths.cib)
    mark_member(paths, "ip-10-0-0-11")
    assert cluster_mark.is_valid(paths)
