"""What a release has stored opens in every later one. Never regenerate the samples here."""

from pathlib import Path

import pytest

from muster.backup import contents
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_helper.cluster import cib
from muster_spec.spec import agent_sets, loader
from muster_spec.spec.schema import Tags
from musterd.adapters.node.record_file import FileStore
from musterd.security import cluster_token

HERE = Path(__file__).parent
SPEC = HERE / "specs/defaults-written-out.toml"


@pytest.mark.parametrize("edition", range(1, 7))
@pytest.mark.parametrize("name", [SPEC.name, "postgresql.toml"])
def test_a_spec_keeps_its_digest_in_every_edition(name, edition):
    settings = loader.load(Tags(), HERE / "none", HERE / "specs" / name)
    promises = (HERE / "surface.txt").read_text().splitlines()
    assert f"digest {name} {settings.for_cluster(edition).digest}" in promises


@pytest.mark.parametrize("name", ["record-5efeae2.json", "record-2be8614.json"])
def test_a_record_opens(name):
    record = FileStore(HERE / name).load()
    assert (record.formed, record.durable.term, record.applied) == (True, 2, {"a": "b"})
    assert record.durable.decided.uuid == "ab" * 16


def test_a_secret_gives_the_same_keys():
    tokens = cluster_token.parse_secret((HERE / "secret.json").read_text())
    assert cluster_token.token_name(tokens.issue) == "fd20cc205bc7"


def test_the_attributes_in_a_cib_are_read():
    root = cib.parse((HERE / "cib.xml").read_text())
    mark = RebootMark(Stage.ASKED, 1767225600, "root", program="/usr/local/sbin/patch")
    assert (cib.leaving(root), cib.reboot_mark(root, "a")) == ({"a"}, mark)
    assert cib.spec_offer(root).content == SPEC.read_bytes()
    assert agent_sets.of_cib(root) == agent_sets.DISTRIBUTION


def test_a_backup_opens():
    assert contents.read(HERE / "backup.tar.gz") == {
        "muster.toml": SPEC.read_text(),
        "record.json": (HERE / "record-2be8614.json").read_text(),
        "cib.xml": (HERE / "cib.xml").read_text(),
    }
