"""A resource's `data`: what it implies, what is refused, and its plan and export."""

import tomllib
from dataclasses import replace
from xml.etree.ElementTree import tostring

import pytest

from generated_specs import compared, exported_from, made, problems
from muster_common.messages.tables import data as messages
from muster_common.messages.tables.common import CIB_ID_TWICE
from muster_common.pacemaker.cib_reader import pairs
from muster_spec.plan import read
from muster_spec.spec.loader import of_tables
from muster_spec.spec.sections.resources import Data
from muster_spec.spec.sections.shared_disks import NewVolume
from muster_spec.tables import resource_ids, shared_disks
from muster_spec.tables.constraints import relations

HEAD = '[cluster]\nname = "shop"\nsize = 3\n'
DISK = '[[shared_disk]]\nname = "data"\ncreate = { size = 10, iops = 100 }\n'
EFS = '[[efs]]\nname = "files"\nfile_system = "fs-01234567"\n'
ADDRESS = '[[address]]\nprivate_ip = "10.0.0.100"\ngroup = "front"\n'


def entry(directory, on="data", more=""):
    return f'{{ directory = "{directory}", on = "{on}"{more} }}'


def service(name, data, more=""):
    line = f"data = {data}\n" if data else ""
    return f'[[resource]]\nid = "{name}"\nagent = "systemd:{name}"\n{line}{more}\n'


def colocation(resource, other, more=""):
    return f'[[constraint]]\ntype = "colocation"\nresource = "{resource}"\nwith = "{other}"\n{more}'


def spec(*parts):
    return of_tables(tomllib.loads(HEAD + "".join(parts)))


def colocations(*parts):
    wanted = spec(*parts)
    assert problems(wanted) == ()
    return {(c.resource, c.with_) for c in relations.of_data(wanted) if c.type == "colocation"}


MYSQL = entry("/var/lib/mysql")
DB = service("db", MYSQL)
STORE = ["data-disk", "data-mount", "data-var-lib-mysql-copy", "data-var-lib-mysql"]
LAYOUTS = {
    "alone": (DISK, DB),
    "in a group": (DISK, ADDRESS, service("db", MYSQL, 'group = "front"\nhealth = "true"')),
    "with an address": (DISK, ADDRESS, 'with = "db"\n', DB),
    "following an address": (DISK, ADDRESS, DB, colocation("db", "front")),
    "two directories": (DISK, service("db", f"[{MYSQL}, {entry('/etc/mysql')}]")),
    "two services": (DISK, DB, service("app", entry("/srv/app", more=', path = "/app"'))),
    "one directory for two": (DISK, DB, service("dump", MYSQL)),
    "EFS": (EFS, 'context = "u:r:t:s0"\n', service("ci", entry("/var/lib/jenkins", "files"))),
    "two stores": (DISK, EFS, service("db", f"[{MYSQL}, {entry('/srv/dumps', 'files')}]")),
}


def test_the_service_needs_its_directory_and_the_directory_its_disk():
    wanted = spec(DISK, DB)
    root = made(wanted)
    assert [each.get("id") for each in root.iterfind(".//group[@id='data-store']/*")] == STORE
    assert relations.needs(wanted)["db"] == {STORE[0], STORE[-1]}
    assert relations.started_before(wanted)["db"] == {STORE[-1]}
    assert {*STORE} < {*resource_ids.wanted_ids(wanted)}
    assert shared_disks.used(wanted) == {"data"}
    bind = pairs(root.find(f".//primitive[@id='{STORE[-1]}']"), "instance_attributes")
    assert (bind["device"], bind["directory"]) == (
        "/mnt/muster/data/var/lib/mysql",
        "/var/lib/mysql",
    )


def test_a_group_follows_the_store_as_a_whole():
    assert colocations(*LAYOUTS["in a group"]) == {("front", "data-disk")}


def test_what_the_service_follows_is_tied_to_the_store_too():
    both = {("db", "data-disk"), ("front", "data-disk")}
    assert colocations(*LAYOUTS["following an address"]) == both
    assert ("files-store", "data-disk") in colocations(*LAYOUTS["two stores"])
    clone = service("proxy", "", "clone = true")
    assert ("data-store", "proxy") in colocations(DISK, DB, clone, colocation("db", "proxy"))


