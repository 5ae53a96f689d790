"""A member's record, and the spec and CIB that belong to it, open whole."""

import json
import shutil
from ipaddress import IPv4Network
from xml.etree.ElementTree import SubElement

import pytest

from fake_node import FakeNode
from generated_specs import EMPTY, PARAMETERS, agents
from muster_common.corosync import corosync_conf
from muster_helper.cluster import cib
from muster_helper.migration.configuration import migrated
from muster_helper.system import spec_history
from muster_spec.plan import build, diff, read
from muster_spec.spec import agent_sets, loader
from muster_spec.spec.inherited import Inherited
from muster_spec.spec.schema import Tags
from muster_spec.tables.facts import Facts, Placement
from musterd.adapters.node.record_file import FileStore
from played_pcs import configure
from stored_samples import (
    CIB,
    V0_2,
    V0_3,
    V0_4,
    V0_5,
    V0_6,
    is_contained,
    read_cib,
    read_json,
)

MEMBERS = [V0_3, V0_4, V0_5, *sorted(V0_6.parent.glob("editions/*-[1-6]"))]
RECORDS = [*sorted(V0_2.glob("record-*.json")), *(each / "record.json" for each in MEMBERS)]
# The real pcs adds the operations that an agent recommends; the emulated one has no agents.
DUMMY_ACTIONS = ("migrate_from", "migrate_to", "reload", "reload-agent", "start", "stop")


RECOMMENDED = {
    "report": {**dict.fromkeys(DUMMY_ACTIONS, ("0s", "20s")), "monitor": ("10s", "20s")},
    "who": {"start": ("0s", "100"), "stop": ("0s", "100")},
}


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
    return FileStore(V0_2 / "record-joined.json").load()


@pytest.fixture(scope="module")
def settings():
    none = V0_2 / "none"
    return loader.load(Tags("demo", 3), none, none, V0_2 / "inherited.json").for_cluster(2)


@pytest.mark.parametrize("file", RECORDS, ids=lambda file: f"{file.parent.name}/{file.name}")
def test_record_loads_completely(file, tmp_path):
    FileStore(tmp_path / "again").save(FileStore(file).load())
    assert is_contained(read_json(file), read_json(tmp_path / "again"))


@pytest.mark.parametrize("folder", MEMBERS, ids=lambda folder: folder.name)
def test_spec_is_still_the_applied_one(folder):
    record = FileStore(folder / "record.json").load()
    settings = loader.load(Tags(), folder / "none", folder / "muster.toml")
    settings = settings.for_cluster(agent_sets.of_cib(read_cib(folder / "cib.xml")))
    assert settings.digest == record.durable.decided.spec_digest
    assert settings.keys == record.applied


def test_inherited_spec_loads_completely_and_is_the_applied_one(settings, record):
    inherited = Inherited.parse((V0_2 / "inherited.json").read_bytes())
    assert is_contained(read_json(V0_2 / "inherited.json"), json.loads(inherited.content))
    assert settings.digest == record.durable.decided.spec_digest
    assert settings.keys == record.applied


def test_spec_history_loads_completely(settings, record, tmp_path):
    node = FakeNode(tmp_path)
    shutil.copytree(V0_2 / "spec-history", node.paths.state / "spec-history")
    former, keys = spec_history.former(node.host(), settings.spec, record.applied)
    assert keys == ("address", "alert", "resource")
    assert loader.tables_of(former) == loader.tables_of(settings.spec)


def test_plan_for_the_migrated_cib_is_empty(settings, record):
    live, members = cib.parse((V0_2 / "cib.xml").read_text()), record.durable.decided.members
    assert agent_sets.of_cib(live) == 2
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
    conf = corosync_conf.parse((V0_2 / "corosync.conf").read_text())
    ours, theirs = read.observed(spec, facts, live, conf)
    wanted, found = {**ours, **read.values(fresh)}, {**theirs, **read.values(migrated(live, spec))}
    plan = diff.compare(spec, wanted, found, commands, diff.Change(()), live)
    assert (plan.commands, [each.what for each in plan.differences]) == ((), [])


def test_spec_with_data_keeps_its_digest_and_keys():
    edition = agent_sets.of_cib(CIB)
    settings = loader.load(Tags(), V0_6 / "none", V0_6 / "muster.toml").for_cluster(edition)
    assert edition == 6
    assert {"digest": settings.digest, "keys": settings.keys} == read_json(V0_6 / "digest.json")
