"""A machine outside the cluster, whose user has full access to the account."""

import os
import subprocess
import sys
from pathlib import Path

import source_tree
from muster_lab.client import Lab
from muster_lab.layout import CA_CERTIFICATE


class Workstation:
    """Runs muster on the host, in the bastion's network, with the account's keys.

    Args:
        lab: the region's lab.
        home: the user's home directory.
    """

    def __init__(self, lab: Lab, home: Path) -> None:
        self._lab = lab
        self._home = home

    def start(self, *words: str) -> "subprocess.Popen[str]":
        """Start a command of muster."""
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
