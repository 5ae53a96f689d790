"""Real Cockpit in front of a scripted musterd, and a headless Chromium that loads the page.

Cockpit runs in its own mount namespace, where /run/muster is the test's directory, so the host's
own Cockpit and musterd are not affected.
"""

import os
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path

import pytest
from playwright.sync_api import (
    Browser,
    ConsoleMessage,
    Dialog,
    FrameLocator,
    Page,
    sync_playwright,
)
from tests.unit.muster.conftest import Musterd, formed

from muster_packages import checkout, cockpit

ROOT = Path(__file__).resolve().parents[2]
NOBODY = 65534  # a user who is in no group
PATIENCE = 60.0  # seconds; Cockpit logs in within one, beside booting nodes it took over 15
# Files of $ETC stand in for those of /etc: a user who logs in, and may use sudo.
START = """
mount -t tmpfs -o mode=755 none /run
mount --bind "$PAGE/usr/share" /usr/local/share
mount --bind "$COMMANDS" /usr/local/sbin
if [ "$ETC" ]; then
    (cd "$ETC" && find . -type f) | while read -r each; do
        mount --bind "$ETC/$each" "/etc/$each"
    done
fi
attach() {
    case $1 in
        /proc/*) ln -s "$1" "$2" ;;  # a node of the lab: a mount would resolve it to this machine
        *) mkdir "$2"; mount --bind "$1" "$2" ;;
    esac
}
attach "$SOCKETS" /run/muster
attach "$LAST" /run/musterd
exec setpriv --reuid="$AS" --regid="$AS" --clear-groups \
    /usr/lib/cockpit/cockpit-ws --no-tls --address=127.0.0.1 --port="$PORT" $SESSION
"""


@dataclass
class Cockpit:
    """A running Cockpit that shows the musterd of a folder.

    Attributes:
        url: where it listens.
        commands: a folder that is first on the PATH of its session.
    """

    url: str
    commands: Path
    process: subprocess.Popen[bytes]

    @property
    def page(self) -> str:
        """Address of the page alone, without Cockpit's menus."""
        return f"{self.url}/cockpit/@localhost/muster/index.html"

    def command(self, name: str, script: str) -> None:
        """Put a command on the PATH."""
        path = self.commands / name
        path.write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        path.chmod(0o755)


@dataclass
class Host(Cockpit):
    """A Cockpit in front of a scripted musterd; `last` is the folder with its last status."""

    musterd: Musterd
    last: Path


@contextmanager
def cockpit_for(
    page: Path, sockets: Path, last: Path, commands: Path, uid: int = 0, etc: Path | None = None
) -> Iterator[Cockpit]:
    """Run Cockpit for a user.

    Args:
        page: the tree with the page.
        sockets: what is /run/muster for it.
        last: what is /run/musterd for it.
        commands: see `Cockpit`.
        uid: of the user, who is in no group.
        etc: with it, somebody must log in; files that stand in for those of /etc.
    """
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    environment = {
        "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "HOME": "/",
        "COMMANDS": str(commands),
        "ETC": str(etc or ""),
        "SESSION": "" if etc else "--local-session=/usr/bin/cockpit-bridge",
        "PAGE": str(page),
        "SOCKETS": str(sockets),
        "LAST": str(last),
        "AS": str(uid),
        "PORT": str(port),
    }
    process = subprocess.Popen(
        ["unshare", "--mount", "--propagation=private", "sh", "-ec", START],
        env=environment,
        start_new_session=True,
        stderr=subprocess.PIPE,
    )
    try:
        _await_port(process, port)
        yield Cockpit(f"http://127.0.0.1:{port}", commands, process)
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
        process.communicate()


@pytest.fixture(scope="session")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The tree that the packages install."""
    target = tmp_path_factory.mktemp("installed")
    target.chmod(0o755)
    cockpit.stage(checkout.load(ROOT), target / "tree")
    return target / "tree"


Start = Callable[..., Host]


@pytest.fixture
def start(installed: Path, tmp_path: Path) -> Iterator[Start]:
    """Start Cockpit for root, or as another user who may use the status socket or not."""
    with ExitStack() as running:

        def begin(uid: int = 0, *, member: bool = False, etc: Path | None = None) -> Host:
            sockets, last, commands = (tmp_path / name for name in ("run", "last", "commands"))
            for folder in (sockets, last, commands):
                folder.mkdir()
            last.chmod(0o750)
            musterd = Musterd(sockets)
            musterd.status = asdict(formed())
            musterd.start()
            running.callback(musterd.stop)
            for path, mode in zip(
                musterd.sockets, (0o666 if member else 0o600, 0o600), strict=True
            ):
                Path(path).chmod(mode)
            found = running.enter_context(cockpit_for(installed, sockets, last, commands, uid, etc))
            host = Host(found.url, commands, found.process, musterd, last)
            host.command("muster", f'exec "{ROOT}/.venv/bin/muster" "$@"')
            return host

        yield begin


def _await_port(process: subprocess.Popen[bytes], port: int) -> None:
    """Return once Cockpit listens; it says nothing when it does."""
    while process.poll() is None:
        with socket.socket() as probe:
            probe.settimeout(5)
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        with suppress(subprocess.TimeoutExpired):  # it has a moment, unless it ends
            process.wait(0.05)
    said = process.communicate()[1].decode()
    raise AssertionError(f"Cockpit did not start: {said}")


@pytest.fixture
def host(start: Start) -> Host:
    return start()


@pytest.fixture(scope="module")
def chromium() -> Iterator[Browser]:
    """A browser; no longer than a file, because its event loop would disturb asynchronous tests."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path="/usr/bin/chromium", args=["--no-sandbox", "--disable-gpu"]
        )
        yield browser
        browser.close()


