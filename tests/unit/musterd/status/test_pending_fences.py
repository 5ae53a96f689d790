"""What musterd makes of crm_mon's output while a fence is pending, and after it is given up."""

from dataclasses import replace
from datetime import UTC, datetime
from xml.etree.ElementTree import fromstring

import pytest

import samples
from muster_api import goals
from muster_common.model.cloud import InstanceState
from muster_common.model.placement import ResourceState
from muster_common.model.reports.supervision import Departure, Supervision
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import ASSUMED, FENCE_WAITS
from muster_monitor import health
from muster_spec.shapes import adapter
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags
from musterd.events.cluster_events import derive_events
from musterd.events.peers import ClusterSeen
from musterd.state import fences, fencing_proofs
from musterd.status.metrics import metrics_of
from musterd.status.public_status import status_of

A, B, C = samples.NAMES[:3]
WALL = 1_800_000_000.0
ADDRESS = '[[address]]\nprivate_ip = "10.0.0.100"\n'
DATABASE = """[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
"""
UNIT = '[[resource]]\nid = "web"\nagent = "systemd:nginx"\n'
FALLBACK = '[fencing]\nfallback = "watchdog"\n'
UNCLEAN, OFFLINE, ONLINE = 'online="false" unclean="true"', 'online="false"', 'online="true"'


def fence(status, second=None, action="reboot", client="pacemaker-controld"):
    at = datetime.fromtimestamp(WALL + (second or 0), UTC)
    end = f'completed="{at:%Y-%m-%d %H:%M:%SZ}"' if second is not None else ""
    about = f'target="{C}" action="{action}" client="{client}.7" origin="{A}"'
    return f'<fence_event {about} status="{status}" {end}/>'


PENDING = fence("pending")
CONFIRMED = fence("success", -5, "off", "stonith_admin")


def resource(name, node, role="Started", agent="systemd:nginx", more=""):
    about = f'id="{name}" resource_agent="{agent}" role="{role}" {more}'
    return f'<resource {about}><node name="{node}"/></resource>'


def database(*roles):
    each = zip((A, B, C), roles, strict=True)
    instances = "".join(resource("db", node, role, "ocf:muster:postgresql") for node, role in each)
    return f'<clone id="db-clone" multi_state="true">{instances}</clone>'


def view(third, *events, resources="", attributes=(), quorate="true"):
    values = "".join(
        f'<node name="{node}"><attribute name="{name}" value="{value}"/></node>'
        for node, name, value in attributes
    )
    text = f"""<r><summary><current_dc name="{A}" with_quorum="{quorate}"/>
      <last_update time="{datetime.fromtimestamp(WALL, UTC).astimezone().ctime()}"/></summary>
      <nodes><node name="{A}" {ONLINE}/><node name="{B}" {ONLINE}/>
        <node name="{C}" {third}/></nodes>
      <resources>{resources}</resources><node_attributes>{values}</node_attributes>
      <fence_history>{"".join(events)}</fence_history></r>"""
    return cluster_state.read(fromstring(text))


@pytest.fixture
def member(tmp_path):
    def create(spec=UNIT):
        (tmp_path / "spec").write_text(spec)
        settings = load(Tags(cluster="web", size=3), tmp_path / "absent", tmp_path / "spec")
        state = replace(samples.founder(), settings=settings, formed=True)
        state = replace(state, membership=samples.decision().membership)
        return seen(state, view(ONLINE))

    return create


def seen(state, *views):
    for each in views:
        state = ClusterSeen(each, frozenset(), clock_offset=WALL - state.now).reduce(
            state, state.now
        )
    return state


def findings(state):
    return {one.code: one for one in status_of(state, WALL).findings}


