"""What holds back the creation, the copy and the rewind of a database."""

import subprocess
from dataclasses import dataclass, field, replace

import pytest

from guides import read_recipe
from muster_agent.postgresql import standby
from muster_agent.postgresql.archive.pgbackrest import ArchiveError, Contents
from muster_agent.postgresql.directory import storage
from muster_agent.postgresql.pacemaker import Member, Pacemaker, View
from muster_agent.postgresql.programs import StepError
from muster_agent.postgresql.replication.rebuild import Rebuild
from muster_agent.postgresql.rules import Position, Record, Voters
from muster_agent.postgresql.server import Server, State, system_id
from muster_agent.postgresql.settings import configuration, secret
from muster_common.messages.stores import postgresql as messages

CREATED = 5
RECORD = Record("7", "aa", "b", Voters(("c",)), timeline=2)
PRIMARY = State("7", True, Position(2, 900), Position(2, 900))


@dataclass
class World:
    """The cluster and AWS, as node a finds them."""

    holdings: dict = field(default_factory=lambda: dict.fromkeys("abc", "none"))
    record: Record | None = None
    secret: object = None
    archive: object = False
    primary: State | None = None
    is_forced: bool = False
    loses_claim: bool = False
    is_in_maintenance: bool = False

    def view(self):
        forced = {"muster-accept-data-loss-db": "true"} if self.is_forced else {}
        told = {"muster-replica-db": "copying", **forced}
        members = {
            name: Member(name, held is not None, True, {"muster-holding-db": held, **told})
            for name, held in self.holdings.items()
        }
        return View("postgres", members, self.record, self.is_in_maintenance)

    def claim(self, record, _old):
        if self.loses_claim:
            raise StepError("the record exists")
        self.record = record


def given(value):
    if isinstance(value, Exception):
        raise value
    return value


@pytest.fixture
def step(node, database, monkeypatch):
    """Return a function that takes one step in a world, and returns the reported code."""

    def take(world):
        class Archive:
            writer = ""

            def configure(self):
                pass

            def inspect(self):
                return given(world.archive)

        def copy(_rebuild, record):
            storage.install(node, storage.stage(node, lambda to: database(to, 7, "copied")), record)
            return "copying"

        monkeypatch.setattr(Pacemaker, "read", lambda _: world.view())
        monkeypatch.setattr(Pacemaker, "publish", lambda *_: None)
        monkeypatch.setattr(Pacemaker, "claim", lambda _, new, old: world.claim(new, old))
        monkeypatch.setattr(Server, "state", lambda *_: given(world.primary or StepError("down")))
        monkeypatch.setattr(secret, "read", lambda *_: given(world.secret))
        archive = None if world.archive is False else Archive()
        monkeypatch.setattr(configuration, "archive", lambda _: archive)
        monkeypatch.setattr(storage, "initialize", lambda _, to: database(to, CREATED))
        monkeypatch.setattr(Rebuild, "copy", copy)
        return [*standby.Standby(node).step().split(";"), ""][1]

    return take


def test_first_member_creates_the_database_of_a_new_cluster(node, step):
    step(world := World())
    assert system_id(node.data) == world.record.system_id == str(CREATED)
    assert world.record.is_new


@pytest.mark.parametrize(
    ("world", "message"),
    [
        (World({"a": "none", "b": None}), messages.MEMBER_UNHEARD),
        (World({"a": "none", "b": "other"}), messages.DATA_CONFLICT),
        (World({"a": "none", "b": "7", "c": "8"}), messages.DATA_CONFLICT),
        (World({"a": "none", "b": "7"}), None),
        (World({"0": "none", "a": "none"}), None),
        (World(record=RECORD), messages.DATA_LOST),
        (World(secret={"system_identifier": "7"}), messages.DATA_LOST),
        (World(archive=Contents("7", False, 1, 0)), messages.DATA_LOST),
        (World(archive=Contents("7", True, 1, 0)), messages.RESTORE_AWAITED),
        (World(archive=Contents("7", True, 1, 0), is_forced=True), messages.RESTORE_AWAITED),
        (World(archive=Contents("7", True, 1, 0), record=RECORD), messages.RESTORE_AWAITED),
        (World(secret=secret.SecretError("timeout")), messages.SECRET_FAILED),
        (World(archive=ArchiveError("denied")), messages.ARCHIVE_UNREADABLE),
        (World(is_in_maintenance=True), None),
        (World(loses_claim=True), messages.STEP_FAILED),
    ],
)
def test_no_empty_database_is_created_where_one_may_exist(node, step, world, message):
    assert step(world) == (message.code if message else "")
    assert not node.data.exists()


def test_node_that_has_claimed_the_record_creates_the_database_even_if_it_is_not_first(node, step):
    claimed = Record("7", "aa", "a", is_new=True)
    step(world := World({"0": "none", "a": "none"}, claimed))
    assert system_id(node.data) == world.record.system_id


