"""`muster token` prints tokens that the daemon accepts."""

import secrets

from tests.unit.muster.conftest import printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.commands import token
from muster.rotation.tokens import written
from musterd.security import cluster_token


def test_daemon_accepts_the_printed_token(context: Context) -> None:
    assert cli.main(["token"], context) == 0
    words = printed(context.out).removesuffix("\n")
    assert cluster_token.parse_token(words).text() == words


def test_both_write_the_same_form() -> None:
    for _ in range(50):
        value = secrets.token_bytes(token.BYTES)
        assert written(value) == cluster_token.make_token(value).text()


def test_tokens_are_unique(context: Context) -> None:
    for _ in range(3):
        cli.main(["token"], context)
    assert len(set(printed(context.out).splitlines())) == 3
