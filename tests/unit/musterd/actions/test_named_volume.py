"""`apply` changes a store's device only once every online member sees the new volume."""

from dataclasses import replace
from unittest.mock import Mock
from xml.etree.ElementTree import XML

import pytest
from tests.unit.musterd.status.test_snapshots import VOLUME, with_disk

from muster_common import nvme
from muster_common.messages.stores.restore_points import NEW_VOLUME_UNSEEN
from muster_helper.checks import data
from musterd.actions import plan_apply
from musterd.events.node import SpecRead
from musterd.events.work import NothingDone
from musterd.state import provisioned
from musterd.state.node_state import ApplyRequest
from refused import refused


def waiting(blind=()):
    """Return a state in which all members but those with these positions see the volume."""
    state = with_disk()
    unseen = {state.members[index].instance_id for index in blind}
    hellos = {
        peer: replace(heard, hello=replace(heard.hello, disks=() if peer in unseen else (VOLUME,)))
        for peer, heard in state.hellos.items()
    }
    disks = replace(state.disks, visible=() if state.own_id in unseen else (VOLUME,))
    request = ApplyRequest("operation", "plan", restart=False, waits_since=0.0)
    return replace(state, hellos=hellos, disks=disks, apply_request=request)


def step(state, now=1.0, settings=None):
    tools = Mock(**{"ports.clock.monotonic.return_value": now})
    return plan_apply._await_volumes(tools, state, settings or state.settings)


def test_apply_goes_ahead_once_all_see_it():
    assert step(waiting()) is None


@pytest.mark.parametrize("member", range(3))
def test_apply_waits_for_each_member_and_then_fails(member):
    state = waiting([member])
    names = [state.members[member].name]
    assert provisioned.find_unseen_volume(state, state.settings.spec) == (VOLUME, names)
    assert step(state) == NothingDone()
    with refused(NEW_VOLUME_UNSEEN):
        step(state, now=600.0)


def test_conductor_takes_the_new_spec_so_that_it_attaches_the_volume():
    state = waiting(range(3))
    former = replace(state.settings, spec=replace(state.settings.spec, shared_disk=()))
    event = step(replace(state, settings=former), settings=state.settings)
    assert (type(event), event.settings) == (SpecRead, state.settings)


def test_root_refuses_a_device_that_its_node_lacks(tmp_path):
    def cib(volume):
        return XML(
            f"""<cib><configuration><resources><group>
            <primitive id="data-disk" class="ocf" provider="muster" type="data">
            <instance_attributes><nvpair name="device" value="{nvme.to_link(volume)}"/>
            </instance_attributes></primitive></group></resources></configuration></cib>"""
        )

    host = Mock(**{"paths.below.return_value": tmp_path})
    [problem] = data.find_missing_volumes(host, cib("vol-2"), cib("vol-1"))
    assert problem.code == NEW_VOLUME_UNSEEN.code
    (tmp_path / "nvme1/nvme1n1").mkdir(parents=True)
    (tmp_path / "nvme1/serial").write_text("vol2")
    assert [*data.find_missing_volumes(host, cib("vol-2"), cib("vol-1"))] == []
