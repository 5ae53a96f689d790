"""A secret that does not exist: who restores it, who creates a token, and what status says."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from muster_common.errors import SecretError, SecretMissingError
from muster_common.messages.cloud import aws as messages
from muster_common.messages.cluster.health import MEMBERS_TOO_FEW
from muster_common.messages.message import Problem
from muster_common.model.cloud import Contact, InstanceState
from muster_spec.spec.schema import Replace, ReplaceMode
from musterd.actions.observe import TOKEN
from musterd.actions.tools import Tools
from musterd.state.node_state import Token, Topic, Trouble
from musterd.state.secret import TOPIC
from musterd.status.problems import findings
from refused import refused
from samples import IDS, NAMES, NOW, cluster, decision, founder, heard, instances, wanting

GONE = messages.SECRET_GONE(name="musterd/web", why="not found")
NEWCOMER = replace(instances()[2], instance_id="i-0000000000000beef", address="10.0.0.99")
OWN, NEW = "the members' token", "a new token"


class Region:
    """Secrets Manager without the secret, EC2's list, and the addresses that have a token."""

    def __init__(self, listed=None, listening=(), denied=False):
        self.listed, self.listening, self.denied = listed or instances(), listening, denied
        self.stored = None

    async def token(self):
        raise SecretMissingError(GONE)

    async def create(self, token=""):
        if self.denied:
            raise SecretError(Problem("made-up", "denied"))
        self.stored = token or NEW
        return self.stored

    async def instances(self, *_):
        return self.listed

    async def connect(self, address, _port):
        return Contact.OPEN if address in self.listening else Contact.REFUSED

    async def read(self, state):
        ports = SimpleNamespace(
            secrets=lambda *_: self,
            cloud=lambda _: self,
            network=self,
            peers=SimpleNamespace(open=AsyncMock(return_value=())),
            clock=SimpleNamespace(wall=lambda: 1e9),
        )
        return await TOKEN.run(Tools(ports), state, "", print)


def member(newcomer=NEWCOMER, **changes):
    """The DC, which has missed the secret once, while an instance waits to join."""
    state = founder()
    listed = replace(state.candidates, instances=(*instances()[:3], newcomer))
    known = {
        "membership": decision().membership,
        "formed": True,
        "cluster": cluster(*NAMES[:3]),
        "token": Token(OWN, NOW, names=("a",)),
        "candidates": listed,
        "troubles": {TOPIC: Trouble(GONE)},
    }
    return replace(state, **known | changes)


NOT_DC = replace(cluster(*NAMES[:3]), dc=NAMES[1])
DC_SILENT = {TOPIC: Trouble(GONE), Topic("greet", IDS[1]): Trouble(Problem("made-up", "refused"))}
STOPPED = replace(NEWCOMER, state=InstanceState.STOPPED)


@pytest.mark.parametrize(
    "state",
    [
        pytest.param(member(), id="for a newcomer"),
        pytest.param(member(STOPPED, cluster=NOT_DC, troubles=DC_SILENT), id="for the DC"),
    ],
)
async def test_a_member_restores_the_same_token(state):
    region = Region()
    assert (await region.read(state)).repair.code == messages.SECRET_RESTORED.code
    assert region.stored == OWN


@pytest.mark.parametrize(
    "state",
    [
        pytest.param(member(STOPPED), id="nobody needs it"),
        pytest.param(member(troubles={}), id="first read"),
        pytest.param(member(token=Token(OWN, NOW, names=("a", "b"))), id="rotation"),
        pytest.param(heard(member(), 2, tokens=("b",)), id="a peer has another token"),
        pytest.param(wanting(member(), replace=Replace(mode=ReplaceMode.MANUAL)), id="manual"),
        pytest.param(member(cluster=NOT_DC), id="not the DC"),
        pytest.param(member(removed=True), id="removed"),
    ],
)
async def test_the_secret_is_not_restored(state):
    region = Region()
    with refused(messages.SECRET_GONE):
        await region.read(state)
    assert region.stored is None


async def test_a_denied_restore_still_reports_the_loss():
    with refused(messages.SECRET_GONE) as caught:
        await Region(denied=True).read(member())
    assert "denied" in caught.value.why


BLANK = replace(founder(), token=None)
OLDER = (instances()[0], replace(STOPPED, created=instances()[0].created - 61))


@pytest.mark.parametrize(
    ("state", "region"),
    [
        pytest.param(BLANK, Region(), id="a founder"),
        pytest.param(
            BLANK,
            Region((OLDER[0], replace(OLDER[1], state=InstanceState.TERMINATED))),
            id="the old cluster is terminated",
        ),
        pytest.param(member(token=None), Region(OLDER), id="no member has a token"),
    ],
)
async def test_a_new_token_is_created(state, region):
    assert (await region.read(state)).text == region.stored == NEW


@pytest.mark.parametrize(
    ("state", "region"),
    [
        pytest.param(BLANK, Region(listening={instances()[1].address}), id="another has a token"),
        pytest.param(BLANK, Region(OLDER), id="another is older"),
        pytest.param(BLANK, Region(instances()[1:]), id="not listed yet"),
        pytest.param(replace(BLANK, membership=decision().membership), Region(), id="founding"),
        pytest.param(member(token=None, cluster=NOT_DC), Region(), id="a member"),
        pytest.param(member(token=None), Region(listening={instances()[1].address}), id="the DC"),
    ],
)
async def test_no_second_token_is_created(state, region):
    with refused(messages.SECRET_NOT_CREATED):
        await region.read(state)
    assert region.stored is None


@pytest.mark.parametrize(
    ("problem", "is_lost"),
    [
        (GONE, True),
        (messages.SECRET_DELETED(name="it", why=""), True),
        (messages.SECRET_WITHOUT_VALUE(name="it"), True),
        (messages.TOKENS_MALFORMED(), True),
        (messages.SECRET_UNREADABLE(name="it", why="throttled", fix=""), False),
    ],
)
def test_a_lost_token_is_an_error_that_no_launch_repairs(problem, is_lost):
    two = replace(decision().membership, members=decision().members[:2])
    state = member(membership=two, troubles={TOPIC: Trouble(problem)})
    found = {one.code: one for one in findings(state, 0.0)}
    assert (found[problem.code].severity == "error") == is_lost
    assert (found[MEMBERS_TOO_FEW.code].cure == messages.SECRET_FIRST().fix) == is_lost
