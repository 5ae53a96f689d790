"""A step is done only when its files are on disk, and a fence waits for no disk."""

import os
from pathlib import Path

import pytest

from muster_common.host.paths import Paths
from muster_common.model.steps import Verb
from muster_helper import dispatcher
from muster_helper.system import durability
from muster_helper.system.node import Host
from muster_spec.protocol.helper_protocol import Done


@pytest.fixture
def paths(tmp_path):
    return Paths(tmp_path)


def create(*files):
    for file in files:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch()


@pytest.fixture
def perform(paths, monkeypatch):
    """Return a function from a verb to its "work" and its flushes, in order."""
    seen = []
    monkeypatch.setattr(os, "fsync", lambda fd: seen.append(Path(f"/proc/self/fd/{fd}").readlink()))
    monkeypatch.setattr(durability, "sync_system", lambda _: seen.append("system"))

    def work(*_):
        create(paths.corosync_conf, paths.pacemaker_key, paths.pcs_users, paths.spec)
        seen.append("work")
        return Done()

    def performed(verb):
        monkeypatch.setitem(dispatcher.VERBS, verb, dispatcher.Entry(object, work, dispatcher.ANY))
        dispatcher.Request(verb, None).perform(Host(paths, None))
        return seen

    return performed


@pytest.mark.parametrize("verb", [Verb.PREPARE, Verb.OFFER, Verb.TRUST, Verb.ADMIT, Verb.APPLY])
def test_files_and_then_their_folders_are_flushed(perform, paths, verb):
    seen = perform(verb)
    for file in (paths.corosync_conf, paths.pacemaker_key, paths.pcs_users, paths.spec):
        assert seen.index("work") < seen.index(file) < seen.index(file.parent)


def test_a_new_node_is_flushed_before_corosync_starts(perform):
    assert perform(Verb.START)[:2] == ["system", "work"]


def test_a_member_does_not_wait_for_the_writes_of_its_services(perform, paths):
    create(paths.cluster_mark)
    assert "system" not in perform(Verb.PREPARE)


@pytest.mark.parametrize("verb", [Verb.FENCE, Verb.REPAIR, Verb.SURVEY, Verb.AVOID, Verb.DRAIN])
def test_a_fence_or_a_failover_waits_for_no_flush(perform, verb):
    assert perform(verb) == ["work"]


def test_links_and_pipes_are_not_opened(perform, paths):
    data = paths.below("/data/file")
    create(data, paths.spec)
    paths.spec.with_name("file").symlink_to(data)
    paths.spec.with_name("folder").symlink_to(data.parent)
    os.mkfifo(paths.spec.with_name("pipe"))
    assert {data, data.parent}.isdisjoint(perform(Verb.TRUST))
