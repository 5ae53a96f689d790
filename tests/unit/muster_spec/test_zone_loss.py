"""The verdict on the loss of each zone: what is missing, and what is only unknown."""

import tomllib
from dataclasses import replace

import pytest

from muster_common.messages.cloud import zone_loss as messages
from muster_common.model.api_path import ApiPath, unknown
from muster_spec.spec.loader import of_tables
from muster_spec.zone_loss import Host, Layout, Survival, verdicts, warnings

FALLBACK = '[fencing]\nfallback = "watchdog"\n'
BALANCER = '[[address]]\nkind = "balancer"\nport = 80\n'
OVERLAY = '[[address]]\nkind = "overlay"\nprivate_ip = "192.168.0.1"\nroute_tables = ["rtb-0a"]\n'
RESOURCE = '[[resource]]\nid = "x"\nagent = "{}"\n'
PROMOTABLE = "clone = { promotable = true }\n"
YES, NO, UNKNOWN = Survival.YES, Survival.NO, Survival.UNKNOWN


def spec(text=FALLBACK):
    return of_tables(tomllib.loads(f'[cluster]\nname = "web"\nsize = 3\n{text}'))


def hosts(zones="abc", **first):
    """One host for each letter, with a NAT gateway in its zone; `first` changes the first host."""
    one, *others = (Host(f"n{n}", z, api=ApiPath(f"nat-{z}", z)) for n, z in enumerate(zones))
    return (replace(one, **first), *others)


def told(text=FALLBACK, layout=None):
    found = verdicts(spec(text), layout or Layout(hosts()))
    return {one.zone: (one.survives, [gap.problem.code for gap in one.gaps]) for one in found}


def gaps(survives, *wanted):
    return survives, [each.code for each in wanted]


def test_three_zones_with_fallback_and_balancer_survive():
    assert told(FALLBACK + BALANCER) == dict.fromkeys("abc", gaps(YES))


@pytest.mark.parametrize(
    ("text", "survives", "message"),
    [
        ("", NO, messages.NO_FALLBACK),
        ('[[stonith]]\nid = "s"\nagent = "fence_sbd"', UNKNOWN, messages.FENCE_UNKNOWN),
        (FALLBACK + '[[address]]\nprivate_ip = "10.0.0.9"', NO, messages.ADDRESS_STAYS),
        (FALLBACK + OVERLAY, UNKNOWN, messages.ADDRESS_NEEDS_API),
        (
            FALLBACK + '[[address]]\nkind = "dns"\nname = "a.example.com"\nhosted_zone = "Z1"',
            UNKNOWN,
            messages.ADDRESS_NEEDS_API,
        ),
        (FALLBACK + RESOURCE.format("ocf:heartbeat:awseip"), NO, messages.ELASTIC_IP_STAYS),
        (FALLBACK + '[[shared_disk]]\nvolume = "vol-01234567"', NO, messages.SHARED_DISK),
        (
            FALLBACK + RESOURCE.format("Filesystem") + 'options = { fstype = "efs" }',
            UNKNOWN,
            messages.STORAGE_UNKNOWN,
        ),
        (FALLBACK + RESOURCE.format("pgsql") + PROMOTABLE, UNKNOWN, messages.ZONE_COPIES_UNKNOWN),
        (FALLBACK + "[property]\nsymmetric-cluster = false", UNKNOWN, messages.HOSTS_UNKNOWN),
    ],
)
def test_gap_in_the_spec_concerns_every_zone(text, survives, message):
    assert told(text) == dict.fromkeys("abc", gaps(survives, message))


def test_own_postgresql_has_a_copy_on_every_node():
    assert told(FALLBACK + RESOURCE.format("ocf:muster:postgresql") + PROMOTABLE)["a"] == gaps(YES)


