"""`[property]` and the defaults: pcs commands, and validation that matches pcs 0.11.5."""

import tomllib

import pytest

from generated_specs import commands, problems
from muster_common.messages.message import Message
from muster_common.messages.tables import properties as messages
from muster_common.messages.tables.common import OPTION_NAME_INVALID, OPTION_SECRET
from muster_common.messages.tables.defaults import DEFAULT_NOT_SETTABLE
from muster_common.messages.tables.defaults_sets import DEFAULTS_RULE_INVALID
from muster_common.redaction import command_line
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec

CLUSTER = '[cluster]\nname = "web"\nsize = 3\n'
GFS2 = """
[[resource]]
id = "files"
agent = "ocf:heartbeat:Filesystem"
options = { device = "/dev/a/b", directory = "/srv", fstype = "gfs2" }
"""


def spec(text: str) -> Spec:
    return adapter(Spec).validate_python(tomllib.loads(CLUSTER + text))


def test_the_tables_add_to_the_values_of_muster_or_replace_them() -> None:
    wanted = spec(
        '[property]\ncluster-recheck-interval = "5min"\n'
        "[resource-defaults]\nresource-stickiness = 1000\nmigration-threshold = ''\n"
        '[resource-op-defaults]\ntimeout = "120s"\n'
    )
    assert problems(wanted) == ()
    lines = [command_line(each.argv) for each in commands(wanted, members=())]
    assert lines[:3] == [
        "property set dc-deadtime= stonith-timeout=600s stonith-max-attempts=1000000"
        " cluster-recheck-interval=5min",
        "resource defaults update muster-edition=6 resource-stickiness=1000",
        "resource op defaults update timeout=120s",
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[property]\nno-quorum-polcy = 'stop'", messages.PROPERTY_UNKNOWN),
        ("[property]\nno-quorum-policy = 'halt'", messages.PROPERTY_VALUE_INVALID),
        ("[property]\nenable-acl = 'maybe'", messages.PROPERTY_VALUE_INVALID),
        ("[property]\ncluster-delay = '5msec'", messages.PROPERTY_VALUE_INVALID),
        ("[property]\nno-quorum-policy = 'stop'" + GFS2, messages.PROPERTY_VALUE_INVALID),
        ("[property]\nstonith-enabled = false", messages.PROPERTY_NOT_SETTABLE),
        ("[property]\nstonith-timeout = '60s'", messages.PROPERTY_NOT_SETTABLE),
        ("[property]\nstonith-watchdog-timeout = 10", messages.PROPERTY_NOT_SETTABLE),
        ("[property]\nmaintenance-mode = true", messages.PROPERTY_NOT_SETTABLE),
        ("[property]\ncluster-name = 'db'", messages.PROPERTY_NOT_SETTABLE),
        ("[resource-defaults]\nis-managed = false", DEFAULT_NOT_SETTABLE),
        ("[resource-defaults]\n--force = 1", OPTION_NAME_INVALID),
        ("[resource-op-defaults]\npassword = 'x'", OPTION_SECRET),
    ],
)
def test_unsupported_property_is_refused_before_the_founding(text: str, message: Message) -> None:
    assert [problem.code for problem in problems(spec(text))] == [message.code]


@pytest.mark.parametrize(
    "line", ["enable-acl = true", "batch-limit = 'INFINITY'", "load-threshold = '70%'"]
)
def test_value_that_pcs_accepts_is_not_refused(line: str) -> None:
    assert problems(spec(f"[property]\n{line}")) == ()


SET = '[[resource-defaults-set]]\nid = "fast"\nmeta = {{ priority = 5 }}\nscore = 10\nrule = "{}"\n'


@pytest.mark.parametrize(
    "rule",
    [
        "resource ocf:heartbeat:pgsql",
        "resource ::Dummy and date gt 2026-01-01",
        "date-spec hours=9-16 weekdays=1-5",
        "date gt 2026-01-01 or (resource systemd::nginx and date-spec hours=0-5)",
    ],
)
def test_defaults_with_a_rule_are_a_set_of_their_own(rule: str) -> None:
    wanted = spec(SET.format(rule))
    assert problems(wanted) == ()
    [command] = commands(wanted, "resource-defaults-set", "resource-op-defaults-set")
    start = "resource defaults set create id=fast score=10 meta priority=5 rule "
    assert " ".join(command.argv).startswith(start + rule.split(" ")[0])


@pytest.mark.parametrize(
    "rule", ["", "zone eq a", "resource Dummy", "date gt 1 nor date", "op start", "--force"]
)
def test_a_rule_that_pcs_cannot_read_is_refused(rule: str) -> None:
    [problem] = problems(spec(SET.format(rule)))
    assert problem.code == DEFAULTS_RULE_INVALID.code


def test_a_rule_for_operations_can_name_one() -> None:
    rule = "op start or (op monitor interval=10s and resource systemd::nginx)"
    wanted = spec(SET.format(rule).replace("resource-", "resource-op-"))
    assert problems(wanted) == ()
    [command] = commands(wanted, "resource-defaults-set", "resource-op-defaults-set")
    assert command.argv[:4] == ("resource", "op", "defaults", "set")


def test_an_opt_in_cluster_needs_a_place_for_everything_and_for_its_fence_device() -> None:
    opt_in = "[property]\nsymmetric-cluster = false\n" + GFS2
    place = '[[constraint]]\ntype = "location"\nnode = "one"\nresource = "{}"\n'
    [problem] = problems(spec(opt_in + place.format("files")))
    assert problem.code == messages.PROPERTY_NOT_SETTABLE.code
    assert problem.why.endswith(": fence-web")
    both = place.format("files") + place.format("regexp%^fence-")
    assert problems(spec(opt_in + both)) == ()
