"""`[instance-role] users` through founding, plan, apply and export."""

import pytest
from tests.unit.muster_helper.maintenance.test_agent_changes import by_hand
from tests.unit.muster_helper.maintenance.test_apply_plan import change_spec, params, run_cluster

from fake_member import FakeMember
from fake_node import EMPTY_CIB
from muster_common.errors import SettingsError
from muster_common.messages.instance_role import USERS_NOT_SETTABLE
from muster_common.model.instance_role import NOBODY
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import ROLE_USERS
from muster_helper.bootstrap.push_cib import configure
from muster_helper.checks.snapshot import Snapshot
from muster_helper.cluster import cib
from muster_helper.maintenance import export_cluster
from muster_helper.maintenance.diff_config import compare
from muster_spec.plan.export import exported
from muster_spec.plan.validate import validate
from muster_spec.spec.schema import ROLE_USERS_KEY, Tags


def with_users(users):
    return f"[instance-role]\nusers = {users}"


def found(node, more=""):
    change_spec(node, more)
    run_cluster(node)
    node.live = EMPTY_CIB.format(epoch=6, nodes="")
    configure(node.host(), node.configure_params())


def read_users(node):
    return cib_reader.defaults(cib.parse(node.live)).get(ROLE_USERS)


def plan(node, text, key=ROLE_USERS_KEY):
    """Return the last words of the commands for a new end of the spec, with the former known."""
    former = node.host().settings(Tags()).keys
    compare(node.host(), params(node))
    node.paths.spec.write_text(node.paths.spec.read_text().partition("[instance-role]")[0] + text)
    request = params(node, key)
    planned = compare(node.host(), type(request)(request.configure, (key,), tuple(former.items())))
    assert not [each for each in planned.differences if each.drift]
    assert not any(each.restart for each in planned.commands)
    return [each.argv[-1] for each in planned.commands]


@pytest.fixture
def node(tmp_path):
    return FakeMember(tmp_path / "node")


@pytest.mark.parametrize(
    ("more", "users"),
    [
        ("", NOBODY),
        (with_users('["www-data", "1000", "@dynamic"]'), "1000,@dynamic,www-data"),
        (
            '[resource-defaults]\nresource-stickiness = ""\nmigration-threshold = ""\n'
            'priority = ""\nmuster-edition = ""',
            NOBODY,
        ),
    ],
)
def test_new_cluster_is_guarded(node, more, users):
    found(node, more)
    assert read_users(node) == users
    assert configure(node.host(), node.configure_params()).changed == ()
    assert compare(node.host(), params(node)).differences == ()


@pytest.mark.parametrize("is_guarded", [False, True])
def test_unrelated_change_neither_guards_nor_opens_a_cluster(node, is_guarded):
    (found if is_guarded else run_cluster)(node)
    commands = plan(node, "[resource-defaults]\npriority = 7\n", "resource-defaults.priority")
    assert commands == ["priority=7"]


@pytest.mark.parametrize(("users", "value"), [("[]", NOBODY), ('["app"]', "app")])
def test_key_guards_an_upgraded_cluster(node, users, value):
    run_cluster(node)
    assert read_users(node) is None
    assert plan(node, with_users(users)) == [f"{ROLE_USERS}={value}"]


def test_cluster_stays_guarded_when_the_key_is_removed(node):
    found(node, with_users('["app"]'))
    assert plan(node, "") == [f"{ROLE_USERS}={NOBODY}"]


def test_user_that_was_added_by_hand_is_drift(node):
    found(node)
    by_hand(node, f"resource defaults update {ROLE_USERS}=app")
    [difference] = compare(node.host(), params(node)).differences
    assert (difference.drift, difference.live, difference.wanted) == (True, "app", NOBODY)


@pytest.mark.parametrize(
    ("more", "users"), [("", None), (with_users('["1000"]'), ("1000",))], ids=["default", "uid"]
)
def test_export_has_the_users(node, more, users):
    found(node, more)
    live = export_cluster.read(Snapshot(node.host(), node.configure_params().identity))
    spec, left = exported(live)
    assert (spec.instance_role.users, spec.resource_defaults) == (users, {})
    assert ROLE_USERS not in str(left)


@pytest.mark.parametrize("users", ['["a,b"]', '["a b"]', '[""]', '["@all"]', '["-1"]'])
def test_invalid_users_are_refused(node, users):
    change_spec(node, with_users(users))
    with pytest.raises(SettingsError, match=r"instance-role"):
        node.host().settings(Tags())


def test_default_cannot_be_set_directly(node):
    change_spec(node, f'[resource-defaults]\n{ROLE_USERS} = ""')
    [problem] = validate(node.host().settings(Tags()).spec)
    assert problem.code == USERS_NOT_SETTABLE.code