@pytest.mark.parametrize(
    ("zones", "quorum", "message"),
    [
        ("aaa", "", messages.ONE_ZONE),
        ("aab", "", messages.VOTES_TOO_FEW),
        ("aabc", "", messages.VOTES_TOO_FEW),
        ("aabbc", "", None),
        ("ab", "", None),
        ("aabb", "auto_tie_breaker = true", messages.VOTES_UNDECIDED),
        ("ab", 'device = { host = "q" }', messages.VOTES_UNDECIDED),
        ("aaab", 'device = { host = "q" }', messages.VOTES_TOO_FEW),
        ("aaab", 'device = { host = "q", algorithm = "lms" }', messages.VOTES_UNDECIDED),
    ],
)
def test_votes_without_the_first_zone(zones, quorum, message):
    _, codes = told(f"[quorum]\n{quorum}", Layout(hosts(zones)))["a"]
    assert codes == [each.code for each in (message, messages.NO_FALLBACK) if each]


@pytest.mark.parametrize("first", [{"is_online": False}, {"votes": False}])
def test_offline_member_and_remote_node_have_no_vote(first):
    assert told(layout=Layout(hosts("abbc", **first)))["b"] == gaps(NO, messages.VOTES_TOO_FEW)


@pytest.mark.parametrize(
    ("layout", "lost"),
    [
        (Layout(hosts(is_armed=False)), gaps(NO, messages.UNARMED)),
        (Layout(hosts(), {"db": {"n0": True, "n1": False}}), gaps(NO, messages.NO_COPY)),
        (
            Layout(hosts(), {"db": {"n0": True, "n1": None}}),
            gaps(UNKNOWN, messages.ZONE_COPIES_UNKNOWN),
        ),
        (Layout(hosts(), allowed={"web": {"n0"}}), gaps(NO, messages.NO_HOST)),
    ],
)
def test_gap_of_the_running_cluster_concerns_its_zone_alone(layout, lost):
    assert told(layout=layout) == {"a": lost, "b": gaps(YES), "c": gaps(YES)}


@pytest.mark.parametrize(
    ("path", "message", "with_overlay"),
    [
        (ApiPath("nat-b", "b"), messages.API_IN_ZONE, NO),
        (unknown("?"), messages.API_UNKNOWN, UNKNOWN),
    ],
)
def test_path_to_the_api_decides_only_if_the_failover_calls_it(path, message, with_overlay):
    layout = Layout(hosts(api=path))
    assert told(layout=layout)["b"] == gaps(YES, message)
    assert told(FALLBACK + OVERLAY, layout)["b"][0] is with_overlay


@pytest.mark.parametrize("layout", [Layout(), Layout(hosts(zone=""))])
def test_unknown_zones_are_not_taken_for_fine(layout):
    assert told(layout=layout) == {"": gaps(UNKNOWN, messages.ZONES_UNKNOWN, messages.API_UNKNOWN)}


def test_balancer_in_doubt_is_not_taken_for_fine():
    found = told(FALLBACK + BALANCER, Layout(hosts(), doubts_balancer=True))
    assert found["a"] == gaps(UNKNOWN, messages.BALANCER_IN_DOUBT)


@pytest.mark.parametrize(
    ("text", "zones", "warns"),
    [(FALLBACK, "aab", True), ("", "aab", False), (FALLBACK + OVERLAY, "abc", False)],
)
def test_only_a_defeated_fallback_is_a_warning(text, zones, warns):
    found = warnings(spec(text), verdicts(spec(text), Layout(hosts(zones))))
    assert [each.code for each in found] == [messages.FALLBACK_DEFEATED.code] * warns


@pytest.mark.parametrize(
    ("source", "verdict"),
    [("", gaps(YES)), ('file_system = "fs-01234567"', gaps(UNKNOWN, messages.EFS_ZONES_UNKNOWN))],
)
def test_only_the_modules_own_efs_is_known_to_span_zones(source, verdict):
    data = f'data = {{ directory = "/srv/x", on = "files" }}\n[[efs]]\nname = "files"\n{source}'
    assert told(FALLBACK + RESOURCE.format("systemd:shop") + data)["a"] == verdict
