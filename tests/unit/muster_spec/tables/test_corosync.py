"""`[corosync]` and `[quorum]`: commands as accepted by pcs 0.11.5, and validation."""

import tomllib

import pytest

from generated_specs import live_cluster, made, problems
from muster_common.messages.message import Message
from muster_common.messages.tables import corosync as messages
from muster_common.messages.tables.quorum import (
    QUORUM_NEVER_WAITS,
    QUORUM_WINDOW_UNUSED,
    QUORUM_WITH_DEVICE,
)
from muster_common.model.config_diff import Part, Place
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec
from muster_spec.tables import corosync, quorum
from muster_spec.tables.facts import NO_FACTS
from muster_spec.tables.fencing import stonith

EVERYTHING = """
[corosync.totem]
consensus = 9000
block_unlisted_ips = "no"
[corosync.transport]
link_mode = "active"
[corosync.compression]
model = "zlib"
level = 3
[corosync.crypto]
hash = "sha512"
[quorum]
last_man_standing = true
last_man_standing_window = 20000
wait_for_all = true
"""


def spec(text: str, size: int = 3) -> Spec:
    return adapter(Spec).validate_python(
        tomllib.loads(f'[cluster]\nname = "web"\nsize = {size}\n{text}')
    )


def told(wanted: Spec) -> str:
    return " ".join(corosync.setup(wanted, {"ping_interval": 500}))


def test_a_plain_spec_is_set_up_as_ever() -> None:
    assert told(spec("")) == (
        "transport knet link ping_interval=500 totem token=3000 token_coefficient=0"
    )


def test_every_part_is_set_up_by_its_own_name() -> None:
    """With one option of crypto pcs leaves out its defaults, and nothing would be encrypted."""
    assert problems(spec(EVERYTHING)) == ()
    assert told(spec(EVERYTHING)) == (
        "transport knet link_mode=active link ping_interval=500 compression model=zlib level=3"
        " crypto cipher=aes256 hash=sha512"
        " totem token=3000 token_coefficient=0 consensus=9000 block_unlisted_ips=no"
        " quorum last_man_standing=1 last_man_standing_window=20000 wait_for_all=1"
    )


def test_udpu_has_neither_links_nor_encryption() -> None:
    wanted = spec('[corosync]\ntransport = { type = "udpu", netmtu = 1400 }')
    assert problems(wanted) == ()
    assert told(wanted) == "transport udpu netmtu=1400 totem token=3000 token_coefficient=0"
    assert {place.part for place in corosync.wanted(wanted)} == {"totem", "transport"}


def test_conf_written_by_pcs_matches_the_spec() -> None:
    totem = {
        "version": "2",
        "cluster_name": "web",
        "transport": "knet",
        "token": "3000",
        "token_coefficient": "0",
        "consensus": "9000",
        "block_unlisted_ips": "no",
        "link_mode": "active",
        "knet_compression_model": "zlib",
        "knet_compression_level": "3",
        "crypto_cipher": "aes256",
        "crypto_hash": "sha512",
    }
    quorum = {
        "provider": "corosync_votequorum",
        "last_man_standing": "1",
        "wait_for_all": "1",
        "last_man_standing_window": "20000",
    }
    assert corosync.written(totem, quorum) == corosync.wanted(spec(EVERYTHING))
    plain = {
        "token": "3000",
        "token_coefficient": "0",
        "crypto_cipher": "aes256",
        "crypto_hash": "sha256",
    }
    assert corosync.written(plain, {"two_node": "1"}) == corosync.wanted(spec("", size=2))


@pytest.mark.parametrize(
    ("text", "live", "expected"),
    [
        ("", "650", "650"),
        ("", "0", "0"),
        ("", "900", "0"),  # somebody has changed it
        ("[corosync]\ntotem = { token_coefficient = 0 }", "650", "0"),
    ],
)
def test_a_formed_cluster_may_keep_corosyncs_usual_coefficient(
    text: str, live: str, expected: str
) -> None:
    place = Place("corosync", "", Part.TOTEM, "token_coefficient")
    assert corosync.wanted_of_formed(spec(text), {place: live}, ())[place] == expected


@pytest.mark.parametrize(
    ("coefficient", "token", "named", "expected"),
    [
        ("650", "10000", (), "10000"),
        ("650", "10000", ("corosync.token_ms",), "3000"),
        ("650", "7000", (), "3000"),
        ("0", "10000", (), "3000"),  # founded by 0.1.0 or later: somebody has changed it
    ],
)
def test_the_default_token_of_a_cluster_from_before_0_1_0_is_no_drift(
    coefficient, token, named, expected
):
    growing, place = (Place("corosync", "", Part.TOTEM, n) for n in ("token_coefficient", "token"))
    live = {growing: coefficient, place: token}
    assert corosync.wanted_of_formed(spec(""), live, named)[place] == expected


