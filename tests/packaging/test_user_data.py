"""muster-user-data, run as the unit runs it, against a metadata service on loopback."""

import gzip
import os
import socket
import subprocess
import sys
import time
import tomllib
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from email.mime.multipart import MIMEMultipart
from email.mime.text import MIMEText
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread

import pytest

import source_tree
from muster_common.errors import NoClusterError, SettingsError
from muster_common.messages import user_data as messages
from muster_common.messages.message import Message
from muster_common.messages.user_data import USER_DATA_AWAITED
from muster_spec.spec.loader import load as load_settings
from muster_spec.spec.schema import Tags
from muster_user_data import __main__ as program
from muster_user_data import mapping, metadata
from muster_user_data.refusals import ContentError, Refusal, SilentError

ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / "daemon"
CONFIG = """#cloud-config
runcmd: [true]
muster:
  cluster: {name: web, size: 3}
  address:
    - private_ip: 10.0.0.68
      elastic_ip: 35.169.153.122
"""
SPEC = {
    "cluster": {"name": "web", "size": 3},
    "address": [{"private_ip": "10.0.0.68", "elastic_ip": "35.169.153.122"}],
}


@dataclass
class Imds:
    """A metadata service that insists on IMDSv2."""

    user_data: bytes | None = None
    failures: list[int] = field(default_factory=list)  # statuses to answer first
    asked: list[str] = field(default_factory=list)
    address: str = ""
    silent: bool = False  # takes the question and says nothing
    heard: Event = field(default_factory=Event)

    def answer(self, method: str, path: str, token: str | None) -> tuple[int, bytes]:
        self.asked.append(f"{method} {path}")
        self.heard.set()
        if self.silent:
            time.sleep(1.0)
        if self.failures:
            return self.failures.pop(0), b""
        if (method, path) == ("PUT", "/latest/api/token"):
            return 200, b"the-token"
        if token != "the-token":
            return 401, b""
        if path == "/latest/user-data" and self.user_data is not None:
            return 200, self.user_data
        return 404, b"<not found>"


@pytest.fixture
def imds() -> Iterator[Imds]:
    service = Imds()

    class Handler(BaseHTTPRequestHandler):
        def serve(self) -> None:
            status, body = service.answer(
                self.command, self.path, self.headers.get("X-aws-ec2-metadata-token")
            )
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            with suppress(BrokenPipeError, ConnectionResetError):  # a reader that was killed
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_PUT = serve  # noqa: N815 (names of http.server)

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        service.address = f"127.0.0.1:{server.server_port}"
        thread = Thread(target=server.serve_forever)
        thread.start()
        yield service
        server.shutdown()
        thread.join()


def command(imds: Imds, output: Path) -> list[str]:
    return [
        *(sys.executable, "-m", "muster_user_data"),
        *("--endpoint", imds.address, "--output", str(output)),
        *("--spec-file", str(output.with_name("muster.toml"))),
    ]


def run(imds: Imds, output: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command(imds, output),
        env={**os.environ, "PYTHONPATH": source_tree.PYTHONPATH},
        capture_output=True,
        text=True,
        check=False,
        cwd=SOURCE,
    )


def refusal(output: Path) -> SettingsError:
    """Return what musterd says of the file, on an instance whose tags name a cluster."""
    with pytest.raises(SettingsError) as raised:
        load_settings(Tags(cluster="web", size=3), output, output.with_name("absent"))
    return raised.value


def plain(text: str) -> bytes:
    return text.encode()


def mime(text: str) -> bytes:
    archive = MIMEMultipart()
    archive.attach(MIMEText("#!/bin/sh\necho muster: no\n", "x-shellscript"))
    archive.attach(MIMEText(text, "cloud-config"))
    return archive.as_bytes()


def test_the_mapping_becomes_toml(imds: Imds, tmp_path: Path) -> None:
    imds.user_data = plain(CONFIG)
    output = tmp_path / "user-data.toml"
    told = run(imds, output)
    assert (told.returncode, told.stderr) == (0, "")
    assert tomllib.loads(output.read_text(encoding="utf-8")) == SPEC
    assert output.stat().st_mode & 0o777 == 0o640
    assert imds.asked == ["PUT /latest/api/token", "GET /latest/user-data"]


