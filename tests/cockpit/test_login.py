"""Logging in: the login page, limited access, and an administrator's password."""

import subprocess
from pathlib import Path

import pytest
from tests.cockpit.conftest import Open, Start
from tests.cockpit.test_actions import NODE, operation
from tests.unit.muster.conftest import counted

pytestmark = pytest.mark.long

NAME, PASSWORD = "operator-of-the-test", "correct horse"
PAM = """\
auth required pam_unix.so
account required pam_unix.so
session required pam_permit.so
"""


@pytest.fixture
def etc(tmp_path: Path) -> Path:
    """Files in which one more user may log in and use sudo."""
    folder = tmp_path / "etc"
    (folder / "pam.d").mkdir(parents=True)
    hashed = subprocess.run(
        ["openssl", "passwd", "-6", PASSWORD], capture_output=True, text=True, check=True
    ).stdout.strip()
    files = {
        "passwd": Path("/etc/passwd").read_text("utf-8") + f"{NAME}:x:61234:65534::/:/bin/sh\n",
        "shadow": f"root:*:19000:0:99999:7:::\n{NAME}:{hashed}:19000:0:99999:7:::\n",
        "sudoers": f"root ALL=(ALL) ALL\n{NAME} ALL=(ALL) ALL\n",
        "pam.d/cockpit": PAM,
        "pam.d/sudo": PAM,
    }
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
        (folder / name).chmod(0o440 if name in {"shadow", "sudoers"} else 0o644)
    return folder


def test_administrator_logs_in_and_fences_a_node(etc: Path, start: Start, visit: Open) -> None:
    host = start(etc=etc)
    host.musterd.raw[f"/v1/fence-test/{NODE}"] = counted(
        operation("done", "fencing works"), "202 Accepted"
    )
    seen = visit(f"{host.url}/muster")
    seen.log_in(NAME, PASSWORD)
    seen.shows("You are not allowed to view the cluster")
    seen.capture("not-allowed", whole=False)
    seen.become_administrator(PASSWORD)
    seen.shows("The cluster is healthy")
    seen.choose("Test fencing", NODE)
    seen.confirm("Test fencing")
    seen.shows("fencing works")