class TestWhyAFenceWaits:
    DECLINED = tuple((node, FENCE_WAITS + C, "its data volume is full") for node in (A, B))

    def test_members_give_their_reasons(self, member):
        state = seen(member(DATABASE), view(UNCLEAN, PENDING, attributes=self.DECLINED))
        found = findings(state)["fence-waits"]
        assert f"on {A}, {B}: its data volume is full" in found.what
        assert "journalctl -t muster-postgresql" in found.cure
        assert f"pcs stonith confirm {C}" in found.cure

    @pytest.mark.parametrize("third", [UNCLEAN, OFFLINE, ONLINE])
    def test_reasons_count_only_with_a_pending_fence(self, member, third):
        state = seen(member(DATABASE), view(third, attributes=self.DECLINED))
        assert "volume is full" not in repr(status_of(state, WALL))

    @pytest.mark.parametrize(
        ("spec", "words"),
        [
            (DATABASE, "have not confirmed yet"),
            (DATABASE + "options = { min_copies = 1 }", "because min_copies is 1"),
            (DATABASE + "options = { min_copies = 1 }\n" + FALLBACK, "watchdog"),
            (UNIT, "only EC2's stop proves"),
            (UNIT + FALLBACK, "watchdog"),
            (UNIT + '[[stonith]]\nid = "x"\nagent = "fence_x"', "up to fence_x"),
        ],
    )
    def test_the_kind_of_cluster_explains_it(self, member, spec, words):
        assert words in findings(seen(member(spec), view(UNCLEAN, PENDING)))["fence-waits"].what

    def test_requirement_that_only_the_cib_fails(self, member):
        facts = replace(samples.facts(running=True), commit_obstacles=("wait_for_stop is set",))
        state = seen(replace(member(DATABASE), facts=facts), view(UNCLEAN, PENDING))
        assert "wait_for_stop is set" in findings(state)["fence-waits"].what

    def test_the_way_out_is_given_once(self, member):
        state = seen(member(), view(UNCLEAN, PENDING))
        stopping = replace(state.candidates.instances[2], state=InstanceState.STOPPING)
        found = findings(replace(state, candidates=state.candidates.with_newer(stopping)))
        assert "fence-waits" in found
        assert [code for code, one in found.items() if "stonith confirm" in one.cure] == [
            "fence-awaits-ec2"
        ]


class TestLostResources:
    PRIMARY = database("Unpromoted", "Unpromoted", "Promoted") + resource("vip-10-0-0-100", C)

    @pytest.mark.parametrize("third", [UNCLEAN, OFFLINE, f'{ONLINE} unclean="true"'])
    def test_nothing_is_shown_as_running_there(self, member, third):
        state = seen(member(ADDRESS + DATABASE), view(third, resources=self.PRIMARY))
        status = status_of(state, WALL)
        assert [(one.state, one.role, one.node, one.lost_on) for one in status.resources[2:]] == [
            ("Pending", "Unknown", "", C)
        ] * 2
        assert [(one.node, one.agrees) for one in status.addresses] == [("", False)]
        assert "promoted" not in {one.state for one in status.replicas}
        assert "address-views-differ" not in findings(state)
        metrics = metrics_of(status, 1, {})
        assert 'muster_resource_started{resource="vip-10-0-0-100"} 0' in metrics
        assert 'role="Promoted"' not in metrics

    def test_decisions_still_know_that_it_may_run(self, member):
        cluster = seen(member(DATABASE), view(UNCLEAN, resources=self.PRIMARY)).cluster
        there = [(one.state, one.role) for one in cluster.resources if one.node == C]
        assert there == [(ResourceState.STARTED, "Promoted"), (ResourceState.STARTED, "Started")]

    @pytest.mark.parametrize("quorate", ["true", "false"])
    def test_an_error_says_that_the_database_is_down(self, member, quorate):
        state = seen(member(DATABASE), view(UNCLEAN, resources=self.PRIMARY, quorate=quorate))
        found, status = findings(state)["service-state-unknown"], status_of(state, WALL)
        assert found.what.startswith(f"the database on {C} is down")
        document = adapter(type(status)).dump_python(status, mode="json")
        assert found.what in goals.missing("healthy", document)
        assert health.sample(document)["ResourcesDown"] == 1

    @pytest.mark.parametrize(
        ("resources", "is_down"),
        [
            (resource("web", C), True),
            (resource("web", C, "Stopping"), True),
            (resource("web", C, more='target_role="Stopped"'), False),
            (resource("fence-web", C, agent="stonith:fence_muster"), False),
            (database("Promoted", "Unpromoted", "Unpromoted"), False),
            (database("Unpromoted", "Unpromoted", "Promoting"), True),
            (f'<clone id="c">{resource("web", A)}{resource("web", C)}</clone>', False),
        ],
    )
    def test_only_a_lost_service_is_an_outage(self, member, resources, is_down):
        found = findings(seen(member(), view(UNCLEAN, resources=resources)))
        assert ("service-state-unknown" in found) == is_down
        assert "resource-not-running" not in found

    def test_promotion_that_waits_for_a_standbys_fence_needs_no_restore(self, member):
        state = seen(member(DATABASE), view(UNCLEAN, resources=database(*["Unpromoted"] * 3)))
        found = findings(state)["resource-not-promoted"]
        assert f"down until the fence of {C}" in found.what
        assert "restore" not in found.cure