@pytest.mark.parametrize(
    "user_data",
    [
        *(None, b"", b"#!/bin/sh\nmuster: no\n", b"#cloud-config\nruncmd: []\n", b"\x00\xff\x1f"),
        mime("#cloud-config\nruncmd: [muster]\n"),
    ],
)
def test_old_file_is_removed_without_a_mapping(
    imds: Imds, tmp_path: Path, user_data: bytes | None
) -> None:
    imds.user_data = user_data
    output = tmp_path / "user-data.toml"
    output.write_text("old", encoding="utf-8")
    told = run(imds, output)
    assert (told.returncode, told.stderr) == (0, "")
    assert not output.exists()


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("muster: yes", "not a mapping at line 2"),
        ("muster: {cluster: [", "invalid YAML at line"),
        ("muster: {cluster: {name: }}", "without a value: `muster.cluster.name` at line 2"),
        ("muster: {cluster: {name: ~}}", "without a value: `muster.cluster.name`"),
        ("muster: {cluster: {name: a, name: b}}", "duplicate key: `muster.cluster.name`"),
        ("muster: {cluster: {name: !Ref Name}}", "a YAML tag: `muster.cluster.name`"),
        ("muster: {cluster: {[a, b]: x}}", "a key is not a string at line 2"),
        ("muster: {cluster: {<<: x}}", "invalid YAML at line 2"),
        ("muster: &all {cluster: *all}", "nested more than 16"),
        ("muster: &all {<<: *all}", "nested more than 16"),
        ("muster: " + "[" * 5_000, "nested more than 16"),
        (
            "a: &a [x, x, x, x, x, x, x, x]\nb: &b [*a, *a, *a, *a, *a, *a, *a, *a, *a]\n"
            "c: &c [*b, *b, *b, *b, *b, *b, *b, *b]\nd: &d [*c, *c, *c, *c, *c, *c]\n"
            "e: &e [*d, *d, *d, *d, *d, *d]\nmuster: {a: [*e, *e, *e]}",
            "more than 50,000",
        ),
    ],
)
def test_unusable_user_data_is_reported_and_keeps_the_old_file(
    imds: Imds, tmp_path: Path, text: str, sentence: str
) -> None:
    imds.user_data = f"#cloud-config\n{text}\n".encode()
    output = tmp_path / "user-data.toml"
    output.write_text("old", encoding="utf-8")
    told = run(imds, output)
    assert told.returncode == 1
    assert sentence in told.stderr
    assert output.read_text(encoding="utf-8") == "old"
    output.unlink()
    run(imds, output)
    refused = refusal(output)
    assert sentence in refused.sentence
    assert "modify-instance-attribute" in refused.fix
    assert output.stat().st_mode & 0o777 == 0o640


TOKEN = f"mst1_{'canary' * 7}A_abcdef"


@pytest.mark.parametrize(
    "secret",
    [
        "{token: TOKEN, a: [",
        "{token: !!python/name:TOKEN 1}",
        "{TOKEN: }",
        "{TOKEN: 1, TOKEN: 2}",
        "{token:TOKEN}",
        "TOKEN: x: y",
    ],
)
def test_no_error_repeats_the_user_data(imds: Imds, tmp_path: Path, secret: str) -> None:
    imds.user_data = f"#cloud-config\nmuster:\n  secret: {secret}\n".replace(
        "TOKEN", TOKEN
    ).encode()
    output = tmp_path / "user-data.toml"
    told = run(imds, output)
    assert told.returncode == 1
    assert "canary" not in told.stderr + told.stdout + output.read_text(encoding="utf-8")


