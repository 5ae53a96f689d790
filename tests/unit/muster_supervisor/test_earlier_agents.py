"""The rules that protect data do not depend on the agents that a cluster has kept.

A spec's `edition` reaches these rules only as the CIB's mark.
"""

import os
from xml.etree.ElementTree import XML

import pytest
from tests.unit.muster_agent.test_data_remnants import remove_visible
from tests.unit.muster_agent.test_data_starts import use

from data_node import DataNode
from muster_common.messages.stores.data import PATH_EMPTIED
from muster_common.messages.stores.local_data import ONLY_COPY
from muster_common.model.reports.local_data import Cause
from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.attributes import MARK
from muster_common.safety import local_data
from muster_common.safety.last_copy import Request
from observed_node import ACCOUNT, observed_node

OWN = "/var/lib/vendor"


@pytest.fixture(params=[3, 6])
def defaults(request):
    pair = f'<nvpair name="{MARK}" value="{request.param}"/>'
    text = f"<rsc_defaults><meta_attributes>{pair}</meta_attributes></rsc_defaults>"
    cib = XML(f"<cib><configuration>{text}</configuration></cib>")
    assert cib_reader.stored_mark(cib) == request.param
    return text


@pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")
@pytest.mark.parametrize("unit", ["app.service", "worker.service"])
def test_database_of_a_unit_without_data_is_the_last_copy(tmp_path, defaults, unit):
    with observed_node(tmp_path) as node:
        node.sh(f"install -d -o {ACCOUNT} {OWN}")
        node.configure(defaults=defaults, units={unit: "", "app.service": "BoundBy=worker.service"})
        node.start(f"exec 3<>{OWN}/tables; echo row >&3", prefix=["env", f"UNIT={unit}"])
        assert node.turns() == {OWN: Cause.DATABASE}
        marks = local_data.read(XML(node.stored_cib()))
    assert [each.is_error for each in marks] == [True]
    assert local_data.objection(marks, (), "a", Request.LEAVE).code == ONLY_COPY.code


@pytest.mark.parametrize("image", [(), (".profile",)])
def test_emptied_directory_is_refused(tmp_path, monkeypatch, defaults, image):
    node = DataNode(tmp_path, monkeypatch)
    node.cib.find("configuration").append(XML(defaults))
    place = use(node, "db", *image)
    node.stop("db")
    remove_visible(place)
    assert node.start("db") == PATH_EMPTIED.code
