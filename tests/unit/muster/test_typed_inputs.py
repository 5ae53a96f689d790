"""Options, token files and backups with common typing, saving and corruption errors."""

import gzip
import subprocess
from xml.etree.ElementTree import XML

import pytest

from muster.backup import contents
from muster.cli.times import parse_since
from muster.cluster import names
from muster.commands.wait import seconds
from muster.errors import ClientError
from muster.report import archive
from muster.rotation import tokens
from muster.spec import spread
from muster_common.redaction import command_line, redact
from muster_common.text import saved_text
from musterd.security.cluster_token import Token, parse_secret

MIDNIGHT = 1_767_225_600.0  # 2026-01-01
NOW = MIDNIGHT + 4 * 3600


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("1 hour ago", NOW - 3600),
        ("90 min", NOW - 5400),
        ("1h30m", NOW - 5400),
        ("-2H", NOW - 7200),
        ("03:00", NOW - 3600),
        ("5:00", NOW - 23 * 3600),
        ("Yesterday", MIDNIGHT - 86_400),
        ("yesterday 23:00", MIDNIGHT - 3600),
        ("Thu 2026-01-01 03:00:00 UTC", NOW - 3600),
        ("2026-01-01 03:00 +01:00", NOW - 7200),
        (f"@{NOW:.0f}", NOW),
        ("2026-01-01 03:00 CET", None),
        ("01/02/2026", None),
        ("25:00", None),
    ],
)
def test_since(words, expected):
    assert parse_since(words, NOW) == expected


@pytest.mark.parametrize("words", ["600", "10m", "10 Min", "PT10M", "6e2"])
def test_timeout(words):
    assert seconds(words) == 600


@pytest.mark.parametrize("typed", ["Node-1", "node-1.ec2.internal.", "10.0.0.11", " node-1"])
def test_a_node_by_another_name(typed, monkeypatch, tmp_path):
    cib = '<cib><configuration><nodes><node uname="node-1"/><node uname="10"/></nodes>'
    (tmp_path / "hosts").write_text("10.0.0.11 node-1 # 10\n10.0.0.12 other\n")
    monkeypatch.setattr(names, "HOSTS_FILE", str(tmp_path / "hosts"))
    monkeypatch.setattr(names, "cib", lambda: XML(f"{cib}</configuration></cib>"))
    assert names.node(typed) == "node-1"
    with pytest.raises(ClientError):
        names.node("10.0.0.12")


@pytest.mark.parametrize("codec", ["utf-8-sig", "utf-8"])
@pytest.mark.parametrize("saved", ["%\r\n", '"%"', "\xa0%\u200b", "```\n%\n```\n"])
def test_a_saved_token(codec, saved):
    token = Token(bytes(range(32)))
    text = saved_text.decode(saved.replace("%", token.text()).encode(codec))
    assert parse_secret(text).issue == token
    assert tokens.parse(text).issue == token.text()


def test_a_token_under_another_spelling_is_not_spread():
    with pytest.raises(ClientError, match="token"):
        spread._unless_secret('[Secret]\nToken = "x"\n'.encode("utf-8-sig"))


@pytest.mark.parametrize(
    "value", ["credentials=/etc/smb.cred,vers=3.0", "a b password=x c", "https://me:pw@host/"]
)
def test_a_fix_with_a_hidden_value_does_not_run(value):
    line = redact(command_line(["echo", f"options={value}"]))
    assert "(hidden)" in line
    assert subprocess.run(["bash", "-n", "-c", line], capture_output=True, check=False).returncode


def backup(folder, files):
    archive.write(folder / "backup.tar.gz", "backup", files, 0)
    return folder / "backup.tar.gz"


def test_no_bit_flip_changes_the_restored_content(tmp_path):
    files = {"cib.xml": '<cib><nvpair value="10.0.0.9"/></cib>'}
    path = backup(tmp_path, files)
    whole, refused = path.read_bytes(), 0
    for place in range(len(whole)):
        path.write_bytes(whole[:place] + bytes([whole[place] ^ 4]) + whole[place + 1 :])
        try:
            assert contents.read(path) == files
        except ClientError:
            refused += 1
    assert refused > len(whole) / 2


@pytest.mark.parametrize(
    ("files", "why"),
    [
        (lambda: {"cib.xml": " " * 17 * 2**20}, "larger than 16 MiB"),
        (lambda: {"cib.xml": "<a>" * 100 + "</a>" * 100}, "nested more than 64"),
        (lambda: dict.fromkeys(map(str, range(200)), ""), "more than 100 entries"),
    ],
)
def test_a_backup_beyond_a_limit_is_refused(tmp_path, files, why):
    with pytest.raises(ClientError) as refused:
        contents.read(backup(tmp_path, files()))
    assert why in refused.value.why


def test_a_huge_archive_is_not_unpacked(tmp_path):
    (tmp_path / "huge").write_bytes(gzip.compress(bytes(2**20)) * 750)
    with pytest.raises(ClientError) as refused:
        contents.read(tmp_path / "huge")
    assert "more than 32 MiB" in refused.value.why
