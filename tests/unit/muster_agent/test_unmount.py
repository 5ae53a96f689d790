"""`umount.muster` with the real umount(8): first what it must not end."""

import os
import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from muster_agent import ocf
from muster_agent.data import __main__ as agent
from muster_agent.data.directory import Directory
from muster_common.data_directories import MOUNTS
from muster_common.host import mounts
from muster_common.host.paths import Paths
from muster_helper.migration.unmounting import register_mounts

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts need root")

ROOT = Path(__file__).parents[3]
STORE, DIRECTORY, NEIGHBOUR = f"{MOUNTS}/data", "/mnt/db", "/mnt/db2"
STOP = {"OCF_RESOURCE_TYPE": "Filesystem", "OCF_RESKEY_device": STORE + DIRECTORY}
LAUNCHER = f"""#!{sys.executable} -IS
import sys
sys.path[:0] = {[str(ROOT / "common"), str(ROOT / "daemon")]}
from muster_agent.unmount import __main__ as program
program._GRACE = float(program.ocf.parameter("grace") or 0.2)
program.syslog.syslog = lambda *_: None
sys.exit(program.main())
"""
USER = """\
import ctypes, mmap, os, signal, sys, threading, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
libc, path = ctypes.CDLL(None), sys.argv[1]
def ready():
    print(flush=True)
    time.sleep(600)
{}
ready()
"""
USES = {
    "working directory": "os.chdir(path)",
    "open directory": "os.open(path, os.O_RDONLY)",
    "deleted file": "file = open(path + '/gone', 'w'); os.unlink(file.name)",
    "mapped file": "file = os.open(path + '/rows', os.O_RDONLY)\n"
    "libc.mmap(None, 4, mmap.PROT_READ, mmap.MAP_SHARED, file, 0); os.close(file)",
    "root": "os.chroot(path)",
    "thread's directory": "threading.Thread(\n"
    "target=lambda: (libc.unshare(0x200), os.chdir(path), ready())).start(); time.sleep(600)",
    "exited main thread": "file = open(path + '/rows'); threading.Timer(0.1, ready).start()\n"
    "libc.pthread_exit(None)",
}


def run(*words):
    subprocess.run(words, check=True)


def is_mounted(point):
    return any(each.point == Path(point) for each in mounts.parse(mounts.read()))


def unmount(point, **variables):
    environment = {"PATH": os.environ["PATH"], **variables}
    done = subprocess.run(["umount", point], env=environment, check=False, capture_output=True)
    assert (done.returncode == 0) != is_mounted(point), done.stderr
    return done.returncode == 0


@pytest.fixture(scope="module")
def installed(own_mounts, tmp_path_factory):  # noqa: ARG001
    """The package's two programs, in this module's mount namespace."""
    programs = {
        "/usr/sbin/umount.muster": (ROOT / "packaging/umount.muster").read_text(),
        "/usr/libexec/muster/muster-unmount": LAUNCHER,
    }
    for folder in ("/usr/sbin", "/usr/libexec"):
        upper = tmp_path_factory.mktemp("layer")
        for path, text in programs.items():
            if Path(path).is_relative_to(folder):
                file = upper / Path(path).relative_to(folder)
                file.parent.mkdir(exist_ok=True)
                file.write_text(text)
                file.chmod(0o755)
        run("mount", "--types=overlay", f"--options=lowerdir={upper}:{folder}", "layer", folder)


@pytest.fixture
def store(installed):  # noqa: ARG001
    with ExitStack() as stack:
        for point in ("/run/mount", "/mnt"):
            run("mount", "--mkdir", "--no-mtab", "--types=tmpfs", "scratch", point)
            stack.callback(run, "umount", "--no-mtab", "--lazy", point)
        run("mount", "--make-shared", "/mnt")
        run("mount", "--mkdir", "--types=tmpfs", "store", STORE)
        for each in (DIRECTORY, NEIGHBOUR):
            Path(each).mkdir()
            Path(STORE + each).mkdir(parents=True)
            Path(STORE + each, "rows").write_text("rows")
        yield


def bind():
    for each in (DIRECTORY, NEIGHBOUR):
        run("mount", "--options=bind", STORE + each, each)


