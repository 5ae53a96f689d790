"""The controller is found by its name, and is asked for a reply after the request."""

import ctypes
import ctypes.util
from unittest.mock import Mock

import pytest

from muster_helper.membership import forget_peer

# The servers by number that can be connected to (crm/common/ipc.h of 2.1 and 3.0).
OLDER = {0: b"attribute manager", 2: b"controller", 5: b"launcher"}
NEWER = {1: b"attribute manager", 3: b"controller", 6: b"launcher"}
NOT_SUPPORTED = 95


def library(monkeypatch: pytest.MonkeyPatch, servers: dict[int, bytes]) -> Mock:
    """Play Pacemaker's library."""
    played, asked = Mock(), []

    def new(_connection: object, server: int) -> int:
        asked.append(server)
        return 0 if server in servers else NOT_SUPPORTED

    played.pcmk_new_ipc_api.side_effect = new
    played.pcmk_ipc_name.side_effect = lambda *_: servers[asked[-1]]
    for name in ("pcmk_connect_ipc", "pcmk_ipc_purge_node", "pcmk_controld_api_ping"):
        getattr(played, name).return_value = 0
        getattr(played, name).__name__ = name
    monkeypatch.setattr(ctypes.util, "find_library", Mock(return_value="libcrmcommon.so.34"))
    monkeypatch.setattr(ctypes, "CDLL", Mock(return_value=played))
    return played


@pytest.mark.parametrize("servers", [OLDER, NEWER], ids=["2.1", "3.0"])
def test_the_controller_answers_after_it_has_read_the_request(
    monkeypatch: pytest.MonkeyPatch, servers: dict[int, bytes]
) -> None:
    played = library(monkeypatch, servers)
    assert forget_peer.main("ip-10-0-0-13") == ""
    assert played.pcmk_ipc_purge_node.call_args.args[1] == b"ip-10-0-0-13"
    last = [name for name, *_ in played.mock_calls][-4:]
    assert last == [
        "pcmk_connect_ipc",
        "pcmk_ipc_purge_node",
        "pcmk_controld_api_ping",
        "pcmk_free_ipc_api",
    ]


def test_a_controller_that_does_not_answer_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    library(monkeypatch, OLDER).pcmk_controld_api_ping.return_value = 110
    assert forget_peer.main("ip-10-0-0-13") == "pcmk_controld_api_ping returned 110"


def test_a_library_without_a_controller_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    library(monkeypatch, {})
    assert "knows no controller" in forget_peer.main("ip-10-0-0-13")
