"""The spec's validation refuses what the PostgreSQL agent would."""

from dataclasses import replace
from xml.etree import ElementTree

import pytest

from muster_agent.postgresql import metadata
from muster_common.messages.stores import postgresql as messages
from muster_common.postgresql import options as postgresql_options
from muster_spec import workloads
from muster_spec.plan.validate import validate
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.resources import Resource

DB = Resource("db", postgresql_options.AGENT, clone={"promotable": True, "notify": True})


def spec(size=3, **changes):
    return Spec(Cluster("postgres", size), resource=(replace(DB, **changes),))


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("directory", "data"),
        ("directory", "/srv/../etc"),
        ("directory", "/srv/it's"),
        ("port", 0),
        ("port", "5432 host=x"),
        ("clients", "10.0.0.1/16"),
        ("clients", "all trust"),
        ("min_copies", 3),
        ("settings", "shared_buffers"),
        ("settings", "work_mem='4MB"),
        ("settings", "Synchronous_Standby_Names=''"),
        ("settings", "synchronous_commit=off"),
        ("settings", "recovery_target_time=now"),
        ("secret_id", "muster/*"),
        ("archive", "https://bucket/prefix"),
        ("archive", "s3://bucket/../other"),
    ],
)
def test_invalid_option_is_located(name, value):
    [problem] = validate(spec(options={name: value}))
    assert problem.params["key"] == f"resource.0.options.{name}"


def test_settings_keep_their_quoted_text():
    given = {"settings": "search_path='a, b' Work_Mem=4MB", "clients": "10.0.0.0/16, 10.1.0.7"}
    options = postgresql_options.parse(lambda name: given.get(name, ""), "db")
    assert options.settings == (("search_path", "a, b"), ("work_mem", "4MB"))
    assert options.clients == ("10.0.0.0/16", "10.1.0.7/32")


@pytest.mark.parametrize(
    "clone", [False, True, {"promotable": True}, {**DB.clone, "promoted-max": 2}]
)
def test_clone_must_be_promotable_with_notifications(clone):
    assert messages.CLONE_INVALID.code in {each.code for each in validate(spec(clone=clone))}


@pytest.mark.parametrize(
    ("size", "options", "expected"),
    [
        (3, {}, []),
        (2, {}, [messages.PAIR_BLOCKS]),
        (2, {"min_copies": 2}, []),
        (3, {"secret_id": "none"}, [messages.LOSS_UNNOTICED]),
        (3, {"secret_id": "none", "archive": "s3://bucket/db"}, []),
    ],
)
def test_risky_options_are_warned_of(size, options, expected):
    found = workloads.warnings(spec(size, options=options))
    assert [each.code for each in found] == [each.code for each in expected]


def test_metadata_lists_every_option():
    listed = {each.get("name") for each in ElementTree.XML(metadata.TEXT).iter("parameter")}
    assert listed == postgresql_options.Options.__dataclass_fields__.keys()