def test_a_constraint_that_the_spec_spells_out_is_not_repeated():
    assert colocations(DISK, DB, colocation("db", "data-disk")) == set()


@pytest.mark.parametrize("layout", LAYOUTS)
def test_export_has_data_and_builds_the_same_cluster(layout):
    wanted = spec(*LAYOUTS[layout])
    assert problems(wanted) == ()
    root = made(wanted)
    found = exported_from(root, wanted)
    assert [(x.id, x.data) for x in found.resource] == [(x.id, x.data) for x in wanted.resource]
    assert (found.constraint, found.efs) == (wanted.constraint, wanted.efs)
    assert read.values(made(found)) == read.values(root)


@pytest.mark.parametrize(
    ("name", "value"), [("force_unmount", "false"), ("store", "/x"), ("users", "nobody")]
)
def test_a_store_that_was_changed_by_hand_is_drift_and_is_exported_as_it_is(name, value):
    wanted = spec(DISK, DB)
    root = made(wanted)
    root.find(f".//nvpair[@name='{name}']").set("value", value)
    plan = compared(wanted, root, made(wanted))
    assert (plan.commands, [each.drift for each in plan.differences]) == ((), [True])
    found = exported_from(root, wanted)
    assert [each.id for each in found.resource] == [*STORE, "db"]
    assert read.values(made(found)) == read.values(root)


def test_adding_data_plans_the_store_and_its_constraints():
    wanted = spec(DISK, DB)
    plan = compared(wanted, made(spec(DISK, service("db", ""))), made(wanted), "resource")
    created = [each.argv[2] for each in plan.commands if each.argv[:2] == ("resource", "create")]
    assert sorted(created) == sorted(STORE)
    assert sum(each.argv[0] == "constraint" for each in plan.commands) == 3
    assert not any(each.drift for each in plan.differences)


def test_removing_data_plans_no_command():
    wanted = spec(service("db", ""))
    plan = compared(wanted, made(spec(DISK, DB)), made(wanted), "resource", "shared_disk")
    assert plan.commands == ()
    assert {*STORE} <= {each.id for each in plan.differences}


RAW = '[[resource]]\nid = "raw"\nagent = "Filesystem"\noptions = {{ {} }}\n'
EXISTING = '[[shared_disk]]\nname = "data"\nvolume = "vol-01234567"\n'
CLONED_GROUP = '[[group]]\nid = "g"\nclone = true\n'


@pytest.mark.parametrize(
    ("parts", "message", "key"),
    [
        ((DB,), messages.STORE_UNKNOWN, "resource.0.data.on"),
        ((service("db", "true"),), messages.DATA_TRUE, "resource.0.data"),
        ((DISK, EFS.replace("files", "data"), DB), messages.STORE_TWICE, "efs.0.name"),
        ((DISK, DB, "clone = true\n"), messages.DATA_ON_SEVERAL_NODES, "resource.0.data"),
        (
            (DISK, DB, 'group = "g"\n', CLONED_GROUP),
            messages.DATA_ON_SEVERAL_NODES,
            "resource.0.data",
        ),
        (
            (DISK, DB, RAW.format('device = "{disk:data}"')),
            messages.DISK_USED_TWICE,
            "resource.1.options",
        ),
        (
            (EXISTING, DB, RAW.format(f'device = "{shared_disks.path("vol-01234567")}"')),
            messages.DISK_USED_TWICE,
            "resource.1.options",
        ),
        (
            (DISK, DB, RAW.format('directory = "/var/lib/mysql/logs"')),
            messages.DIRECTORIES_OVERLAP,
            "resource.1.options",
        ),
        (
            (DISK, service("db", f"[{MYSQL}, {entry('/var/lib/mysql/logs')}]")),
            messages.DIRECTORIES_OVERLAP,
            "resource.0.data.1.directory",
        ),
        (
            (DISK, DB, service("app", entry("/srv/app", more=', path = "/"'))),
            messages.PATHS_OVERLAP,
            "resource.1.data.directory",
        ),
        (
            (DISK.replace("100 }", '100, format = "xfs" }'),),
            messages.FORMAT_UNUSED,
            "shared_disk.0.create.format",
        ),
        ((DISK, DB, service("data-mount", "")), CIB_ID_TWICE, "resource.1.id"),
    ],
)
def test_unsafe_or_incomplete_data_is_refused(parts, message, key):
    assert [(each.code, each.params["key"]) for each in problems(spec(*parts))] == [
        (message.code, key)
    ]