class TestFenceThatIsGivenUp:
    FAILED = fence("failed", -3)

    def starts(self, state):
        return list(fences.to_start(state.at(state.now + fences.DC_LATE)))

    @pytest.mark.parametrize("last", [FAILED, fence("failed", -5), fence("success", -5)])
    def test_confirmed_node_stays_off_without_an_alarm(self, member, last):
        lost = seen(member(), view(UNCLEAN, PENDING), view(OFFLINE, PENDING, CONFIRMED))
        state = seen(lost, view(OFFLINE, last, CONFIRMED))
        assert self.starts(state) == []
        assert not [code for code in findings(state) if code.startswith("fence-")]
        assert fencing_proofs.latest(state) == fencing_proofs.latest(member())

    def test_assumed_reset_after_a_confirmation_causes_no_start(self, member):
        assumed = ((A, ASSUMED + C, f"{WALL + 40:.0f}"),)
        last = view(OFFLINE, fence("success", 40), CONFIRMED, attributes=assumed)
        assert self.starts(seen(member(), view(UNCLEAN, PENDING), last)) == []

    def test_confirmed_node_stays_off_when_it_shows_as_unclean_again(self, member):
        state = seen(member(), view(UNCLEAN, PENDING), view(OFFLINE, self.FAILED, CONFIRMED))
        assert (
            self.starts(seen(state, view(UNCLEAN, self.FAILED, CONFIRMED, quorate="false"))) == []
        )

    def test_next_loss_of_a_confirmed_node_is_an_ordinary_one(self, member):
        earlier = (self.FAILED, CONFIRMED)
        state = seen(member(), view(UNCLEAN, PENDING, *earlier))
        assert "fence-failing" not in findings(state)
        assert "fence-failing" in findings(
            seen(state, view(UNCLEAN, fence("failed", 60), *earlier))
        )
        assert self.starts(seen(state, view(OFFLINE, fence("success", 60), *earlier)))

    def test_rejoined_node_gets_an_event_and_no_alarm_at_its_next_loss(self, member):
        lost = seen(member(), view(UNCLEAN, PENDING))
        back = seen(lost, view(ONLINE, self.FAILED))
        assert "fence-cancelled" in {one.kind for one in derive_events(lost, back, WALL)}
        assert not list(derive_events(back, seen(back, back.cluster), WALL))
        assert not [code for code in findings(back) if code.startswith("fence-")]
        again = seen(back, view(UNCLEAN, PENDING, self.FAILED))
        assert "fence-failing" not in findings(again)
        assert "fence-failing" in findings(seen(again, view(UNCLEAN, fence("failed", 9))))

    @pytest.mark.parametrize(("left", "is_failing"), [(0, False), (-2.5, True), (-20, True)])
    def test_restarted_musterd_knows_an_earlier_loss_by_its_time(self, member, left, is_failing):
        state = seen(member(), view(UNCLEAN, PENDING, self.FAILED))
        report = Supervision(departures={C: Departure(state.now + left, 0.0)})
        assert ("fence-failing" in findings(replace(state, supervision=report))) == is_failing

    @pytest.mark.parametrize(
        ("third", "event"),
        [
            (UNCLEAN, FAILED),
            (ONLINE, fence("failed", -3, client="stonith_admin")),
            (ONLINE, fence("failed", -3, action="on")),
            (ONLINE, fence("failed", -60)),
        ],
    )
    def test_other_failures_are_not_called_cancelled(self, member, third, event):
        before = member()
        events = derive_events(before, seen(before, view(third, event)), WALL)
        assert "fence-cancelled" not in {one.kind for one in events}
