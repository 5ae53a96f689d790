"""`muster backup` and `muster restore` with S3, whose objects are in a dictionary."""

import json
import os
import subprocess
import sys
from itertools import count

import pytest
from tests.unit.muster.backup.test_backup import NEW, OLD
from tests.unit.muster.backup.test_backup import node as node
from tests.unit.muster.conftest import context_in, printed

import source_tree
from muster.backup import in_s3
from muster.cli import main as cli
from muster.cluster import root_helper
from muster_common.aws.s3 import Stored
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.stores.backups import S3_OBJECT_EXISTS

FOLDER = "s3://backups/muster/web/"


class Bucket:
    def __init__(self, folder):
        self.folder, self.content, self.owner, self.seconds = folder, {}, None, count(1)
        self.settings = {"folder": {"bucket": "backups", "key": "muster/web/"}, "owner": "2" * 12}

    def connect(self, _metadata, owner):
        self.owner = owner
        return self

    def put(self, location, content):
        if location in self.content:
            raise CloudError(CloudErrorKind.WRONG, S3_OBJECT_EXISTS(location=location))
        self.content[location] = content

    def get(self, location):
        return self.content[location]

    def objects(self, folder):
        found = (Stored(location, number) for number, location in enumerate(self.content))
        return [one for one in found if one.location.key.startswith(folder.key)][::-1]

    def muster(self, line):
        context = context_in(self.folder)
        context.wall = lambda: next(self.seconds)
        return cli.main(line.split(), context), printed(context.out)

    def is_written(self):
        return json.loads(self.muster("backup --s3 --if-changed --json")[1])["new"]


@pytest.fixture
def bucket(node, monkeypatch):
    made = Bucket(node)
    monkeypatch.setattr(in_s3, "S3", made.connect)
    monkeypatch.setattr(root_helper, "backup_settings", lambda: made.settings)
    return made


@pytest.mark.parametrize("form", ["", "--output"])
def test_backup_in_s3_is_restored_and_never_overwritten(bucket, node, form):
    assert bucket.muster(f"backup {form} s3://other/a.tar.gz")[0] == 0
    (node / "live.xml").write_text(NEW)
    assert bucket.muster(f"backup {form} s3://other/a.tar.gz")[0] == 1
    assert bucket.muster("restore s3://other/a.tar.gz")[0] == 0
    assert 'id="db"' in (node / "patched").read_text()


@pytest.mark.parametrize("where", ["--s3", FOLDER])
def test_folder_gets_new_names_and_is_listed_oldest_first(bucket, where):
    for _ in range(2):
        assert bucket.muster(f"backup {where}")[0] == 0
    listed = [line.split()[1] for line in bucket.muster("backup --list")[1].splitlines()]
    assert listed == [*map(str, bucket.content)]
    assert [url.startswith(FOLDER) for url in listed] == [True, True]


def test_only_a_change_since_this_clusters_newest_backup_is_written(bucket, node):
    assert [bucket.is_written(), bucket.is_written()] == [True, False]
    for cib in (NEW, OLD):  # also a return to an earlier configuration
        (node / "live.xml").write_text(cib)
        assert [bucket.is_written(), bucket.is_written()] == [True, False]
    (node / "live.xml").write_text(OLD.replace('epoch="7"', 'epoch="8"'))
    (node / "muster.toml").write_text("# edited, but not applied")
    bucket.muster(f"backup {FOLDER}by-hand.tar.gz")
    assert not bucket.is_written()
    bucket.settings["unplanned"] = {"monitoring.cloudwatch": "1"}
    assert bucket.is_written()
    for uuid, is_new in ((2, True), (1, False)):  # two clusters of one name
        (node / "corosync.conf").write_text(f"totem {{\n    cluster_uuid: {uuid}\n}}\n")
        assert bucket.is_written() is is_new


@pytest.mark.parametrize(
    ("words", "owner"),
    [("--s3", "2" * 12), ("s3://other/", ""), (f"s3://other/ --bucket-owner {'3' * 12}", "3" * 12)],
)
def test_owner_in_the_spec_applies_only_to_its_bucket(bucket, words, owner):
    bucket.muster(f"backup {words}")
    assert bucket.owner == owner


def test_pacemakers_proxy_is_used_unless_the_caller_has_one(bucket, monkeypatch):
    monkeypatch.setattr(os, "environ", {"PATH": os.environ["PATH"], "no_proxy": "mine"})
    bucket.settings["environment"] = {"HTTPS_PROXY": "http://proxy:3128", "NO_PROXY": "theirs"}
    bucket.muster("backup --list")
    assert os.environ.keys() == {"PATH", "no_proxy", "HTTPS_PROXY"}


@pytest.mark.parametrize(
    "line",
    [
        *("backup s3://", "backup s3:/backups/a", "backup s3://Backups/a", "backup s3://b/a"),
        *("backup s3://backups//a", "backup s3://backups/../a", "backup --s3 --bucket-owner 1"),
        *("backup --if-changed", "backup --list file", "backup --if-changed s3://backups/a"),
        *(f"restore {FOLDER}", "restore s3://backups"),
    ],
)
def test_bad_usage_writes_nothing(bucket, node, line):
    before = set(node.iterdir())
    assert bucket.muster(line)[0] == 2
    assert (bucket.content, set(node.iterdir())) == ({}, before)


def test_spec_without_a_bucket_needs_an_explicit_location(bucket):
    bucket.settings = {"spec_error": "it is not TOML"}
    code, output = bucket.muster("backup --s3 --json")
    assert (code, json.loads(output)["no_bucket"]) == (1, True)
    assert bucket.muster("backup s3://backups")[0] == 0


def test_object_that_is_no_backup_is_refused(bucket, node):
    bucket.muster("backup s3://backups/a")
    bucket.content = {key: content[:-9] for key, content in bucket.content.items()}
    assert bucket.muster("restore s3://backups/a")[0] == 1
    assert not (node / "patched").exists()


def test_commands_need_only_the_standard_library():
    paths = source_tree.SYS_PATH
    code = f"import sys; sys.path[:0] = {paths}; from muster.backup import in_s3, merging"
    done = subprocess.run([sys.executable, "-IS", "-c", code], capture_output=True, check=False)
    assert done.stderr.decode() == ""