@pytest.mark.parametrize(
    "directory", ["/etc", "/usr/", "/var/lib", "/var/log", "/run/x", "/var/lib/muster-data/x"]
)
def test_a_directory_of_the_system_or_the_cluster_is_refused(directory):
    [problem] = problems(spec(DISK, service("db", entry(directory))))
    assert problem.code == messages.DIRECTORY_OF_NODE.code


@pytest.mark.parametrize("edition", [1, 2])
def test_data_works_where_pacemaker_runs_the_unit(edition):
    usual = spec(DISK, DB)
    kept = replace(usual, cluster=replace(usual.cluster, edition=edition))
    assert problems(kept) == ()
    new, old = (
        [(e.get("id"), e.get("class")) for e in made(s).iter("primitive")] for s in (usual, kept)
    )
    assert old == [*new[:-1], (new[-1][0], "systemd")]
    assert tostring(made(kept).find(".//constraints")) == tostring(
        made(usual).find(".//constraints")
    )


def test_a_slash_at_the_end_changes_nothing():
    other = spec(DISK, service("db", entry("/var/lib/mysql/")))
    assert other.resource[0].data == Data("/var/lib/mysql/", "data")
    assert read.values(made(other)) == read.values(made(spec(DISK, DB)))


def test_a_request_and_a_spool_reach_the_agent_and_are_exported():
    request = 'fresh_start = { "/srv/spool" = "one" }'
    wanted = spec(
        EFS, service("db", entry("/srv/spool", "files", ", may_be_empty = true"), request)
    )
    assert problems(wanted) == ()
    options = pairs(made(wanted), ".//primitive[@id='files-srv-spool-copy']/instance_attributes")
    assert (options["fresh_start"], options["may_be_empty"]) == ("one", "true")
    [exported], [written] = exported_from(made(wanted), wanted).resource, wanted.resource
    assert (exported.data, exported.fresh_start) == (written.data, written.fresh_start)


@pytest.mark.parametrize(
    ("requests", "message"),
    [
        ('mysql = "one"', messages.REQUEST_NOT_ABSOLUTE),
        ('"/a" = "one", "/a/" = "two"', messages.REQUESTS_DIFFER),
    ],
)
def test_a_request_names_one_absolute_directory(requests, message):
    [problem] = problems(spec(DISK, service("db", MYSQL, f"fresh_start = {{ {requests} }}")))
    assert problem.code == message.code


def test_the_client_token_of_a_volume_is_that_of_earlier_releases():
    assert repr(NewVolume(4, 100)) == "NewVolume(size=4, iops=100, kind='io2')"


@pytest.mark.parametrize(
    ("local", "is_valid"), [("/var/lib/db/tmp", False), ("/var/lib/db/", False), ("/var/lib", True)]
)
def test_local_directory_cannot_be_inside_data(local, is_valid):
    wanted = spec(DISK, service("db", entry("/var/lib/db"), f'local_directories = ["{local}"]'))
    expected = [] if is_valid else [messages.LOCAL_DIRECTORY_FOLLOWS.code]
    assert [each.code for each in problems(wanted)] == expected


def test_order_of_a_stores_directories_is_no_drift_but_a_mount_before_its_copy_is():
    wanted = spec(*LAYOUTS["two services"])
    group = (root := made(wanted)).find(".//group[@id='data-store']")
    group[2:] = [*group[4:], *group[2:4]]
    assert compared(wanted, root, made(wanted), "resource").differences == ()
    assert [each.id for each in exported_from(root, wanted).resource] == ["db", "app"]
    group[4:] = group[4:][::-1]
    assert [each.drift for each in compared(wanted, root, made(wanted)).differences] == [True]
