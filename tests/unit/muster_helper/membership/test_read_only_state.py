"""A terminated member is confirmed and removed although the helper can write none of its files."""

import errno
import os
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.unit.muster_helper.membership.test_repair import CONFIRM, REMOVE, TERMINATED, Survivor

from fake_node import IDENTITY
from formed import OTHER, TAGS
from muster_common.model.steps import Verb
from muster_helper import __main__ as program
from muster_helper.dispatcher import Request
from muster_spec.protocol.helper_protocol import ExpelParams, RepairParams
from muster_spec.spec.loader import load


@pytest.fixture
def survivor(tmp_path, monkeypatch):
    made = Survivor(tmp_path / "node", monkeypatch)
    (made.node.paths.state / "lock").touch()
    made.look()
    made.peer = TERMINATED
    return made


def make_read_only(folder, monkeypatch):
    """Permissions would not hold root back."""
    real_open, real_mkdir = os.open, os.mkdir

    def refuse(path):
        if os.fspath(path).startswith(f"{folder}/"):
            raise OSError(errno.EROFS, os.strerror(errno.EROFS), path)

    def guarded_open(path, flags, *more, **options):
        if flags & (os.O_WRONLY | os.O_RDWR) or not os.path.exists(path):
            refuse(path)
        return real_open(path, flags, *more, **options)

    def guarded_mkdir(path, *more, **options):
        refuse(path)
        real_mkdir(path, *more, **options)

    monkeypatch.setattr(os, "open", guarded_open)
    monkeypatch.setattr(os, "mkdir", guarded_mkdir)


@pytest.mark.parametrize("verb", [Verb.EXPEL, Verb.REPAIR])
def test_terminated_member_is_confirmed_from_a_read_only_folder(survivor, monkeypatch, verb):
    node, answers = survivor.node, []
    survivor.loses_quorum(reboots=False)
    node.quorate, params = verb is Verb.EXPEL, RepairParams(IDENTITY, TAGS, ())
    if verb is Verb.EXPEL:
        digest = load(TAGS, node.paths.user_data, node.paths.spec).digest
        params = ExpelParams(IDENTITY, OTHER.instance_id, False, TAGS, digest, stays=False)
    host = replace(
        node.host(),
        instance=lambda *_: TERMINATED,
        instances=lambda *_: {OTHER.instance_id: TERMINATED},
    )
    monkeypatch.setattr(program, "Host", lambda *_, **__: host)
    monkeypatch.setattr(program, "validate", lambda _: Request(verb, params))
    caller = SimpleNamespace(must_be=id, request=dict, progress=id, answer=answers.append)
    make_read_only(node.paths.state, monkeypatch)
    assert program.serve(caller, node.paths) == 0, answers
    assert survivor.changes()[:2] == [CONFIRM, REMOVE]
