"""The CIB to which a shared cluster is restored."""

from xml.etree import ElementTree

import pytest

from baseline import UnrestorableError, restored


def cib(pairs, node="a", rest="<constraints/>"):
    text = "".join(f'<nvpair id="{key}" name="{key}" value="{pairs[key]}"/>' for key in pairs)
    return ElementTree.fromstring(
        f'<cib><configuration><nodes><node id="1" uname="{node}"><instance_attributes id="set">'
        f"{text}</instance_attributes></node></nodes>{rest}</configuration></cib>"
    )


def test_settings_return_and_records_stay():
    baseline = cib({"changed": "old", "muster-spec-held": "old", "deleted": "old"})
    pairs = {"changed": "new", "standby": "on", "muster-spec-held": "new", "muster-leaves": "true"}
    found = cib(pairs, rest='<constraints><rsc_location id="ban"/></constraints><alerts/>')
    wanted = cib({"changed": "old", "muster-spec-held": "new", "deleted": "old"})
    assert ElementTree.tostring(restored(found, baseline)) == ElementTree.tostring(wanted)


def test_other_members_need_a_new_cluster():
    with pytest.raises(UnrestorableError):
        restored(cib({}, node="b"), cib({}))
