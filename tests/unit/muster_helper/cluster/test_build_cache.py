"""pcs runs only for the commands whose result is not stored."""

from pathlib import Path

import pytest

from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_helper.cluster import build_cache, offline
from muster_helper.system.node import Host


class Builder:
    def __init__(self, root):
        self.host, self.draft, self.ran = Host(Paths(root), self.pcs), root / "draft.xml", []
        self.folder = self.host.paths.state / "builds"
        self.agent = root / "usr/lib/ocf/resource.d/muster/service"
        for folder in (self.host.paths.state, self.agent.parent):
            folder.mkdir(parents=True)

    def pcs(self, argv, **_):
        _, _, file, word = argv
        self.ran.append(word)
        Path(file).write_text(Path(file).read_text().replace("</cib>", f"{word}</cib>"))
        return RunResult(int(word == "!"), "", "")

    def build(self, words):
        """Return the commands that pcs has run."""
        self.ran = []
        build_cache.resume(self.host, self.draft, b"<cib></cib>", [(word,) for word in words])
        assert self.draft.read_text() == f"<cib>{words}</cib>"
        return "".join(self.ran)


@pytest.fixture
def builder(tmp_path):
    return Builder(tmp_path)


def test_build_continues_after_the_longest_known_prefix(builder):
    built = [builder.build(words) for words in ("abcd", "abXd", "abcd", "abXd", "ab", "bcd")]
    assert built == ["abcd", "Xd", "", "", "", "bcd"]


def test_new_agent_or_corosync_conf_outdates_every_result(builder):
    for file in (builder.agent, builder.host.paths.corosync_conf):
        builder.build("ab")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("new")
        assert builder.build("ab") == "ab"


def test_refused_command_is_refused_again(builder):
    for _ in range(2):
        with pytest.raises(offline.PcsRefusedError):
            builder.build("a!")


def test_torn_or_unwritable_cache_only_costs_time(builder):
    builder.build("ab")
    for file in builder.folder.iterdir():
        file.write_text("<cib>")
    assert builder.build("ab") == "ab"
    builder.folder.rename(builder.folder.with_name("other"))
    builder.folder.write_text("not a directory")
    assert builder.build("ab") == "ab"


def test_cache_is_bounded_and_private(builder, monkeypatch):
    monkeypatch.setattr(build_cache, "MOST_BYTES", 0)
    builder.build("abcdef")
    assert [file.stat().st_mode & 0o777 for file in builder.folder.iterdir()] == [0o600] * 2