def test_administrator_can_start_anew(node, step):
    step(World(record=RECORD, secret={"system_identifier": "7"}, is_forced=True))
    assert system_id(node.data) == str(CREATED)


def run_commands(commands, program):
    """Run a recipe without sudo. Return the words that a stand-in for `program` has got."""
    script = "\n".join(['sudo() { "$@"; }', f'{program}() {{ echo "$@" >&2; }}', *commands])
    done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=True)
    return done.stderr.split()


def test_manuals_command_accepts_the_loss_of_data(node, step, monkeypatch):
    recipe = read_recipe("postgresql", "Accept the loss of data")
    match run_commands(recipe, "attrd_updater"):
        case ["--name", name, "--update", value]:
            view = World(record=RECORD).view()
            view.members["a"].attributes[name] = value
        case other:
            pytest.fail(f"unknown arguments: {other}")
    monkeypatch.setattr(World, "view", lambda _: view)
    step(World(record=RECORD))
    assert system_id(node.data) == str(CREATED)


def test_status_advises_the_manuals_command_to_accept_the_loss():
    [command] = read_recipe("postgresql", "Accept the loss of data")
    problem = messages.MAY_BE_BEHIND(resource="db", node="a", detail="b")
    assert f"`{command}`" in problem.fix


def test_manuals_commands_import_a_database(node, step, database, tmp_path):
    root = tmp_path / "distribution"
    source, settings = root / "var/lib/postgresql/15/main", root / "etc/postgresql/15/main"
    for folder in (source.parent, settings):
        folder.mkdir(parents=True)
    database(source, 7)
    commands = [
        each.replace(" /", f" {root}/").replace(
            f"{root}/var/lib/muster-data/db", f"{node.directory}"
        )
        for each in read_recipe("postgresql", "Import a database")
    ]
    assert run_commands(commands, "pg_ctlcluster") == ["15", "main", "stop"]
    assert (settings / "start.conf").read_text() == "manual\n"
    step(world := World({"a": "7", "b": "none", "c": "none"}))
    assert (world.record.system_id, system_id(node.data)) == ("7", "7")


def test_import_waits_for_every_member_that_has_the_database(node, step, database):
    database(node.data, 7)
    step(world := World({"a": "7", "b": "none", "c": "7"}))
    assert (world.record.system_id, world.record.holders) == ("7", {"a", "c"})


def test_nothing_is_written_below_an_unmounted_volume(node, step, tmp_path):
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc/fstab").write_text(f"# comment\nLABEL=x {tmp_path}/volume auto nofail 0 2\n")
    assert step(World()) == messages.UNMOUNTED.code
    assert storage.holding(node) is None
    assert not node.directory.exists()


@pytest.mark.parametrize("has_control_file", [True, False])
def test_unrelated_data_is_neither_started_nor_replaced(node, step, database, has_control_file):
    database(node.data, 8)
    if not has_control_file:
        (node.data / "global/pg_control").unlink()
    world = World(record=RECORD, primary=PRIMARY, is_forced=True)
    assert step(world) == messages.FOREIGN_DATA.code
    assert [each.name for each in node.directory.iterdir()] == ["data"]


@pytest.mark.parametrize("content", [None, b"", bytes(8192)])
def test_own_data_without_a_control_file_is_copied_again(node, step, database, content):
    database(node.data, 7, "newest")
    storage.set_generation(node, RECORD.generation)
    control = node.data / "global/pg_control"
    control.unlink() if content is None else control.write_bytes(content)
    assert step(World(record=RECORD)) == messages.DATA_DAMAGED.code
    assert (node.data / "newest").exists()
    step(World(record=RECORD, primary=PRIMARY))
    assert (node.data / "copied").exists()
    assert len([*node.directory.glob("replaced-*/newest")]) == 1


@pytest.mark.parametrize("generation", ["", "older", storage.REWINDING])
def test_data_that_may_be_newer_is_kept_whole(node, step, database, generation):
    database(node.data, 7, "newest")
    storage.set_generation(node, generation)
    step(World(record=RECORD, primary=PRIMARY))
    assert (node.data / "copied").exists()
    assert len([*node.directory.glob("replaced-*/newest")]) == 1


@pytest.mark.parametrize(
    "primary", [None, replace(PRIMARY, system_id="8"), replace(PRIMARY, is_primary=False)]
)
def test_data_is_not_replaced_without_a_confirmed_primary(node, step, database, primary):
    database(node.data, 7, "newest")
    step(World({"a": "7", "b": "7"}, RECORD, primary=primary))
    assert (node.data / "newest").exists()


def test_distributions_database_counts_once_it_has_been_used(node, database, tmp_path):
    main = tmp_path / "var/lib/postgresql/15/main"
    database(main, 9)
    assert storage.holding(node) == "none"
    database(main, 9, "base/5/16385")
    assert storage.holding(node) == "other"
