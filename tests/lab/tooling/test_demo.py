"""`make demo`, run as a script would run it, with the release of Debian that SUITE= selects."""

import json
import re
import subprocess
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path
from urllib.request import Request, urlopen

import pytest

from muster_demo.cluster import PRIVATE
from muster_lab.client import Lab
from observe import lab_name, until

BROWSER = re.compile(
    r"in a browser: (http://localhost:\d+)/muster  \(user (\w+), password (\w+)\)$", re.M
)
DEMO = Path(__file__).parents[1] / "demo"

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]


@pytest.fixture
def lab() -> Iterator[Lab]:
    made = Lab(lab_name("demo"))
    yield made
    made.down()


def test_the_demo_founds_kills_and_recovers(lab: Lab) -> None:
    ran = subprocess.run(
        [DEMO, "--name", lab.layout.name],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert ran.returncode == 0, ran.stdout + ran.stderr
    killed = re.search(r"Kill (\S+), which holds", ran.stdout)
    assert killed is not None
    victim = killed[1]
    for line in (
        r"^healthy: demo is formed and quorate",
        r"^  formed \d+\.\d s after musterd started",
        r"^Problems\s+none$",
        rf"EC2: {victim} is stopping$",
        rf"fencing history: reboot of {victim} by (?!{victim})\S+: success$",
        rf"http://10\.0\.0\.100/ answers again: (?!{victim})\S+$",
        rf"http://203\.0\.113\.\d+/ answers again: (?!{victim})\S+$",
        rf"{victim} is back; all 3 nodes are healthy$",
    ):
        assert re.search(line, ran.stdout, re.MULTILINE), f"{line}\n{ran.stdout}"
    assert "\x1b" not in ran.stdout
    assert "Server: nginx" in lab.outside("curl", "--silent", "--head", PRIVATE).stdout
    until(lab, "1", lambda now: any(each["health"] == "http" for each in now["resources"]))
    # What it leaves behind is a lab that goes on running, and that a browser can look at.
    url, user, password = BROWSER.findall(ran.stdout)[-1]
    account = b64encode(f"{user}:{password}".encode()).decode()
    login = Request(f"{url}/cockpit/login", headers={"Authorization": f"Basic {account}"})
    with urlopen(login) as answer:
        assert "csrf-token" in json.load(answer)
    assert [each.machine for each in lab.nodes()] == ["up", "up", "up"]