@dataclass
class Visit:
    """A visit to the page: what it asked for, and what the browser complained about.

    Attributes:
        page: what the browser shows, Cockpit's menus included if somebody logged in.
        view: muster's page in it.
    """

    page: Page
    captures: Path
    view: Page | FrameLocator
    requests: list[str] = field(default_factory=list)
    complaints: list[str] = field(default_factory=list)

    def said(self, message: ConsoleMessage) -> None:
        """Keep what the browser says about faults; those of Cockpit's own pages are not ours."""
        own = self.view is self.page or "/muster/" in message.location["url"]
        if own and message.type in {"error", "warning"}:
            self.complaints.append(message.text)

    def alerted(self, dialog: Dialog) -> None:
        """Keep what a script of somebody else says."""
        self.complaints.append(dialog.message)
        dialog.dismiss()

    def shows(self, *words: str, seconds: float = PATIENCE) -> None:
        """Return once the page shows each text; each may take so long."""
        for each in words:
            self.view.get_by_text(each).first.wait_for(timeout=seconds * 1000)

    def log_in(self, name: str, password: str) -> None:
        """Log in to Cockpit, whose address must be that of muster's page."""
        self.page.get_by_label("User name").fill(name)
        self.page.get_by_label("Password", exact=True).fill(password)
        self.page.get_by_role("button", name="Log in").click()
        self.view = self.page.frame_locator("iframe[name$='/muster']")
        self.complaints.clear()  # the login page begins with a request that is refused

    def become_administrator(self, password: str) -> None:
        """Get root's rights, as a user who may use sudo."""
        limited = self.page.get_by_role("button", name="Limited access")
        limited.click()
        self.page.get_by_label("Password").fill(password)
        self.page.get_by_role("button", name="Authenticate").click()
        limited.wait_for(state="detached")

    def choose(self, action: str, about: str) -> None:
        """Open the dialog of an action for a node, a resource or the cluster."""
        self.view.get_by_role("button", name=f"Actions for {about}").click()
        self.view.get_by_role("menuitem", name=action, exact=True).click()

    def confirm(self, action: str) -> None:
        """Press the button that begins it."""
        self.view.get_by_role("dialog").get_by_role("button", name=action, exact=True).click()

    def finish(self, seconds: float = PATIENCE, picture: str = "") -> None:
        """Return once the action has succeeded, with its dialog closed; keep a picture before."""
        dialog = self.view.get_by_role("dialog")
        dialog.locator(".pf-m-success").wait_for(timeout=seconds * 1000)
        if picture:
            self.capture(picture, whole=False)
        dialog.get_by_role("button", name="Close").last.click()
        dialog.wait_for(state="detached")

    def press(self, action: str, about: str, picture: str, seconds: float = PATIENCE) -> str:
        """Have an action done, and return what its dialog said; keep pictures before and after."""
        self.choose(action, about)
        self.look(f"{picture}-asks")
        self.confirm(action)
        dialog = self.view.get_by_role("dialog")
        dialog.locator(".pf-m-success, .pf-m-danger.pf-v6-c-alert").wait_for(timeout=seconds * 1000)
        said = dialog.inner_text()
        self.look(f"{picture}-ended")
        dialog.get_by_role("button", name="Close").last.click()
        dialog.wait_for(state="detached")
        return said

    def look(self, name: str) -> None:
        """Keep pictures of what is on a large screen, and on a phone in dark mode."""
        large = self.page.viewport_size
        assert large
        self.capture(f"{name}-1280", whole=False)
        self.page.set_viewport_size({"width": 400, "height": 900})
        self.page.emulate_media(color_scheme="dark")
        self.capture(f"{name}-400", whole=False)
        self.page.emulate_media(color_scheme="light")
        self.page.set_viewport_size(large)

    def capture(self, name: str, *, whole: bool = True) -> None:
        """Keep a picture of the page for people, or of what is on the screen."""
        self.page.screenshot(path=str(self.captures / f"{name}.png"), full_page=whole)


Open = Callable[..., Visit]


@pytest.fixture
def visit(chromium: Browser) -> Iterator[Open]:
    """Open an address: `visit(host.page, width=400, dark=True, locale="zh-CN")`.

    Its clock stands still, at the time of the scripted musterd's answers.
    """
    contexts = []
    captures = ROOT / "build" / "cockpit-captures"
    captures.mkdir(parents=True, exist_ok=True)

    def begin(
        address: str,
        *,
        width: int = 1280,
        dark: bool = False,
        locale: str = "en-US",
        at: str = "2026-01-01T00:05:00Z",
    ) -> Visit:
        context = chromium.new_context(
            viewport={"width": width, "height": 900},
            color_scheme="dark" if dark else "light",
            locale=locale,
        )
        contexts.append(context)
        page = context.new_page()
        if at:  # a page whose speed is measured has the real clock
            page.clock.set_fixed_time(at)
        seen = Visit(page, captures, page)
        page.on("request", lambda request: seen.requests.append(request.url))
        page.on("websocket", lambda opened: seen.requests.append(opened.url))
        page.on("pageerror", lambda error: seen.complaints.append(str(error)))
        page.on("console", seen.said)
        page.on("dialog", seen.alerted)
        page.goto(address)
        return seen

    yield begin
    for context in contexts:
        context.close()


def axe(frame: Page) -> list[str]:
    """Return the serious faults that axe finds, as "rule: element"."""
    source = ROOT / "client" / "cockpit-muster" / "node_modules" / "axe-core" / "axe.min.js"
    frame.evaluate(source.read_text("utf-8"))
    found = frame.evaluate("axe.run()")
    return [
        f"{each['id']}: {' '.join(node['html'].split())[:200]}"
        for each in found["violations"]
        if each["impact"] in {"serious", "critical"}
        for node in each["nodes"]
    ]
