"""`[[constraint]]`: commands as accepted by pcs 0.11.5, and validation."""

import tomllib
from dataclasses import replace
from itertools import pairwise

import pytest

from generated_specs import commands, problems, without_keys
from muster_common.messages.message import Message
from muster_common.messages.tables import constraints as messages
from muster_common.messages.tables.common import CIB_ID_TWICE, PATTERN_INVALID
from muster_common.redaction import command_line
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.constraints import Location
from muster_spec.tables.constraints import relations

SPEC = """
[cluster]
name = "web"
size = 3
[[resource]]
id = "db"
agent = "ocf:pacemaker:Stateful"
clone = { promotable = true, id = "dbs" }
[[resource]]
id = "a"
agent = "ocf:pacemaker:Dummy"
[[resource]]
id = "b"
agent = "ocf:pacemaker:Dummy"
[[resource]]
id = "c"
agent = "ocf:pacemaker:Dummy"
group = "g"
[[group]]
id = "g"
clone = true
"""
# Two resources of a group that is not cloned.
GROUPED = "".join(
    f'[[resource]]\nid = "{name}"\nagent = "ocf:pacemaker:Dummy"\ngroup = "h"\n' for name in "xy"
)


def spec(text: str) -> Spec:
    return adapter(Spec).validate_python(tomllib.loads(SPEC + text))


def constrained(*keys: str) -> Spec:
    return spec("".join(f"[[constraint]]\n{each}\n" for each in keys))


@pytest.mark.parametrize(
    ("keys", "command"),
    [
        (
            'type = "location"\nresource = "a"\nnode = "one"\nscore = -7',
            "location add -- location-a-one a one -7",
        ),
        (
            'type = "location"\nresource = "db"\nnode = "one"\nrole = "Promoted"\nscore = 50',
            "location dbs rule constraint-id=location-db-one-Promoted role=Promoted score=50"
            " '#uname' eq one",
        ),
        (
            'type = "location"\nresource = "c"\nrule = "zone eq x and (not_defined y or z lt 3)"\n'
            'resource-discovery = "never"',
            "location g-clone rule constraint-id=location-c-rule resource-discovery=never"
            " score=INFINITY zone eq x and '(' not_defined y or z lt 3 ')'",
        ),
        (
            'type = "colocation"\nresource = "a"\nwith = "db"\nwith-role = "Promoted"\nscore = -5',
            "colocation add a with Promoted dbs score=-5 id=colocation-a-db-Promoted",
        ),
        (
            'type = "order"\nfirst = "a"\nthen = "b"\nkind = "Optional"\nsymmetrical = false',
            "order start a then start b id=order-a-b kind=Optional symmetrical=false",
        ),
        (
            'type = "order"\nid = "mine"\nset = [{ resources = ["a", "b"], sequential = false },'
            ' { resources = ["g"], require-all = false, action = "stop" }]',
            "order set a b sequential=false set g-clone require-all=false action=stop setoptions"
            " id=mine",
        ),
        (
            'type = "ticket"\nticket = "T"\nresource = "db"\nrole = "Promoted"\n'
            'loss-policy = "demote"',
            "ticket add T Promoted dbs id=ticket-T-db-Promoted loss-policy=demote",
        ),
    ],
)
def test_a_constraint_becomes_one_command(keys: str, command: str) -> None:
    wanted = constrained(keys)
    assert problems(wanted) == ()
    [planned] = commands(wanted, "constraint")
    assert command_line(planned.argv) == f"constraint {command}"


def test_an_address_can_follow_the_promoted_instance() -> None:
    address = '[[address]]\nprivate_ip = "10.0.0.{}"\nwith = "db"\nwith-role = "Promoted"\n'
    address += 'agent = "muster"\n'
    wanted = spec(address.format(68) + address.format(69))
    assert problems(wanted) == ()
    assert [command_line(command.argv[1:6]) for command in commands(wanted, "constraint")] == [
        "colocation add networking-group with Promoted",
        "order promote dbs then start",
    ]