def test_a_fault_of_the_reader_holds_the_node_back_without_quoting_user_data(
    imds: Imds, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def fail(user_data: bytes) -> None:
        raise LookupError(user_data)

    imds.user_data = b"canary"
    monkeypatch.setattr(mapping, "reading", fail)
    output = tmp_path / "user-data.toml"
    assert program.main(["--endpoint", imds.address, "--output", str(output)]) == 1
    said = capsys.readouterr().err
    assert "in fail" in said, "the place is in the journal"
    refused = refusal(output)
    assert "journalctl -u muster-user-data" in refused.fix
    assert "canary" not in said + refused.sentence
    assert "Error" not in refused.sentence


@pytest.mark.parametrize(
    "content", [gzip.compress(CONFIG.encode())[:-20], b"\x1f\x8b\x08\x00" + b"\xff" * 30]
)
def test_torn_archives_are_no_empty_answer(imds: Imds, tmp_path: Path, content: bytes) -> None:
    imds.user_data = content
    output = tmp_path / "user-data.toml"
    assert run(imds, output).returncode == 1
    assert "gzip" in refusal(output).sentence


def test_missing_library_is_reported_with_its_package(
    imds: Imds, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    imds.user_data = plain(CONFIG)
    monkeypatch.setitem(sys.modules, "yaml", None)
    output = tmp_path / "user-data.toml"
    assert program.main(["--endpoint", imds.address, "--output", str(output)]) == 1
    assert "python3.12-pyyaml" in capsys.readouterr().err
    refused = refusal(output)
    assert not isinstance(refused, NoClusterError), "a person is needed"
    assert "python3-yaml" in refused.fix
    assert "systemctl restart muster-user-data" in refused.fix


def test_a_reader_that_is_killed_leaves_no_empty_answer(imds: Imds, tmp_path: Path) -> None:
    """By the memory's limit, or by systemd's patience: there is no later moment to say so."""
    imds.user_data, imds.silent = plain(CONFIG), True
    output = tmp_path / "user-data.toml"
    with subprocess.Popen(command(imds, output), stdout=subprocess.DEVNULL, cwd=SOURCE) as reader:
        imds.heard.wait(timeout=30)
        reader.kill()
    assert isinstance(refusal(output), NoClusterError)


@pytest.mark.parametrize(
    "user_data",
    [
        "#cloud-config\npackages: [nginx]\nruncmd:\n  - [muster, join, --address, 10.0.0.68]\n",
        "#cloud-config\nruncmd:\n  - - muster\n    - join\n    - --size\n    - '2'\n",
        "#!/bin/sh\n/usr/bin/muster join \\\n    --cluster web\n",
        "#!/bin/sh\naws s3 cp s3://company/web.toml /etc/muster/muster.toml\n",
        "#!/bin/sh\ncd /etc/muster\ncat > muster.toml < /srv/web\n",
        "#!/usr/bin/env python3\nopen(Path('/etc/muster') / 'muster.toml', 'w')\n",
    ],
)
def test_a_spec_that_cloud_init_is_still_to_write_is_waited_for(
    imds: Imds, tmp_path: Path, user_data: str
) -> None:
    """The tags alone would found another cluster before the command runs."""
    imds.user_data = user_data.encode()
    output, spec_file = tmp_path / "user-data.toml", tmp_path / "muster.toml"
    assert run(imds, output).returncode == 0
    tags = Tags(cluster="web", size=3)
    with pytest.raises(
        NoClusterError, check=lambda error: error.code == USER_DATA_AWAITED.code
    ) as waits:
        load_settings(tags, output, spec_file)
    assert "cloud-init-output.log" in waits.value.fix
    spec_file.write_text("[cluster]\nsize = 2\n", encoding="utf-8")
    assert load_settings(tags, output, spec_file).spec.cluster.size == 2
    assert run(imds, output).returncode == 0
    assert not output.exists(), "the file is there from the start, and may go again"


@pytest.mark.parametrize(
    "command", ["muster join --wait", "muster wait", "true\n# see /etc/muster/muster.toml"]
)
def test_a_command_that_writes_no_spec_is_not_waited_for(
    imds: Imds, tmp_path: Path, command: str
) -> None:
    imds.user_data = f"#!/bin/sh\n{command}\n".encode()
    output = tmp_path / "user-data.toml"
    assert run(imds, output).returncode == 0
    assert not output.exists()


def test_correction_takes_effect_at_the_next_run(imds: Imds, tmp_path: Path) -> None:
    imds.user_data = b"#cloud-config\nmuster: 1\n"
    output = tmp_path / "user-data.toml"
    assert run(imds, output).returncode == 1
    imds.user_data = plain(CONFIG)
    assert run(imds, output).returncode == 0
    assert tomllib.loads(output.read_text(encoding="utf-8")) == SPEC
    output.unlink()
    imds.user_data = b"#cloud-config\nmuster: 1\n"
    assert run(imds, output).returncode == 1
    imds.user_data = None
    assert run(imds, output).returncode == 0
    assert not output.exists()


def test_unresponsive_imds_blocks_the_node_and_is_retried(
    imds: Imds, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The boot goes on meanwhile: systemd hears of it after the first patience."""
    imds.user_data, imds.failures = plain(CONFIG), [500] * 1000
    output = tmp_path / "user-data.toml"
    waits: list[SettingsError] = []
    monkeypatch.setattr(program, "DEADLINE", 1.2)
    monkeypatch.setattr(program, "PAUSE", 0.2)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(str(tmp_path / "notify"))
        systemd.settimeout(30)
        monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
        ended: list[int] = []
        reader = Thread(
            target=lambda: ended.append(
                program.main(["--endpoint", imds.address, "--output", str(output)])
            )
        )
        reader.start()
        assert systemd.recv(100) == b"READY=1"
        for _ in range(10):
            waits.append(refusal(output))
            time.sleep(0.05)
        del imds.failures[1:]
        reader.join(timeout=30)
    assert ended == [0]
    assert tomllib.loads(output.read_text(encoding="utf-8")) == SPEC
    assert isinstance(waits[0], NoClusterError), "nobody has to do anything"
    assert {"with 500" in each.sentence for each in waits} == {True}, "the reason stands"
    assert "metadata service" in waits[0].fix


def test_unresponsive_imds_keeps_the_previous_file(
    imds: Imds, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    imds.failures = [500] * 100
    output = tmp_path / "user-data.toml"
    output.write_text("old", encoding="utf-8")
    monkeypatch.setattr(program, "DEADLINE", 1.2)
    assert program.main(["--endpoint", imds.address, "--output", str(output)]) == 1
    assert output.read_text(encoding="utf-8") == "old"


def test_transient_failure_is_retried(imds: Imds, tmp_path: Path) -> None:
    imds.user_data = plain(CONFIG)
    imds.failures = [503, 200]  # the second: an empty token, which the service then refuses
    told = run(imds, tmp_path / "user-data.toml")
    assert (told.returncode, told.stderr) == (0, "")
    assert imds.asked.count("PUT /latest/api/token") == 3


def test_silence_ends(imds: Imds) -> None:
    imds.failures = [500] * 100
    with pytest.raises(SilentError) as silent:
        metadata.read(imds.address, deadline=1.5)
    assert silent.value.code is Refusal.SILENT
    assert 1 <= len(imds.asked) <= 4


def test_a_bomb_is_refused() -> None:
    with pytest.raises(ContentError) as refused:
        mapping.read(gzip.compress(b"#cloud-config\n" + b" " * 2_000_000))
    assert refused.value.code is Refusal.LARGE


def known() -> dict[str, Message]:
    """Return what the catalogue has for this program, by code."""
    return {code: m for code, m in Message.catalogue.items() if code.startswith("user-data-")}


def test_the_catalogue_has_every_refusal() -> None:
    assert {each.value for each in Refusal} | {messages.USER_DATA_AWAITED.code} == known().keys()


def test_user_data_that_can_be_used_is_read_without_the_catalogue() -> None:
    """Nothing of the daemon is loaded, so the boot waits no longer than it must."""
    loaded = "import sys, muster_user_data.__main__; print(*sys.modules)"
    done = subprocess.run(
        [sys.executable, "-c", loaded], capture_output=True, text=True, check=True, cwd=SOURCE
    )
    assert not [name for name in done.stdout.split() if name.startswith(("muster_common.m", "pyd"))]
