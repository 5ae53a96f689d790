"""The random schedules of `make chaos`, with seeds that change with the commit."""

import pytest

from by_commit import choose, seeds
from lab_plugin import LOGS
from muster_chaos.campaign import create_setup
from muster_chaos.gate import require_no_violation

# No round begins after these minutes, which include the founding.
POSTGRESQL_MINUTES = 10
SERVICE_MINUTES = 9
AFTERWARDS = 40  # minutes for the last round and the restore, if each of their waits runs out

SERVICES = {
    "unit": create_setup("unit"),
    "mariadb": create_setup("mariadb"),
    "fallback": create_setup("unit", fallback=True),
    "two-tiers": create_setup("two-tiers"),
}

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.parametrize("seed", seeds(1))]


@pytest.mark.timeout(60 * (POSTGRESQL_MINUTES + AFTERWARDS))
def test_postgresql_survives_chaos_and_then_the_loss_of_all_nodes(seed):
    folder = LOGS / "chaos" / f"postgresql-{seed}"
    require_no_violation(create_setup("postgresql"), seed, POSTGRESQL_MINUTES, folder)


@pytest.mark.timeout(60 * (SERVICE_MINUTES + AFTERWARDS))
@pytest.mark.parametrize("name", choose(SERVICES, 1))
def test_a_service_with_data_survives_chaos(name, seed):
    require_no_violation(SERVICES[name], seed, SERVICE_MINUTES, LOGS / "chaos" / f"{name}-{seed}")
