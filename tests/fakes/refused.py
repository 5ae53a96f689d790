"""Expects an error by the code of its message, so that no test depends on the wording."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager

import pytest

from muster_common.errors import MusterError
from muster_common.messages.message import Message

Caught = Iterator[pytest.ExceptionInfo[MusterError]]


@contextmanager
def refused(message: Message, **params: object) -> Caught:
    """Expect this message; from the root helper, as a refusal after which musterd waits.

    Args:
        message: a message of the catalogue.
        params: the parameters that matter to the test, each as its `str`.
    """
    with _raised(message, params) as caught:
        yield caught
    assert getattr(caught.value, "refused", True)


@contextmanager
def failed(message: Message, **params: object) -> Caught:
    """Expect this message as a failure of the root helper, after which musterd retries."""
    with _raised(message, params) as caught:
        yield caught
    assert not getattr(caught.value, "refused", True)


@contextmanager
def _raised(message: Message, params: Mapping[str, object]) -> Caught:
    with pytest.raises(MusterError) as caught:
        yield caught
    problem = caught.value.problem
    assert problem.code == message.code, problem.sentence
    wanted = {name: str(value) for name, value in params.items()}
    assert {name: problem.params.get(name) for name in wanted} == wanted
