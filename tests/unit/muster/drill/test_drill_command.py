"""The edges of a drill: its claim, signals, client, files and page."""

import json
import signal
import socket
import struct
import sys
import threading
import time
from contextlib import suppress
from html.parser import HTMLParser

import pytest
from tests.unit.muster.conftest import context_in

import disturbed
from muster.cli import interrupts
from muster.cli import main as cli
from muster.cluster import drill_marks
from muster.drill import files, on_node, page, poller
from muster.drill.console import Console
from muster.drill.services import Probe
from muster.errors import ClientError
from muster_api.constants import Exit
from muster_common import process
from muster_common.host.runner import RunResult
from muster_common.pacemaker import live
from muster_common.polling import attempts
from played_drill import Played

NO_LINGER = struct.pack("ii", 1, 0)  # closing then resets the connection


@pytest.fixture
def attrd(monkeypatch, tmp_path):
    """Pacemaker's attributes, by name and node; this is node a."""
    values = {}

    def update(words, **_):
        given = dict(word.removeprefix("--").partition("=")[::2] for word in words)
        own = values.setdefault(given["name"], {})
        if "query" not in given:
            own[given.get("node", "a")] = given.get("update", "")
        lines = (f'name="n" host="{node}" value="{value}"' for node, value in own.copy().items())
        return RunResult(0, "\n".join(lines), "")

    monkeypatch.setattr(drill_marks, "pacemaker", lambda seconds: live.Tools(update, seconds))
    monkeypatch.setattr(drill_marks, "LOCK", tmp_path / "lock")
    return values


@pytest.mark.usefixtures("attrd")
def test_second_drill_on_the_node_is_refused_and_leaves_the_first_its_claim():
    with drill_marks.claimed("a") as claim:
        with pytest.raises(drill_marks.ClaimedError), drill_marks.claimed("a"):
            pytest.fail("two drills")
        assert (claim.is_stopped(), drill_marks.request_stop()) == (False, ["a"])
        assert claim.is_stopped()
    with drill_marks.claimed("a") as following:
        assert not following.is_stopped()
    assert drill_marks.request_stop() == []


def test_claim_of_another_node_counts_until_it_expires(attrd):
    attrd["muster-drill"] = {"b": f"{time.time() + 60:.0f}:ab"}
    with pytest.raises(drill_marks.ClaimedError), drill_marks.claimed("a"):
        pytest.fail("two drills")
    assert list(drill_marks.running()) == ["b"]
    attrd["muster-drill"]["b"] = f"{time.time() - 1:.0f}:ab"
    with drill_marks.claimed("a"):
        assert list(drill_marks.running()) == ["a"]


def test_drill_is_marked_until_it_ends_and_hears_a_stop(attrd, tmp_path, monkeypatch):
    def survey(*_):
        assert float(attrd["muster-under-way-drill"]["a"]) > time.time()
        on_node.stop(Console(context, as_json=False))
        assert console.stop.wait(30)
        raise ClientError("the drill ends here")

    context = context_in(tmp_path)
    console = Console(context, as_json=False)
    monkeypatch.setattr(live.Tools, "status", lambda _: disturbed.status(None))
    monkeypatch.setattr(on_node.names, "node", lambda _: "a")
    monkeypatch.setattr(on_node.live, "survey", survey)
    monkeypatch.setattr(on_node, "_WATCH", 0.01)
    with pytest.raises(ClientError, check=lambda error: error.what == "the drill ends here"):
        on_node.run(context, console, None, 60, "", pytest.fail)
    assert (attrd["muster-under-way-drill"], drill_marks.running()) == ({"a": ""}, {})


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_signal_ends_neither_the_drill_nor_its_programs(number):
    before = signal.signal(number, lambda *_: pytest.fail("delivered"))
    try:
        with interrupts.deferred() as signals:
            signal.pthread_kill(threading.get_ident(), number)
            assert (signals.wait(0), signals.wait(0)) == (True, False)
            code = f"import os; os.kill(os.getpid(), {int(number)})"
            assert process.run([sys.executable, "-IS", "-c", code], timeout=60).returncode == 0
            signal.pthread_kill(threading.get_ident(), number)
        signal.signal(number, signal.SIG_IGN)  # as nohup does, and a script for its jobs
        with interrupts.deferred() as signals:
            signal.pthread_kill(threading.get_ident(), number)
            assert signals.wait(0) == (number != signal.SIGHUP)
    finally:
        signal.signal(number, before)


def test_closed_output_stops_the_drill_and_the_report_is_still_written(tmp_path):
    def broken(*_):
        raise BrokenPipeError

    context = context_in(tmp_path)
    context.say = broken
    console = Console(context, as_json=False)
    console.say("progress")
    assert console.stop.is_set()
    assert console.finish(Played().drill(target=2.0), tmp_path / "r") == Exit.FAILED
    assert json.loads((tmp_path / "r.json").read_text())["verdict"] == "failed"


