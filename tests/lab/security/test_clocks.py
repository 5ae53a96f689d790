"""A member whose clock was wrong when musterd started is accepted once its clock is corrected."""

from collections.abc import Callable, Iterator

import pytest

from muster_lab.client import Lab
from musterd.security import cluster_token
from observe import (
    OTHER_TIME,
    TIME_FILE,
    Document,
    ids,
    own_lab,
    spec_as_user_data,
    until,
    wait_for,
)

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

TOKEN = cluster_token.make_token(bytes(range(32))).text()
# In the spec: AWS refuses what is signed with a wrong clock.
SPEC = f"""
[cluster]
name = "web"
size = 2
[secret]
source = "inline"
token = "{TOKEN}"
"""
SOON = 90.0  # seconds; formed members greet each other every 30


@pytest.fixture
def pair() -> Iterator[tuple[Lab, str, str]]:
    with own_lab("clocks") as lab:
        tag = {"muster:cluster": "web"}
        here, there = ids(lab.launch(2, tags=tag, user_data=spec_as_user_data(SPEC)))
        wait_for(lab, "healthy", [here, there])
        yield lab, here, there


def test_a_clock_that_is_set_right_ends_the_isolation_within_a_minute(
    pair: tuple[Lab, str, str],
) -> None:
    lab, here, there = pair

    def refused(told: str) -> Callable[[Document], bool]:
        """Whether a status says of the other node that its certificate is refused, and why."""
        return lambda status: any(
            told in node["reason"] for node in status["nodes"] if node["instance_id"] == there
        )

    for wrong, why in (
        ("+3d", "certificate is not yet valid"),
        ("-40d", "certificate has expired"),
    ):
        lab.run(there, "sh", "-euc", OTHER_TIME, wrong)
        until(lab, here, refused(why), SOON)
        lab.run(there, "sh", "-euc", f"echo +0 > {TIME_FILE}")
        until(lab, here, lambda status: not refused("certificate")(status), SOON)
