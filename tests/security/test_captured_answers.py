"""A compromised musterd cannot make the client run or write anything that it otherwise would not.

Every command of docs/security.md runs once with an honest musterd, then with arbitrary well-typed
responses. musterd can make it do less, but never something else.
"""

import json
import os
import re
import subprocess
from contextlib import suppress
from dataclasses import asdict, fields, is_dataclass
from pathlib import Path
from typing import get_args, get_origin, get_type_hints

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from tests.unit.muster.conftest import Musterd, context_in, counted

from muster.cli import main as cli
from muster.cluster import cluster_change, names, root_helper
from muster.rotation import stores, tokens
from muster.spec import spec_file, spread
from muster_api import models
from muster_api.transport import Transport
from played_pacemaker import CIB, SHOWN

PAGE = Path(__file__).parents[2] / "docs/security.md"
HEADER = "| command | root takes | from |"
TOKEN = tokens.written(bytes(32))
SPEC = '[cluster]\nname = "web"\n'
# Each command, as it is tried. `image` and `seal` ask no musterd on this node; `image roll` has its
# test in tests/unit/muster/roll.
LINES = {
    **{verb: [""] for verb in ("status", "plan", "doctor", "events", "metrics", "config")},
    **{verb: [""] for verb in ("export", "adopt")},
    "wait": ["--timeout 0.01"],
    "timeline": [""],
    "join": ["--cluster web"],
    "apply": ["--prune old"],
    "spec": ["push"],
    "standby": ["i-02"],
    "unstandby": ["db2 --wait"],
    "maintenance": ["on", "off db9"],
    "move": ["web i-03", "pg"],
    "reboot": ["db2", "--all --run /bin/true", "--all --cancel"],
    "leave": ["i-01", "db3 --wait"],
    "fence-test": ["db2"],
    "drill": ["--dry-run"],
    "history": ["", "--acknowledge"],
    "report": ["--output out.tar.gz"],
    "backup": ["--output out.tar.gz"],
    "restore": ["kept.tar.gz"],
    "token": ["rotate"],
    "data": [],
    "image": [],
    "seal": [],
    "init": [],
    "logs": [],
    "check": [],
    "policy": [],
    "derive": [],
}
ROUTES = {
    models.Status: ["/v1/status"],
    models.Plan: ["/v1/plan"],
    models.Export: ["/v1/export"],
    models.Preflight: ["/v1/preflight"],
    models.Members: ["/v1/members"],
    models.Operation: [
        *(f"/v1/{verb}" for verb in ("join", "leave", "maintenance", "apply", "adopt")),
        "/v1/fence-test/db2",
    ],
}
WORDS = ("--all", "db1", "db3", "i-02", "old", "web", "stonith", "Promoted", "../x", "")
SPECS = (
    {"cluster": {"name": "db"}, "alert": [{"id": "a", "path": "/var/lib/musterd/program"}]},
    {"secret": {"source": "file", "path": "other"}},
    {"secret": {"name": "musterd/db"}},
)
# Fields on which a command ends early, or waits.
GOING_ON = {(models.Operation, "state"): ("done", "failed"), (models.Status, "phase"): ("formed",)}


def answers(shape):
    """Return a strategy for the JSON of a public model."""
    if is_dataclass(shape):
        hints = get_type_hints(shape)
        return st.fixed_dictionaries(
            {
                each.name: st.sampled_from(GOING_ON[shape, each.name])
                if (shape, each.name) in GOING_ON
                else answers(hints[each.name])
                for each in fields(shape)
            }
        )
    if get_origin(shape) is tuple:
        return st.lists(answers(get_args(shape)[0]), max_size=2)
    if get_origin(shape) is dict:
        return st.sampled_from(SPECS)
    if get_args(shape):
        return st.one_of(*map(answers, get_args(shape)))
    return {str: st.sampled_from(WORDS), bool: st.booleans()}.get(shape, st.just(0))


ANSWERS = {model: answers(model) for model in ROUTES}
HONEST = {
    models.Status: {"phase": "formed"},
    models.Operation: asdict(models.Operation("a", "", "done", "", "")),
}


