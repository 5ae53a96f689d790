"""Status tells a right directory from a wrong one for services that muster does not know."""

import pytest

from data_findings import NOT_AS_MOUNTED, watch
from kinds.services import holder_of
from kinds.unlisted import MISTAKEN, SERVICES, UNLISTED, write_to_all

pytestmark = [pytest.mark.lab, pytest.mark.long]


def unreported(seen):
    """Return the services for which no finding names the directory with their state."""
    texts = [what for code, what in seen if code != NOT_AS_MOUNTED]
    return [
        unit
        for unit, service in SERVICES.items()
        if not any(service.directory in text for text in texts)
    ]


@pytest.mark.soak
@pytest.mark.kind(UNLISTED)
def test_right_directories_raise_nothing(cluster):
    holder = cluster.named(holder_of(cluster, "prosody"))
    assert watch(cluster, holder, lambda: write_to_all(cluster, holder)) == {}


@pytest.mark.kind(MISTAKEN)
def test_each_wrong_directory_is_reported_with_the_right_one(cluster):
    holder, mark = cluster.named(holder_of(cluster, "prosody")), cluster.mark()
    seen = watch(cluster, holder, lambda: write_to_all(cluster, holder))
    print("seconds until each finding:", seen)
    assert unreported(seen) == []
    assert cluster.disturbances(mark) == []
