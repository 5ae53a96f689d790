"""The workstation's commands need nothing that Python lacks on macOS."""

import subprocess
import sys

PROGRAM = """
import importlib, os, pkgutil, re, select, signal, socket, sys, time

for module, pattern in {
    os: "O_(PATH|TMPFILE|DIRECT|NOATIME)|memfd_create|pidfd_open|eventfd|pipe2|fdatasync|getrandom"
    "|waitid|.*xattr|.etres.id|posix_fa.*|sched_.etaffinity|splice|copy_file_range",
    select: "epoll|EPOLL.*",
    signal: "sigtimedwait|sigwaitinfo|pidfd_send_signal|SIGRT.*|SIGPWR",
    socket: "SO_PEERCRED|SOCK_(CLOEXEC|NONBLOCK)|TCP_(KEEPIDLE|USER_TIMEOUT)|AF_(NETLINK|PACKET)",
    time: "CLOCK_BOOTTIME",
}.items():
    for name in filter(re.compile(pattern).fullmatch, dir(module)):
        delattr(module, name)
sys.modules["systemd"] = None

import muster
for each in pkgutil.walk_packages(muster.__path__, "muster."):
    importlib.import_module(each.name)

from muster.cli.main import main
from muster.cli import interrupts
from muster_check import local_build

local_build.ENVIRONMENT = {"PATH": ""}  # macOS has no pcs
assert main(["init", "postgresql", "db", "--alarm-email=none"]) == 0
assert main(["check", "db/muster.toml"]) == 0
assert main(["policy", "db/muster.toml", "--region=eu-west-1", "--account=123456789012"]) == 0
with interrupts.deferred() as signals:
    assert not signals.wait(0.01)
    os.kill(os.getpid(), signal.SIGTERM)
    assert signals.wait(60)
"""


def test_commands_run_without_linuxs_system_calls(tmp_path):
    command = [sys.executable, "-c", PROGRAM]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
