"""While an upgrade replaces the modules, each call of an agent imports from one release."""

import subprocess
import sys
from pathlib import Path

import pytest

from muster_packages import tree

SCRIPT = Path(__file__).resolve().parents[2] / "packaging/deb/preinst"
MAIN = """
import sys
def main():
    print("started", flush=True)
    sys.stdin.read()
    import late
    print(late.RELEASE)
"""


class Host:
    """An installed agent below a scratch root."""

    def __init__(self, root):
        self.root = root
        self.app = self.at(tree.APPLICATION)
        self.agent = self.at(f"{tree.STARTED}/muster-postgresql")
        for folder in (self.app, self.agent.parent):
            folder.mkdir(parents=True)
        (self.app / "agent.py").write_text(MAIN)
        self.install_modules("old")
        self.install_program()

    def at(self, path):
        return self.root / path.lstrip("/")

    def install_modules(self, release):
        (self.app / "late.py").write_text(f"RELEASE = {release!r}")

    def install_program(self):
        self.agent.write_text(
            tree.LAUNCHER.format(
                python=sys.executable, options="-ISB", module="agent", path=[str(self.app)]
            )
        )
        self.agent.chmod(0o755)

    def script(self, argument="upgrade", sleep="exit 1"):
        text = SCRIPT.read_text().replace(" /usr/", f" {self.root}/usr/")
        text = text.replace("=/usr/", f"={self.root}/usr/").replace("/run/systemd/system", "/")
        return ["sh", "-c", text.replace("sleep 1", sleep), "preinst", argument]

    def prepare(self, argument="upgrade"):
        subprocess.run(self.script(argument), check=True)

    def start(self):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        call = subprocess.Popen([self.agent], **pipes)
        assert call.stdout.readline() == "started\n"
        return call

    def release(self):
        return self.start().communicate()[0].strip()

    def copies(self):
        return list(self.at("/usr/lib").glob("muster-previous.*"))


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


@pytest.mark.parametrize("argument", ["upgrade", "2"])
def test_a_call_keeps_its_release_while_modules_and_program_are_replaced(host, argument):
    host.prepare(argument)
    call = host.start()
    host.install_modules("new")
    assert host.release() == "old"
    host.install_program()
    assert (call.communicate()[0], host.release()) == ("old\n", "new")


@pytest.mark.parametrize("argument", ["install", "abort-upgrade", "1"])
def test_only_an_upgrade_makes_a_copy(host, argument):
    host.prepare(argument)
    assert host.copies() == []


def test_the_upgrade_waits_for_a_call_that_has_already_started(host):
    call = host.start()
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    script = subprocess.Popen(host.script(sleep="echo waiting; read -r _"), **pipes)
    assert script.stdout.readline() == "waiting\n"
    call.communicate()
    assert (script.communicate("\n")[0], script.returncode) == ("", 0)


def test_a_call_that_never_ends_does_not_prevent_the_upgrade(host):
    call = host.start()
    done = subprocess.run(host.script(sleep=":"), check=True, capture_output=True, text=True)
    call.communicate()
    assert "an agent is still running" in done.stderr


def test_the_copy_of_an_interrupted_upgrade_is_kept_until_no_program_uses_it(host):
    host.prepare()
    host.install_modules("half replaced")
    host.prepare()
    assert host.release() == "old"
    host.install_modules("new")
    host.install_program()
    host.prepare()
    assert (host.release(), len(host.copies())) == ("new", 1)


def test_the_old_byte_code_is_removed(host):
    compiled = host.app / "__pycache__/late.cpython-312.pyc"
    compiled.parent.mkdir()
    compiled.touch()
    host.prepare("2")
    assert not compiled.exists()


def test_every_agent_is_covered_and_is_replaced_after_the_modules():
    agents = {
        path: folders
        for path, (module, folders) in tree.LAUNCHERS.items()
        if module.startswith("muster_agent.")
    }
    [patterns] = [line for line in SCRIPT.read_text().splitlines() if line.startswith("set -- ")]
    for path, folders in agents.items():
        assert folders == [tree.APPLICATION]
        assert any(map(Path(path).match, patterns.split()[2:])), path
        assert path > tree.APPLICATION