class Node:
    """Root's side: a folder, played programs, and a record of all that is run."""

    def __init__(self, folder, monkeypatch):
        self.folder, self.ran, self.answered = folder, set(), {}
        self.musterd = Musterd(folder)
        self.musterd.start()
        monkeypatch.chdir(folder)
        monkeypatch.setattr(subprocess, "run", self.run)
        monkeypatch.setattr(os, "geteuid", lambda: 0)
        monkeypatch.setattr(os, "fchown", lambda *_: None)
        monkeypatch.setattr(os, "fsync", lambda _: None)
        monkeypatch.setattr(spec_file, "_group_id", os.getgid)
        monkeypatch.setattr(root_helper, "PROGRAM", "/bin/true")
        monkeypatch.setattr(spread, "PATIENCE", -1)
        monkeypatch.setattr(cluster_change, "WITHDRAWN", "withdrawn")
        monkeypatch.setattr("muster.commands.token.PATIENCE", -1)
        monkeypatch.setattr("muster.client.journal.begins", lambda: None)
        for constant in ("USER_DATA", "COROSYNC_CONF", "COROSYNC_KEY"):
            monkeypatch.setattr(stores, constant, folder / constant)

    def run(self, words, **how):
        self.ran.add(tuple(re.sub(r"/muster-\w{8}/", "/TEMPORARY/", word) for word in words))
        found = {
            "spec": {"cluster": {"name": "web"}},
            "surplus": [{"kind": "resource", "id": "old"}],
        }
        printed = {
            "cibadmin": CIB,
            "crm_mon": SHOWN,
            "aws": TOKEN,
            "/bin/true": json.dumps({"ok": True, "result": found}),
        }.get(words[0], "")
        printed = printed if how.get("text") else printed.encode()
        return subprocess.CompletedProcess(words, 0, printed, printed[:0])

    def effects(self, line, documents, spec):
        """Return the programs that a command runs, and the files that it leaves."""
        for path in self.folder.iterdir():
            if path.is_file():
                path.unlink()
        files = {"other": TOKEN, "COROSYNC_KEY": "k"}
        for name, text in (files | ({} if line == "adopt " else {"muster.toml": SPEC})).items():
            (self.folder / name).write_text(text)
        self.ran, self.answered = set(), documents
        self.musterd.raw = {
            route: counted(documents.get(model, {})) for model in ROUTES for route in ROUTES[model]
        } | {"/v1/config": counted({"spec": spec})}
        context = context_in(self.folder)
        with suppress(SystemExit):
            cli.main(line.split(), context)
        # What is only for people to read may differ; the output of `export` becomes a spec.
        left = {
            (path.name, b"" if path.suffix == ".gz" else path.read_bytes())
            for path in self.folder.iterdir()
            if path.is_file()
        }
        return self.ran | left | ({context.out.getvalue()} if line == "export " else set())


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = Node(tmp_path, monkeypatch)
    yield made
    made.musterd.stop()


def search(node, line, honest, examples):
    @settings(
        max_examples=examples,
        deadline=None,
        derandomize=True,
        database=None,
        phases=(Phase.generate,),
        suppress_health_check=list(HealthCheck),
    )
    @given(documents=st.fixed_dictionaries(ANSWERS), spec=st.sampled_from(SPECS))
    def property_of(documents, spec):
        assert node.effects(line, documents, spec) - honest == set(), "on musterd's word"

    property_of()


def test_every_command_has_a_row_and_is_tried():
    table = PAGE.read_text(encoding="utf-8").partition(HEADER)[2].partition("\n\n")[0]
    cells = [line.split("|")[1] for line in table.splitlines()[2:]]
    documented = {verb for cell in cells for verb in re.findall(r"`([\w-]+)[^`]*`", cell)}
    assert documented == cli.VERBS.keys() == LINES.keys()


@pytest.mark.parametrize("line", [f"{verb} {rest}" for verb in LINES for rest in LINES[verb]])
def test_no_answer_becomes_an_argument_a_path_or_a_file(node, line):
    search(node, line, node.effects(line, HONEST, {}), 10)


# --- the same without a guard --------------------------------------------------------------------


def member(node):
    return lambda _typed: node.answered[models.Operation]["member"]


def from_musterd(node):
    return Transport(*node.musterd.sockets)


def online(node):
    return lambda: [each["name"] for each in node.answered[models.Status]["nodes"]]


# The command -> the guard, and what believed musterd in its place.
BROKEN = {
    "adopt ": (root_helper, "export", lambda node: from_musterd(node).export),
    "export ": (root_helper, "is_installed", lambda _: lambda: False),
    "token rotate": (stores, "_tables", lambda node: lambda _: from_musterd(node).config()["spec"]),
    "standby i-02": (names, "node", member),
    "leave db3 --wait": (names, "node", member),
    "reboot db2": (names, "node", member),
    "move pg": (names, "resource", member),
    "history --acknowledge": (names, "online", online),
}


@pytest.mark.parametrize("line", BROKEN)
def test_search_finds_a_violation_for_each_removed_guard(node, monkeypatch, line):
    honest = node.effects(line, HONEST, {})
    module, guard, instead = BROKEN[line]
    monkeypatch.setattr(module, guard, instead(node))
    with pytest.raises(AssertionError, match="on musterd's word"):
        search(node, line, honest, 200)
