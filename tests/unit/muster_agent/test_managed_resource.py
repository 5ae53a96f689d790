"""A check learns from crm_mon whether its resource is in maintenance, and then pauses."""

import pytest

from muster_agent import cluster

STATUS = """<pacemaker-result><resources><group id="g" managed="true">
<resource id="back" role="Started" managed="false" maintenance="true"/>
<resource id="back-health" role="Started" managed="true"/>
</group></resources></pacemaker-result>"""


@pytest.mark.parametrize(
    ("output", "resource", "is_managed"),
    [
        (STATUS, "back", False),
        (STATUS, "back-health", True),
        (STATUS, "x", None),
        ("", "back", None),
    ],
    ids=["in maintenance", "managed", "unknown", "no answer"],
)
def test_maintenance_is_read_for_the_named_resource(monkeypatch, output, resource, is_managed):
    monkeypatch.setattr(cluster, "_run", lambda *_: output)
    assert cluster.is_managed(resource) is is_managed
