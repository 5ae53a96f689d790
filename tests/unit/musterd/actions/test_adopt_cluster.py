"""A hand-built cluster is adopted only if this node can fence it with its own role."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest
from tests.unit.musterd.actions.test_plan_apply import written
from tests.unit.musterd.engine.test_durable_record import member

from muster_common.errors import CloudError, CloudErrorKind, MusterError
from muster_common.messages.cluster.adoption import ADOPTION_REFUSED, UUID_MISSING
from muster_common.messages.message import Problem, Problems
from muster_common.model.steps import Verb
from muster_spec.protocol.cluster_export import ClusterExport, Unsupported
from muster_spec.protocol.helper_protocol import ConfigureParams, Done, Params
from muster_spec.spec.agent_sets import DISTRIBUTION
from muster_spec.spec.loader import Settings
from musterd.actions.adopt_cluster import adopt, export
from musterd.actions.tools import Tools
from musterd.interfaces.ports import Ports
from musterd.state.node_state import NodeState

UUID = "cd" * 16


class Node:
    """Root's helper and EC2, as far as an adoption needs them."""

    def __init__(self, own: NodeState, against: Problems = ()) -> None:
        self.against = against
        self.members = own.members
        self.done: list[tuple[Verb, Params]] = []
        self.asked: list[str] = []
        self.denied = False

    async def export(self, _params: Params) -> ClusterExport:
        unsaid = (Unsupported("tag t", "pcs tag create t a"),)
        return ClusterExport({"a": 1}, unsaid, UUID, self.members, self.against)

    async def change(self, verb: Verb, params: Params, _progress: object) -> Done:
        self.done.append((verb, params))
        return Done()

    async def may_fence(self, instance_ids: tuple[str, ...]) -> None:
        self.asked += instance_ids
        if self.denied:
            raise CloudError(CloudErrorKind.REFUSED, Problem("made-up", "denied"))

    def tools(self, now: Settings) -> Tools:
        """The ports, with this spec on disk."""
        needless = dict.fromkeys(("clock", "random", "peers", "network", "secrets"))
        ports: Any = SimpleNamespace(
            **needless,
            helper=self,
            cloud=lambda _node: self,
            load=lambda _tags: now,
            cluster=SimpleNamespace(holds=lambda _address: False),
        )
        return Tools(cast("Ports", ports))


@pytest.fixture
def blank() -> NodeState:
    """A node that is in no cluster of muster's yet."""
    return replace(member(), membership=None, formed=False, settings=None)


async def test_the_adopted_cluster_is_formed_and_remembered(
    tmp_path: Path, blank: NodeState
) -> None:
    settings, node = written(tmp_path), Node(member())
    event = await adopt(node.tools(settings), blank)
    [(verb, params)] = node.done
    assert verb is Verb.ADOPT
    assert isinstance(params, ConfigureParams)
    assert (params.identity.uuid, params.spec_digest) == (UUID, settings.digest)
    assert set(node.asked) == {each.instance_id for each in node.members} - {blank.own_id}
    after = event.reduce(blank, 1.0)
    unmarked = settings.for_cluster(DISTRIBUTION)  # a CIB that was built by hand has no mark
    assert (after.formed, after.joining, after.settings) == (True, False, unmarked)
    assert after.membership is not None
    assert (after.membership.uuid, after.members) == (UUID, node.members)
    assert after.election.durable.decided is not None


async def test_obstacle_is_reported_and_nothing_changes(tmp_path: Path, blank: NodeState) -> None:
    node = Node(member(), (UUID_MISSING(),))
    with pytest.raises(MusterError) as caught:
        await adopt(node.tools(written(tmp_path)), blank)
    assert caught.value.code == ADOPTION_REFUSED.code
    assert UUID_MISSING().fix in caught.value.fix
    assert node.done == []


async def test_a_role_that_may_not_fence_adopts_nothing(tmp_path: Path, blank: NodeState) -> None:
    """The device that was made by hand may have had keys of its own."""
    node = Node(member())
    node.denied = True
    with pytest.raises(CloudError):
        await adopt(node.tools(written(tmp_path)), blank)
    assert node.done == []


async def test_export_includes_elements_without_a_spec_key(tmp_path: Path) -> None:
    shown = await export(Node(member()).tools(written(tmp_path)), adoption=False)
    assert shown.spec == {"a": 1}
    assert [each.command for each in shown.unsaid] == ["pcs tag create t a"]
