"""Redaction of secrets by name, shared by config, plan, journal, status, events and errors."""

import time
from xml.etree.ElementTree import Element, fromstring, tostring

import pytest

from muster_common.redaction import (
    command_line,
    is_secret,
    redact,
    redact_output,
    redact_value,
    tree,
)


@pytest.mark.parametrize(
    "name",
    [
        "password", "passwd", "pass", "pwd", "passphrase", "pass_phrase", "secret", "token",
        "cookie", "apikey", "api_key", "apiKey", "API-Key", "APIKey", "private_key", "access_key",
        "credentials", "db_pass", "dbpass", "dbPass", "X-Auth-Token", "PGPASSWORD", "MYSQL_PWD",
        "userPassword", "aws_secret_access_key", "AWS_SECRET_ACCESS_KEY", "client_secret",
        "authtoken", "password2", "replication_passwd", "password_hash", "ssh_keys",
        "Authorization", "seed",
    ],
)  # fmt: skip
def test_names_of_secrets(name: str) -> None:
    assert is_secret(name)
    assert redact_value(name, "hunter2") == "(hidden)"


@pytest.mark.parametrize(
    "name",
    [
        "bypass", "token_ms", "compass", "monkey", "keyspace", "key", "public_key",
        "reservation_key", "passwd_script", "password_file", "secret_id", "pcmk_host_map",
        "passive", "tokenizer", "_", "value", "by", "encompass", "ip_bypass", "keys", "hotkey",
        "source",
    ],
)  # fmt: skip
def test_names_of_no_secrets(name: str) -> None:
    assert not is_secret(name)
    assert redact_value(name, "plain") == "plain"


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("postgres://me:hunter2@db:5432/x", "postgres://me:(hidden)@db:5432/x"),
        ("redis://:hunter2@db, then", "redis://:(hidden)@db, then"),
        ("amqp://me:hunt@er/2@db", "amqp://me:(hidden)@db"),
        ("http://10.0.0.1:80/status", "http://10.0.0.1:80/status"),
        ("it has user=me password=hunter2", "it has user=me password=(hidden)"),
        ("--opts 'password=hunter 2' x", "--opts 'password=(hidden)' x"),
        ('env="PGPASSWORD=hunter2 A=1"', 'env="PGPASSWORD=(hidden)"'),
        ("`pcs resource update x apiKey=hunter2`", "`pcs resource update x apiKey=(hidden)`"),
        ("https://h/?access_token=hunter2&x=1", "https://h/?access_token=(hidden)"),
        ("totem token=5000", "totem token=5000"),
        ("set secret.token in a file", "set secret.token in a file"),
        ("--http-tokens required", "--http-tokens required"),
    ],
)
def test_secrets_inside_texts(text: str, told: str) -> None:
    assert redact(text) == told


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ('<nvpair id="a" name="passwd" value="hunt er2"/>', 'name="passwd" value="(hidden)"'),
        ("<nvpair value='hunter2' name='passwd'/>", "value='(hidden)' name='passwd'"),
        ('<user password="hunter2" id="a"/>', 'password="(hidden)" id="a"'),
        ('<x y="u=postgres://me:hunter2@db"/>', "postgres://me:(hidden)@db"),
        ('<a b="c">password=hunter2</a>', "password=(hidden)"),
        ("<password=hunter2>", "password=(hidden)"),
        ('{"api_key": "hunter2 \\" hunter2", "a": 1}', '"api_key": "(hidden)", "a": 1'),
        ('"{\\"password\\": \\"hunter2\\"}"', "(hidden)"),
        ("{'password':'hunter2', 'a': 1}", "'a': 1"),
        ('password = "hunter2"  # file', 'password = "(hidden)"  # file'),
        ("  password: hunter2", "password: (hidden)"),
        ("Authorization: Bearer hunter2", "Authorization: (hidden)"),
        ("pcs host auth --password hunter2 a", "--password (hidden) a"),
        ("-----BEGIN RSA PRIVATE KEY-----\nhunter2\n-----END RSA PRIVATE KEY-----", "(hidden)"),
        ("-----BEGIN PRIVATE KEY-----\nhunter2", "(hidden)"),
        ("the token is mst1_hunter2-a", "the token is (hidden)"),
        ("read the cluster token: 4.0 s", "token: 4.0 s"),
        ("    token: 3000", "token: 3000"),
    ],
)
def test_secrets_in_program_output_are_redacted(text: str, told: str) -> None:
    assert told in redact_output(text)
    assert "hunter2" not in redact_output(text)


