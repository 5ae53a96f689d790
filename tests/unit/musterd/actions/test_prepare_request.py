"""A member's `prepare` must not reopen the ports that its owner has limited."""

from dataclasses import replace

import pytest

import samples
from muster_common.messages.phases import PREPARED
from muster_common.model.steps import Verb
from musterd.actions import steps


@pytest.mark.parametrize("is_formed", [False, True])
def test_root_is_told_whether_the_node_is_formed(is_formed):
    state, step = replace(samples.founder(), formed=is_formed), steps.Step(Verb.PREPARE, PREPARED())
    assert steps._params(state, step, None).is_formed is is_formed