@pytest.mark.parametrize(("terminal", "answer"), [(False, "y"), (True, ""), (True, "no")])
def test_only_a_yes_on_a_terminal_confirms(tmp_path, monkeypatch, terminal, answer):
    context = context_in(tmp_path)
    monkeypatch.setattr(type(context), "asks", terminal)
    context.ask = lambda _: answer
    with pytest.raises(ClientError):
        Console(context, as_json=False).confirm({})


@pytest.mark.parametrize(
    "words",
    [
        "--steps=reboot",
        "--target=0",
        "--probe=80",
        "--probe=localhost/up",
        "--probe=none",
        "--yes --stop",
    ],
)
def test_bad_option_is_a_usage_error(tmp_path, words):
    with pytest.raises(SystemExit) as ended:
        cli.main(["drill", *words.split()], context_in(tmp_path))
    assert ended.value.code == Exit.USAGE


def test_report_is_dated_and_an_unusable_place_is_refused_beforehand(tmp_path):
    assert files.choose(str(tmp_path), "web", 0) == tmp_path / "muster-drill-web-19700101T000000Z"
    assert files.choose(f"{tmp_path}/v1.2.json", "web", 0) == tmp_path / "v1.2"
    (tmp_path / "old.html").write_text("kept")
    for typed in ("old", "missing/new"):
        with pytest.raises(ClientError):
            files.choose(f"{tmp_path}/{typed}", "web", 0)
    assert [path.read_text() for path in tmp_path.iterdir()] == ["kept"]


def test_client_follows_the_service_from_one_node_to_another():
    def await_sample(error):
        seen = len(client.samples())
        looks = attempts(time.monotonic() + 30, 0.02)
        assert any(bool(one.error) == error for _ in looks for one in client.samples()[seen:])

    def serve(server):
        with suppress(OSError):  # it was shut down
            while True:
                server.accept()[0].close()

    with socket.socket() as first, socket.socket() as second:
        for server in (first, second):
            server.bind(("127.0.0.1", 0))
        urls = tuple(f"tcp://127.0.0.1:{each.getsockname()[1]}" for each in (first, second))
        client = poller.Poller(Probe("tcp", urls), time.time)
        with client.running():
            for server in (first, second):
                await_sample(error=True)
                server.listen()
                (thread := threading.Thread(target=serve, args=(server,), daemon=True)).start()
                await_sample(error=False)
                server.shutdown(socket.SHUT_RDWR)
                thread.join()


@pytest.mark.parametrize(
    ("healthy", "later", "is_outage"),
    [("close", "reset", True), ("close", "hold", True), ("reset", "reset", False)],
)
def test_handshake_of_a_load_balancer_is_no_answer(healthy, later, is_outage):
    behaviour, held = [healthy], []

    def serve(server):
        with suppress(OSError):  # it was shut down
            while True:
                held.append(connection := server.accept()[0])
                connection.recv(1)
                if behaviour[-1] == "reset":
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, NO_LINGER)
                if behaviour[-1] != "hold":
                    connection.close()

    def samples_since(moment):
        for _ in attempts(time.monotonic() + 30, 0.02):
            if len(found := [one for one in client.samples() if one.at > moment]) > 2:
                return found
        pytest.fail("the client sends nothing")

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve, args=(server,), daemon=True).start()
        url = f"tcp://127.0.0.1:{server.getsockname()[1]}"
        client = poller.Poller(Probe("tcp", (url,)), time.monotonic)
        with client.running():
            assert not any(one.error for one in samples_since(0))
            behaviour.append(later)
            assert any(one.error for one in samples_since(time.monotonic())) == is_outage
        server.shutdown(socket.SHUT_RDWR)
    for connection in held:
        connection.close()


class Tags(HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.found = []
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        self.found.append((tag, dict(attrs)))


def test_page_draws_each_outage_loads_nothing_and_escapes_all_text():
    report = Played().drill()
    assert [attrs.get("title") for _, attrs in Tags(page.draw(report)).found
            if attrs.get("class") == "down" and "style" in attrs
            ] == [f"outage of {seconds:.1f} s" for seconds in (1, 3, 10, 1)]  # fmt: skip

    def marked(value, key=""):
        if isinstance(value, dict):
            return {name: marked(each, name) for name, each in value.items()}
        if isinstance(value, list):
            return list(map(marked, value))
        is_text = isinstance(value, str) and key not in {"began", "ended", "at"}
        return '"><script src=x>' if is_text else value

    report["leftovers"] = report["history"] = [
        {"detail": "", "fix": "", "sentence": "", "kind": ""}
    ]
    for document in (marked(report), {}):
        tags = Tags(page.draw(document)).found
        assert not [tag for tag, attrs in tags if tag == "script" or {"src", "href"} & attrs.keys()]