@pytest.fixture
def mounted(store):  # noqa: ARG001
    """Mounted without the helper, and then migrated."""
    bind()
    register_mounts(Paths())


@pytest.fixture
def start():
    with ExitStack() as stack:

        def start_user(path, use=USES["working directory"], before=()):
            command = [*before, sys.executable, "-IS", "-c", USER.format(use), path]
            user = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            stack.callback(user.kill)
            assert user.stdout.readline()
            return user

        yield start_user


@pytest.mark.usefixtures("mounted")
def test_users_of_other_files_are_spared(start):
    container = f"os.system('mount -n -t tmpfs own {DIRECTORY}'); os.chdir(path)"
    others = [
        start(NEIGHBOUR),
        start(STORE + DIRECTORY),
        start(DIRECTORY, container, ("unshare", "--mount")),
    ]
    user = start(DIRECTORY)
    assert unmount(DIRECTORY, **STOP)
    assert user.wait(30) == -signal.SIGKILL
    assert [each.poll() for each in others] == [None] * 3


@pytest.mark.usefixtures("mounted")
@pytest.mark.parametrize(
    "variables",
    [
        {},
        STOP | {"OCF_RESOURCE_TYPE": "other"},
        STOP | {"OCF_RESKEY_device": "/dev/sdf"},
        STOP | {"OCF_RESKEY_force_unmount": "false"},
    ],
)
def test_only_a_forced_stop_of_musters_mount_ends_anything(start, variables):
    user = start(DIRECTORY)
    assert not unmount(DIRECTORY, **variables)
    assert user.poll() is None
    assert unmount(NEIGHBOUR, **variables)


@pytest.mark.usefixtures("mounted")
def test_process_that_ends_at_sigterm_finishes_its_work(start):
    use = (
        "file = open(path + '/rows', 'w')\n"
        "signal.signal(15, lambda *_: (time.sleep(2), file.write('flushed'), sys.exit()))"
    )
    user = start(DIRECTORY, use)
    assert unmount(DIRECTORY, **STOP, OCF_RESKEY_grace="60")
    assert user.wait(30) == 0
    assert Path(STORE + DIRECTORY, "rows").read_text() == "flushed"


@pytest.mark.usefixtures("mounted")
def test_process_that_ignores_sigterm_is_killed_however_long_the_stop_may_take(start):
    user = start(DIRECTORY)
    assert unmount(DIRECTORY, **STOP, OCF_RESKEY_CRM_meta_timeout="6000000")
    assert user.wait(30) == -signal.SIGKILL


@pytest.mark.usefixtures("mounted")
def test_mount_that_no_process_holds_is_left_to_the_agent():
    run("mount", "--mkdir", "--types=tmpfs", "inner", f"{DIRECTORY}/inner")
    assert not unmount(DIRECTORY, **STOP, OCF_RESKEY_grace="6000")


@pytest.mark.usefixtures("mounted")
def test_every_kind_of_user_is_killed(start):
    users = {name: start(DIRECTORY, use) for name, use in USES.items()}
    users["sandbox"] = start(DIRECTORY, before=("unshare", "--mount", "--propagation=slave"))
    users["suspended"] = start(DIRECTORY)
    users["suspended"].send_signal(signal.SIGSTOP)
    assert unmount(DIRECTORY, **STOP)
    assert {name for name, each in users.items() if each.wait(30) == -signal.SIGKILL} == {*users}


@pytest.mark.usefixtures("store")
def test_start_of_a_directory_registers_the_helper_for_both_mounts(start, monkeypatch, tmp_path):
    monkeypatch.setattr(ocf, "STATE", str(tmp_path))
    monkeypatch.setattr(Directory, "prepare", lambda _: False)
    monkeypatch.setattr(sys, "argv", ["data", "start"])
    monkeypatch.setenv("OCF_RESKEY_store", STORE)
    monkeypatch.setenv("OCF_RESKEY_directory", DIRECTORY)
    assert agent.main() == ocf.SUCCESS
    assert not is_mounted(DIRECTORY)
    bind()
    start(DIRECTORY)
    start(STORE)
    assert unmount(DIRECTORY, **STOP)
    assert unmount(STORE, OCF_RESOURCE_TYPE="Filesystem", OCF_RESKEY_directory=STORE)
    assert DIRECTORY not in Path("/run/mount/utab").read_text()