def test_disabled_wait_for_all_is_written() -> None:
    wanted = corosync.wanted(spec("[quorum]\nwait_for_all = false"))
    assert wanted[Place("corosync", "", Part.QUORUM, "wait_for_all")] == "0"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[corosync.totem]\ntoken = 5000", messages.COROSYNC_OPTION_NOT_SETTABLE),
        ("[corosync.totem]\nconsens = 5000", messages.COROSYNC_OPTION_UNKNOWN),
        ("[corosync.totem]\njoin = 'soon'", messages.COROSYNC_VALUE_INVALID),
        ("[corosync.totem]\nconsensus = 3500", messages.COROSYNC_CONSENSUS_SHORT),
        ("[corosync.transport]\ntype = 'udp'", messages.COROSYNC_VALUE_INVALID),
        ("[corosync.transport]\nnetmtu = 1400", messages.COROSYNC_OPTION_UNKNOWN),
        ("[corosync.transport]\nlink_mode = 'rapid'", messages.COROSYNC_VALUE_INVALID),
        ("[corosync.compression]\nmodel = '--force'", messages.COROSYNC_VALUE_INVALID),
        ("[corosync.crypto]\ncipher = 'des'", messages.COROSYNC_VALUE_INVALID),
        ("[corosync.crypto]\nhash = 'none'", messages.COROSYNC_CRYPTO_HALF),
        (
            "[corosync]\ntransport = { type = 'udpu' }\ncrypto = { hash = 'sha1' }",
            messages.COROSYNC_KNET_ONLY,
        ),
        ("[quorum]\nlast_man_standing_window = 5", QUORUM_WINDOW_UNUSED),
    ],
)
def test_input_that_pcs_or_corosync_would_reject_is_refused(text: str, message: Message) -> None:
    [problem] = problems(spec(text))
    assert problem.code == message.code
    assert problem.fix


def test_two_nodes_wait_for_each_other_unless_something_breaks_the_tie() -> None:
    alone = "[quorum]\nwait_for_all = false\n"
    [problem] = problems(spec(alone, size=2))
    assert problem.code == QUORUM_NEVER_WAITS.code
    assert problems(spec(f"{alone}auto_tie_breaker = true", size=2)) == ()
    assert problems(spec(alone, size=3)) == ()


DEVICE = '[quorum]\ndevice = { host = "10.9.0.5" }\n'


def test_a_quorum_device_is_added_to_the_running_cluster() -> None:
    wanted = spec(DEVICE)
    assert problems(wanted) == ()
    [command] = quorum.device_commands(wanted)
    assert " ".join(command.argv) == ("quorum device add model net host=10.9.0.5 algorithm=ffsplit")
    assert "quorum" not in told(wanted)  # it needs certificates first
    assert quorum.device_commands(spec("")) == ()
    cluster = live_cluster(made(wanted), wanted)
    ours, theirs = quorum.QuorumTable().observe(wanted, NO_FACTS, cluster.root, cluster.conf)
    assert ours == theirs == quorum.device_place("10.9.0.5", "ffsplit")


def test_only_the_device_decides_which_partition_survives() -> None:
    [problem] = problems(spec(f"{DEVICE}auto_tie_breaker = true"))
    assert problem.code == QUORUM_WITH_DEVICE.code
    assert problems(spec(f"{DEVICE}wait_for_all = false", size=2)) == ()


def test_two_nodes_with_a_third_vote_do_not_race() -> None:
    """Only one of them has quorum then, so nothing must be delayed for the other's sake."""
    names = {setting.name for setting in stonith.rules(spec("", size=2), 2)}
    assert names == {"priority-fencing-delay", "priority", "pcmk_delay_max", "wait_for_all"}
    for rule in (DEVICE, "[quorum]\nauto_tie_breaker = true"):
        assert stonith.rules(spec(rule, size=2), 2) == ()


def test_every_link_has_the_same_options() -> None:
    two = spec("[corosync]\nlinks = 2")
    assert told(two).count("link ping_interval=500") == 2
    [problem] = problems(spec('[corosync]\nlinks = 2\ntransport = { type = "udpu" }'))
    assert problem.code == messages.COROSYNC_KNET_ONLY.code
