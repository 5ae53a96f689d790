"""A machine outside the cluster, whose user has full access to the account."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import source_tree
from muster_lab.client import Lab
from muster_lab.layout import CA_CERTIFICATE

PATIENCE = 120.0  # seconds


class Workstation:
    """Runs muster on the host, in the bastion's network, with the account's keys.

    Args:
        lab: the region's lab.
        home: the user's home directory.
        patience: the timeout of a command, in seconds.
    """

    def __init__(self, lab: Lab, home: Path, patience: float = PATIENCE) -> None:
        self._lab = lab
        self._home = home
        self._patience = patience

    def _start(self, *words: str) -> "subprocess.Popen[str]":
        return self.start("image", *words)

    def start(self, *words: str) -> "subprocess.Popen[str]":
        """Start any verb; the other methods run `muster image`."""
        credentials = self._lab.layout.run / "credentials"
        environment = {
            "PATH": os.environ["PATH"],
            "PYTHONPATH": source_tree.PYTHONPATH,
            "HOME": str(self._home),
            # Only the lab's resolver knows its AWS host names; the host uses another one.
            "AWS_ENDPOINT_URL": "https://10.0.0.2",
            "AWS_CA_BUNDLE": str(CA_CERTIFICATE),
            "AWS_SHARED_CREDENTIALS_FILE": str(credentials),
            "AWS_DEFAULT_REGION": "eu-west-1",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        return subprocess.Popen(
            [
                *("nsenter", f"--net={self._lab.layout.namespace_path('bastion')}"),
                *(sys.executable, "-m", "muster", *words),
            ],
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, *words: str) -> str:
        """Run to completion; return the output."""
        with self._start(*words) as process:
            out, _ = process.communicate(timeout=self._patience)
        assert process.returncode == 0, out
        return out

    def refused(self, *words: str) -> str:
        """Run a command that must be refused; return the reason."""
        with self._start(*words) as process:
            out, _ = process.communicate(timeout=self._patience)
        assert process.returncode == 1, out
        return out

    def killed(self, at: str, *words: str) -> None:
        """Run until a line begins with `at`, then SIGKILL."""
        with self._start(*words) as process:
            assert process.stdout is not None
            heard = []
            for line in process.stdout:
                heard.append(line)
                if line.startswith(at):
                    break
            process.send_signal(signal.SIGKILL)
        assert process.returncode == -signal.SIGKILL, "".join(heard)

    def killed_after(self, call: str, *words: str) -> None:
        """Run until the region has responded to a call of that name, then SIGKILL."""
        before = self._count(call)
        with self._start(*words) as process:
            deadline = time.monotonic() + self._patience
            while self._count(call) == before and process.poll() is None:
                assert time.monotonic() < deadline
                time.sleep(0.05)  # the call log must be polled
            process.send_signal(signal.SIGKILL)

    def _count(self, call: str) -> int:
        return sum((each.action, each.outcome) == (call, "ok") for each in self._lab.calls())