@pytest.mark.parametrize(
    "value",
    [
        "--password hunter2", "-v --db-pass  'hunter 2' -x", "--password 1hunter,hunter2",
        "-password\thunter2", "--password 1234567", "user=me,password=hunter2", "password: 1234567",
        "password =hunter2", "user:me,password:hunter2", '{"token": "hunter2"}',
        "postgres://r:hunter2@db?a=b", "postgres://r:a=hunter2@db", "https://hunter2@git/x",
        "https://h/?sig=hunter2&a=1", "https://hooks.example.com/services/T/B/hunter2",
        "curl -u me:hunter2 h", "-H 'Authorization: Bearer hunter2'", "mst1_hunter2",
        f"? {'ab' * 32} eJhunter2+/==",
    ],
)  # fmt: skip
def test_a_secret_inside_a_value_is_hidden_wherever_the_value_is_shown(value: str) -> None:
    pair = tostring(Element("nvpair", name="args", value=value), encoding="unicode")
    views = [redact_value("args", value), str(tree({"a": [value]})), redact_output(pair)]
    views += [command_line(["pcs", f"args={value}"]), command_line(["pcs", value])]
    assert [view for view in views if "hunter" in view or "1234567" in view] == []
    assert fromstring(redact_output(pair)).get("value") == redact_value("args", value)


@pytest.mark.parametrize(
    "value",
    [
        "arn:aws:secretsmanager:eu-west-1:1:secret:musterd/web", "--password-file /etc/p",
        "--token 3000", "https://h/status?x=1", "ssh://git@h/x", "-p 5432",
    ],
)  # fmt: skip
def test_value_without_a_secret_is_unchanged(value: str) -> None:
    assert redact_value("args", value) == value


def test_the_argument_after_an_option_is_its_value() -> None:
    argv = ["run", "--password", "hunter2", "x"]
    assert command_line(argv) == "run --password (hidden) x"
    assert tree({"args": argv}) == {"args": ["run", "--password", "(hidden)", "x"]}


def test_a_command_is_quoted_after_its_secrets_are_out() -> None:
    argv = ("pcs", "resource", "create", "x", "password=it's `a` word", "url=a b", "password=")
    assert command_line(argv) == "pcs resource create x password=(hidden) 'url=a b' password="


def test_tables_keep_their_shape() -> None:
    spec = {
        "secret": {"source": "file", "path": "/etc/muster/token"},
        "resource": [{"id": "db", "options": {"pass": 1234, "port": 5432, "on": True, "pw": ""}}],
    }
    options = {"pass": "(hidden)", "port": 5432, "on": True, "pw": ""}
    assert tree(spec) == {**spec, "resource": [{"id": "db", "options": options}]}


@pytest.mark.parametrize(
    "text",
    [
        "a" * 200_000 + "=",
        "'a=" * 70_000,
        "a://b:" * 40_000,
        "=" * 200_000,
        "b=" * 99_999,
        "<" * 200_000,
        "a: " * 70_000,
        "\\" * 200_000,
        "<a " + "b=" * 99_999 + ">",
        "--ab " * 40_000,
        "--pass '" * 25_000,
        "https://" * 25_000,
        "://hooks." * 25_000,
        'a:"' * 70_000,
        "<" + "a='" * 60_000 + ">",
        "-----BEGIN PRIVATE KEY-----" * 7_000,
    ],
)
def test_a_secret_after_many_near_matches_is_hidden(text: str) -> None:
    """A pattern that backtracks quadratically would take minutes of processor time."""
    began = time.process_time()
    hostile = text * 2 + "\npassword=hunter2\n"
    assert "hunter2" not in redact(hostile)
    assert "hunter2" not in redact_output(hostile)
    assert time.process_time() - began < 60