@pytest.mark.parametrize(
    ("more", "kind"),
    [
        ("", "Optional"),
        ('[[resource]]\nid = "c"\nagent = "systemd:c"\ngroup = "networking-group"', "Mandatory"),
    ],
)
def test_address_of_postgresql_outlasts_a_repeated_promotion(more, kind) -> None:
    address = '[[address]]\nprivate_ip = "10.0.0.68"\nwith = "db"\nwith-role = "Promoted"\n'
    wanted = spec(address + more)
    database = replace(wanted.resource[0], agent="ocf:muster:postgresql")
    wanted = replace(wanted, resource=(database, *wanted.resource[1:]))
    _, order = relations.of_addresses(wanted)
    assert order.kind == kind


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        (
            'type = "location"\nresource = "x"\nnode = "one"',
            messages.CONSTRAINT_RESOURCE_UNKNOWN,
        ),
        (
            'type = "colocation"\nresource = "a"\nwith = "b"\nwith-role = "Promoted"',
            messages.CONSTRAINT_ROLE_WITHOUT_CLONE,
        ),
        ('type = "order"\nfirst = "a"', messages.CONSTRAINT_KEYS),
        (
            'type = "colocation"\nresource = "a"\nset = [{ resources = ["a"] }]',
            messages.CONSTRAINT_KEYS,
        ),
        ('type = "location"\nresource = "a"', messages.CONSTRAINT_KEYS),
        ('type = "order"\nfirst = "db"\nthen = "dbs"', messages.CONSTRAINT_WITH_ITSELF),
        ('type = "colocation"\nresource = "a"\nwith = "a"', messages.CONSTRAINT_WITH_ITSELF),
        (
            'type = "order"\nset = [{ resources = ["a", "b"] }, { resources = ["a"] }]',
            messages.CONSTRAINT_WITH_ITSELF,
        ),
        (
            'type = "location"\nresource = "a"\nnode = "one"\nid = "dbs"',
            CIB_ID_TWICE,
        ),
        ('type = "location"\nresource = "regexp%(a"\nnode = "one"', PATTERN_INVALID),
        *(
            (
                f'type = "location"\nresource = "a"\nrule = "{rule}"',
                messages.CONSTRAINT_RULE_INVALID,
            )
            for rule in (
                *("", "zone", "(zone eq x", "zone eq x and", "zone is x", "--force eq 1"),
                *("zone eq 'a b'", "zone eq 'a\\tb'", "zone eq ''"),
            )
        ),
    ],
)
def test_input_that_pcs_would_reject_is_refused_before_the_founding(
    keys: str, message: Message
) -> None:
    assert [problem.code for problem in problems(constrained(keys))] == [message.code]


@pytest.mark.parametrize(
    "keys", ['first = "x"\nthen = "y"', 'set = [{ resources = ["x", "a", "y"] }]']
)
def test_an_order_within_a_group_is_left_to_the_group(keys: str) -> None:
    [problem] = problems(spec(f'{GROUPED}[[constraint]]\ntype = "order"\n{keys}\n'))
    assert problem.code == messages.CONSTRAINT_WITH_ITSELF.code


@pytest.mark.parametrize(
    "other",
    [
        '[[alert]]\nid = "x"\npath = "/a"\n',
        '[[tag]]\nid = "x"\nresources = ["a"]\n',
        '[[stonith]]\nid = "x"\nagent = "fence_aws"\n',
        '[property]\nenable-acl = true\n[[acl_role]]\nid = "x"\n',
    ],
)
def test_a_constraint_has_no_id_of_another_table(other: str) -> None:
    keys = 'type = "location"\nresource = "a"\nnode = "one"\nid = "x"'
    [problem] = without_keys(problems(spec(f"{other}[[constraint]]\n{keys}\n")))
    assert problem == CIB_ID_TWICE(name="x", count=2)


