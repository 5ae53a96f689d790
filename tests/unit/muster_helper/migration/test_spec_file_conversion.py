"""What 0.6.0 read on a node still gives the same spec and token after the upgrade."""

import os
import re
import stat
from unittest.mock import Mock

import pytest

from muster_common.errors import SettingsError
from muster_common.host import cluster_files, cluster_mark
from muster_common.host.paths import Paths
from muster_common.model.reports.readiness import ClusterFile
from muster_common.paths import KEPT_USER_DATA
from muster_helper.migration.__main__ import STEPS
from muster_helper.migration.spec_file import convert_spec, convert_token, save_user_data
from muster_spec.spec import loader
from muster_spec.spec.inherited import Inherited
from muster_spec.spec.schema import Tags
from muster_user_data import __main__ as reader
from muster_user_data import metadata
from muster_user_data.refusals import Refusal, UserDataError

CLEAN = """[cluster]
name = "web"
size = 5
# caf\xe9
[[resource]]
id = "app"
agent = "ocf:heartbeat:Dummy"
options = { fake = '\u201cTrue\u201d\xa0\u2013' }
meta = { priority = -1 }
clone = true
"""
CURLY = re.sub('"(.*)"', "\u201c\\1\u201d", CLEAN)
# What 0.6.0 computed for each of `STORED`, and for `CLEAN` as `Settings.sources`.
DIGEST = "7e8706b314825d5717575da09d2aced91d81c06a3982fef3b363722d220f65c9"
SOURCES = "52c1e01acf65b199ae738430766eda03b41b3b604540caf170a62d64e9cb7362"
WIDE = {
    **{codec: CLEAN.encode(codec) for codec in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")},
    "Notepad's Unicode": CLEAN.replace("\n", "\r\n").encode("utf-16"),
}
STORED = {
    **WIDE,
    "curly quotes": CURLY.encode(),
    "non-breaking spaces": CLEAN.replace(" ", "\xa0").encode(),
    "zero-width space": CLEAN.replace("size", "si\u200bze").encode(),
    "minus sign": CLEAN.replace("-1", "\u22121").encode(),
    "Markdown fence": f"```toml\n{CLEAN}```\n".encode(),
    "True": CLEAN.replace("true", "True").encode(),
    "end-of-file mark": f"{CLEAN}\x1a".encode(),
    "Latin-1 in a comment": CURLY.encode().replace(b"\xc3\xa9", b"\xe9"),
}
TOKEN = "mst1_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8_Yw3NKW\n"
CONFIG = "#cloud-config\nmuster:\n  cluster:\n    name: web\n    size: 5\n"


@pytest.fixture
def paths(tmp_path):
    made = Paths(tmp_path)
    for folder in (made.spec.parent, made.state, made.user_data.parent):
        folder.mkdir(parents=True)
    return made


def load(paths):
    return loader.load(Tags(), paths.user_data, paths.spec)


def files(paths):
    found = (path for path in paths.root.rglob("*") if path.is_file())
    return {path: (path.stat().st_ino, path.read_bytes()) for path in found}


def test_steps_run_at_an_upgrade():
    assert {convert_spec, convert_token, save_user_data} <= set(STEPS)


@pytest.mark.parametrize("name", STORED)
def test_spec_keeps_its_digest(paths, name):
    copies = (paths.state / "muster.toml", cluster_files.spec_copy(paths))
    for path in (paths.spec, *copies):
        path.write_bytes(STORED[name])
    paths.spec.chmod(0o640)
    with pytest.raises(SettingsError):
        load(paths)
    convert_spec(paths)
    assert load(paths).digest == DIGEST
    assert {path.read_bytes() for path in copies} == {paths.spec.read_bytes()}
    assert stat.S_IMODE(paths.spec.stat().st_mode) == 0o640
    original = cluster_files.unconverted_spec(paths)
    assert (original.read_bytes(), stat.S_IMODE(original.stat().st_mode)) == (STORED[name], 0o600)
    before = files(paths)
    convert_spec(paths)
    assert files(paths) == before


@pytest.mark.parametrize(
    "content",
    [*WIDE.values(), *(CLEAN.replace("\n", end).encode("utf-8-sig") for end in ("\r\n", "\r"))],
    ids=range(7),
)
def test_hash_of_the_sources_stays_unless_the_text_was_repaired(paths, content):
    paths.spec.write_bytes(content)
    convert_spec(paths)
    assert load(paths).sources == SOURCES


@pytest.mark.parametrize(
    "content",
    [CLEAN.replace("\n", "\r\n").encode("utf-8-sig"), f"{CURLY}[".encode("utf-16"), bytes(99), b""],
    ids=["valid", "never valid", "zeroed", "empty"],
)
def test_other_spec_is_not_touched(paths, content):
    paths.spec.write_bytes(content)
    before = files(paths)
    convert_spec(paths)
    assert files(paths) == before


@pytest.mark.system
def test_linked_spec_keeps_its_link_and_owner(paths):
    target = paths.root / "managed.toml"
    target.write_text(CURLY)
    os.chown(target, 12, 34)
    paths.spec.symlink_to(target)
    convert_spec(paths)
    assert paths.spec.is_symlink()
    assert (target.read_text(), target.stat().st_uid, target.stat().st_gid) == (CLEAN, 12, 34)


@pytest.mark.parametrize("writes", range(3))
def test_interrupted_conversion_is_completed(paths, monkeypatch, writes):
    for path in (paths.spec, cluster_files.spec_copy(paths)):
        path.write_text(f"{CLEAN}```")
    with monkeypatch.context() as patch:
        patch.setattr(os, "fchmod", Mock(side_effect=[*[None] * writes, OSError("disk full")]))
        with pytest.raises(OSError, match="disk full"):
            convert_spec(paths)
    assert paths.spec.read_text() == f"{CLEAN}```"
    convert_spec(paths)
    assert load(paths).digest == DIGEST
    assert not cluster_files.is_damaged(paths, ClusterFile.SPEC, {})


@pytest.mark.parametrize("source", ["default", "spec", "user_data", "inherited"])
def test_token_file_becomes_utf8(paths, source):
    secret = '[Secret]\nsource = "file"\npath = "/etc/muster/other"\n'
    if source == "inherited":
        paths.inherited.write_bytes(Inherited("web", Tags(), secret).content)
    elif source != "default":
        getattr(paths, source).write_text(secret)
    path = paths.spec.with_name("token" if source == "default" else "other")
    path.write_text(TOKEN, "utf-16")
    path.chmod(0o440)
    convert_token(paths)
    assert (path.read_text(), stat.S_IMODE(path.stat().st_mode)) == (TOKEN, 0o440)
    before = files(paths)
    convert_token(paths)
    assert files(paths) == before


@pytest.fixture
def boot(paths, monkeypatch):
    """Return a function that boots the node with user data, and returns its settings."""

    def run(user_data):
        monkeypatch.setattr(metadata, "read", lambda *_: user_data)
        paths.user_data.unlink(missing_ok=True)
        reader.put(paths.user_data, "", paths.spec, paths.below(KEPT_USER_DATA))
        return load(paths)

    return run


@pytest.mark.parametrize("spec", ["", "[corosync]\ntoken_ms = 5000\n"], ids=["alone", "below"])
@pytest.mark.parametrize(
    ("user_data", "cause"),
    [
        (CONFIG.encode("utf-16"), "UTF-8"),
        (f"```yaml\n{CONFIG}```\n".encode(), "Markdown fence"),
        (CONFIG.replace(" ", "\xa0").encode(), "non-breaking space"),
    ],
    ids=range(3),
)
def test_node_keeps_its_user_data_across_boots_and_says_so(paths, boot, spec, user_data, cause):
    paths.spec.write_text(spec)
    before = boot(CONFIG.encode())  # 0.6.0 wrote the same file for `user_data`
    for _ in range(2):
        save_user_data(paths)
        after = boot(user_data)
        assert (after.digest, after.sources) == (before.digest, before.sources)
        [warning] = after.mistakes
        assert warning.code == Refusal.KEPT
        assert cause in warning.why


def test_corrected_user_data_replaces_the_saved_one_for_good(paths, boot):
    boot(CONFIG.encode())
    save_user_data(paths)
    with pytest.raises(UserDataError, match="invalid YAML"):
        boot(f"{CONFIG}x: [".encode())
    assert boot(CONFIG.replace("5", "7").encode()).spec.cluster.size == 7
    with pytest.raises(UserDataError, match="UTF-8"):
        boot(CONFIG.encode("utf-16"))
    save_user_data(paths)
    assert not paths.below(KEPT_USER_DATA).exists()


def test_member_keeps_its_spec_file_beside_user_data_that_was_ignored(paths, boot):
    paths.spec.write_text(CLEAN)
    paths.below("/run/systemd/system").mkdir(parents=True)
    cluster_mark.write(paths, "a" * 32)
    save_user_data(paths)
    assert boot("#cloud-config\n# muster: see muster.toml\n".encode("utf-16")).digest == DIGEST