def test_start_dependencies_are_derived() -> None:
    wanted = spec(
        '[[address]]\nprivate_ip = "10.0.0.68"\nwith = "db"\n'
        '[[constraint]]\ntype = "order"\nfirst = "a"\nthen = "b"\n'
        '[[constraint]]\ntype = "order"\nfirst = "b"\nthen = "c"\nkind = "Optional"\n'
        '[[constraint]]\ntype = "colocation"\nresource = "a"\nwith = "c"\nscore = 5\n'
    )
    assert {name: others for name, others in relations.needs(wanted).items() if others} == {
        "privip-10-0-0-68": {"db"},
        "vip-10-0-0-68": {"privip-10-0-0-68", "db"},
        "b": {"a"},
    }


def test_an_id_is_given_once() -> None:
    first = 'type = "location"\nresource = "a"\nnode = "one"\nid = "x"'
    [problem] = without_keys(problems(constrained(first, first.replace("one", "two"))))
    assert problem == CIB_ID_TWICE(name="x", count=2)


def test_two_constraints_of_the_same_resources_are_refused() -> None:
    order = 'type = "order"\nfirst = "a"\nthen = "b"'
    [problem] = problems(constrained(order, f'{order}\nkind = "Optional"'))
    assert problem.code == messages.CONSTRAINT_TWICE.code


def test_a_location_can_be_for_every_resource_of_a_pattern() -> None:
    pattern = Location("location", "regexp%^web", node="n1", score=-5)
    ruled = Location("location", "regexp%^web", rule="zone eq a")
    wanted = Spec(Cluster("web", 3), constraint=(pattern, ruled))
    assert problems(wanted) == ()
    one, other = (each.argv for each in commands(wanted, "constraint"))
    assert one[1:] == ("location", "add", "--", "location-pattern-n1", "regexp%^web", "n1", "-5")
    assert other[1:4] == ("location", "regexp%^web", "rule")


def order(*names: str, **keys: str) -> str:
    """Constraints by which each of these starts before the next one."""
    more = "".join(f"\n{key.replace('_', '-')} = {value}" for key, value in keys.items())
    each = '[[constraint]]\ntype = "order"\nfirst = "{}"\nthen = "{}"{}\n'
    return "".join(each.format(one, other, more) for one, other in pairwise(names))


def together(one: str, other: str, score: str = "INFINITY") -> str:
    keys = f'resource = "{one}"\nwith = "{other}"\nscore = "{score}"'
    return f'[[constraint]]\ntype = "colocation"\n{keys}\n'


SET = '[[constraint]]\ntype = "order"\nset = [{ resources = ["a", "b"] }]\n'
CIRCLE, APART = messages.CONSTRAINTS_IN_CIRCLE, messages.CONSTRAINTS_APART


@pytest.mark.parametrize(
    ("tables", "message"),
    [
        (order("a", "b", "a"), CIRCLE),
        (order("a", "b", "a", kind='"Optional"'), CIRCLE),
        (order("a", "b", "c", "a", kind='"Serialize"'), CIRCLE),
        (order("b", "db", "a", "b"), CIRCLE),
        (order("y", "a", "x"), CIRCLE),
        (order("h", "a", "x"), CIRCLE),
        (SET + order("b", "a"), CIRCLE),
        (together("x", "y", "-INFINITY"), APART),
        (together("a", "b") + together("b", "a", "-INFINITY"), APART),
        (together("a", "x") + together("b", "h") + together("a", "b", "-INFINITY"), APART),
    ],
)
def test_constraints_that_exclude_each_other_are_refused(tables: str, message: Message) -> None:
    found = [problem.code for problem in problems(spec(GROUPED + tables))]
    assert found == [message.code]


def test_start_and_promote_may_be_ordered_around_another_resource() -> None:
    between = order("db", "a") + order("a", "db", then_action='"promote"')
    assert problems(spec(between)) == ()


def test_instances_of_a_clone_may_be_with_resources_that_are_apart() -> None:
    wanted = together("a", "db") + together("b", "db") + together("a", "b", "-INFINITY")
    assert problems(spec(wanted)) == ()
