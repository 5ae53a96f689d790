"""What keeps the supervisor from clearing a failure. tests/lab/scheduler has the real scheduler."""

from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from xml.etree.ElementTree import fromstring, tostring

import pytest

from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.model.reports import retries
from muster_common.model.reports.retries import Outlook, RetryMark
from muster_common.pacemaker import cluster_state
from muster_common.pacemaker.attributes import RETRIES
from muster_common.pacemaker.failure_options import Configuration
from muster_supervisor.duties.retries import Retrier, read_marks
from muster_supervisor.observation import Observation, Ring
from muster_supervisor.retry import cleanup, failures
from supervisor_host import ScriptedHost

STATUS = """<pacemaker-result>
<summary><current_dc name="n1" with_quorum="true"/><cluster_options/></summary>
<nodes><node name="n1" online="true"/><node name="n2" online="true"/></nodes>
<resources><resource id="web" role="Stopped"/></resources>
<failures><failure op_key="web_start_0" node="n1"/></failures><fence_history/>
</pacemaker-result>"""
CIB = """<cib epoch="1"><configuration><crm_config/><resources><group id="g">
<primitive id="web" class="ocf" provider="heartbeat" type="nginx"><operations/></primitive>
</group></resources><constraints/><op_defaults/><rsc_defaults><meta_attributes>
<nvpair name="resource-stickiness" value="100"/>
</meta_attributes></rsc_defaults></configuration>
<status><node_state uname="n1"><transient_attributes><instance_attributes>
<nvpair name="fail-count-web#start_0" value="INFINITY"/>
</instance_attributes></transient_attributes>
<lrm><lrm_resources><lrm_resource id="web"><lrm_rsc_op id="web_last_failure_0" operation="start"
 interval="0" call-id="7" rc-code="1" op-status="0" transition-key="1:1:0:x"/>
</lrm_resource></lrm_resources></lrm></node_state></status></cib>"""
START = '<rsc_action action="start" resource="web" node="n1"/>'
MOVE = '<rsc_action action="move" resource="db" source="n2" dest="n1"/>'
DB = '<resource id="db" role="Started"><node name="n2"/></resource>'


def retrier_of(cluster, clock):
    retrier = Retrier(ScriptedHost(cluster, clock))
    retrier.seen = Observation(0, 0)
    return retrier


class Cluster:
    """A resource that has failed to start; it answers the tools."""

    def __init__(self):
        self.status, self.cib = fromstring(STATUS), fromstring(CIB)
        self.state, self.broken, self.commands = "S_IDLE", set(), []
        self.predictions = [START, "", ""]  # the two transitions, then after another failure
        self.meanwhile = lambda: None

    def find(self, path):
        return [*self.cib.iterfind(f".//{path}"), *self.status.iterfind(f".//{path}")][0]

    def add(self, path, text):
        self.find(path).append(fromstring(text))

    def __call__(self, argv, **given):
        self.commands.append(argv)
        if argv[0] in self.broken:
            return RunResult(1, "", "failed")
        if argv[0] == "crm_simulate":
            self.meanwhile()
            if argv[-1].startswith("--save-output="):
                Path(argv[-1].partition("=")[2]).write_bytes(given["stdin"])
            actions = self.predictions.pop(0) if self.predictions else ""
            return RunResult(0, f'<r><actions>{actions}</actions><status code="0"/></r>', "")
        answers = {
            "crm_mon": tostring(self.status, "unicode"),
            "cibadmin": tostring(self.cib, "unicode"),
            "crmadmin": f'<r><crmd state="{self.state}"/></r>',
        }
        return RunResult(0, answers.get(argv[0], ""), "")

    def failures(self):
        return failures.read(self.status, self.cib, Configuration(self.cib)).failures

    def outlook(self):
        """Return the outlook that is published after a long time, None if there is none."""
        now = [0.0]
        retrier = retrier_of(self, lambda: now[0])
        for now[0] in (0.0, 1e6):
            with suppress(HelperError):
                retrier.step(fromstring(tostring(self.status)))
        written = [argv[-1] for argv in self.commands if argv[0] == "crm_attribute"]
        return Outlook(written[-1].split(",")[1]) if written else None

    def is_retried(self):
        self.outlook()
        return self.has_cleaned()

    def has_cleaned(self):
        return any(argv[0] == "crm_resource" or "--delete" in argv for argv in self.commands)


@pytest.fixture
def cluster():
    return Cluster()


def meta(name, value, rule=""):
    return f'<meta_attributes>{rule}<nvpair name="{name}" value="{value}"/></meta_attributes>'


def test_a_failed_start_is_counted_and_then_retried(cluster):
    assert cluster.is_retried()
    counting, _, cleaning = cluster.commands[-3:]
    assert counting[-1] == "web,retry,1,0"
    assert cleaning == ("crm_resource", "--cleanup", "--force", "--resource=web", "--node=n1")


@pytest.mark.parametrize(
    ("path", "name", "value"),
    [
        ("current_dc", "with_quorum", "false"),
        ("cluster_options", "maintenance-mode", "true"),
        *(
            ("node[@name='n2']", e, "true")
            for e in ("unclean", "pending", "shutdown", "maintenance")
        ),
        ("node[@name='n1']", "online", "false"),
        ("resource", "managed", "false"),
        ("resource", "blocked", "true"),
        ("resource", "failed", "true"),
        ("primitive", "id", "renamed"),
    ],
)
def test_no_retry_in_this_state(cluster, path, name, value):
    cluster.find(path).set(name, value)
    assert not cluster.is_retried()


def test_failure_is_left_to_a_timeout_for_the_whole_cluster(cluster):
    cluster.add("rsc_defaults", meta("muster-edition", "2"))
    cluster.add("rsc_defaults", meta("failure-timeout", "150s"))
    assert (cluster.outlook(), cluster.has_cleaned()) == (Outlook.OWN_TIMEOUT, False)


@pytest.mark.parametrize("managed", [True, False])
def test_unit_of_pacemakers_own_class_is_retried_unless_the_cluster_is_foreign(cluster, managed):
    cluster.find("primitive").attrib = {"id": "web", "class": "systemd", "type": "nginx"}
    now = [0.0]
    retrier = retrier_of(cluster, lambda: now[0])
    retrier.seen = Observation(
        0,
        0,
        ring=Ring(1, {1: 1}, 1, 1, quorate=True),
        placement=SimpleNamespace(dc=1),
        status=cluster.status,
        managed=managed,
    )
    for now[0] in (0.0, 1e6):
        retrier.work(retrier.seen)
    assert (cluster.has_cleaned(), bool(cluster.commands)) == (managed, managed)


def test_no_retry_while_a_fence_is_pending(cluster):
    cluster.add("fence_history", '<fence_event status="pending" target="n2"/>')
    assert not cluster.is_retried()


def test_no_retry_during_a_transition(cluster):
    cluster.state = "S_TRANSITION_ENGINE"
    assert not cluster.is_retried()


@pytest.mark.parametrize(
    "tool", ["crm_mon", "cibadmin", "crmadmin", "crm_simulate", "crm_attribute"]
)
def test_no_retry_if_a_tool_fails(cluster, tool):
    cluster.broken = {tool}
    assert not cluster.is_retried()


def test_no_retry_if_the_cluster_changes_during_the_prediction(cluster):
    cluster.meanwhile = lambda: cluster.cib.set("epoch", "2")
    assert not cluster.is_retried()


@pytest.mark.parametrize(
    ("predictions", "outlook"),
    [
        ([START + MOVE], Outlook.DISTURBS),
        ([START, START.replace("start", "stop")], Outlook.DISTURBS),
        ([START, MOVE], Outlook.DISTURBS),
        ([START, "", MOVE], Outlook.DISTURBS),
        ([START, "", '<node_action task="fence (reboot)" node="n1"/>'], Outlook.DISTURBS),
        ([""], Outlook.NO_START),
    ],
)
def test_no_retry_against_the_schedulers_prediction(cluster, predictions, outlook):
    cluster.status.find("resources").append(fromstring(DB))
    cluster.predictions = predictions
    assert (cluster.outlook(), cluster.has_cleaned()) == (outlook, False)


@pytest.mark.parametrize("record", ["entry", "count"])
def test_a_failed_stop_is_never_cleared(cluster, record):
    if record == "entry":
        cluster.find("lrm_rsc_op").set("operation", "stop")
    else:
        cluster.add("instance_attributes", '<nvpair name="fail-count-web#stop_0" value="1"/>')
    assert (cluster.outlook(), cluster.has_cleaned()) == (Outlook.FAILED_STOP, False)


def test_an_ignored_stop_does_not_keep_an_address_from_being_retried(cluster):
    cluster.find("lrm_rsc_op").set("operation", "stop")
    cluster.add("operations", '<op name="stop" interval="0s" on-fail="ignore"/>')
    assert cluster.is_retried()


@pytest.mark.parametrize("value", ["block", "stop", "standby", "fence"])
@pytest.mark.parametrize("place", ["operation", "its meta attributes", "defaults"])
def test_on_fail_is_respected(cluster, value, place):
    if place == "defaults":
        cluster.add("op_defaults", meta("on-fail", value))
    elif place == "operation":
        cluster.add("operations", f'<op name="start" interval="0" on-fail="{value}"/>')
    else:
        cluster.add("operations", f'<op name="start" interval="0">{meta("on-fail", value)}</op>')
    assert (cluster.outlook(), cluster.has_cleaned()) == (Outlook.ON_FAIL, False)


def test_no_retry_whose_failure_would_get_the_node_fenced(cluster):
    cluster.add("operations", '<op name="promote" interval="0" on-fail="fence"/>')
    assert not cluster.is_retried()


def test_an_operation_overrides_the_default_on_fail(cluster):
    cluster.add("op_defaults", meta("on-fail", "block"))
    cluster.add("operations", '<op name="start" interval="0" on-fail="restart"/>')
    assert cluster.is_retried()


@pytest.mark.parametrize(
    ("rule", "applies"),
    [
        ('<rule><rsc_expression type="nginx"/><op_expression name="start"/></rule>', True),
        ('<rule><rsc_expression type="nginx"/><op_expression name="monitor"/></rule>', False),
        ('<rule><rsc_expression type="Filesystem"/></rule>', False),
        ('<rule boolean-op="or"><rsc_expression type="x"/><date_expression/></rule>', True),
    ],
)
def test_default_with_a_rule_holds_only_resources_that_it_may_select(cluster, rule, applies):
    cluster.add("op_defaults", meta("on-fail", "block", rule))
    assert cluster.is_retried() is not applies


@pytest.mark.parametrize("value", ["0", "1h"])
@pytest.mark.parametrize("holder", ["primitive", "group", "rsc_defaults"])
def test_the_owners_failure_timeout_is_respected(cluster, holder, value):
    cluster.add(holder, meta("failure-timeout", value))
    assert (cluster.outlook(), cluster.has_cleaned()) == (Outlook.OWN_TIMEOUT, False)


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_running_resource_is_not_probed_again(cluster, node):
    cluster.find("resource").set("role", "Started")
    cluster.add("resource", f'<node name="{node}"/>')
    [failure] = cluster.failures()
    deleting, resetting = cleanup.commands(failure)
    assert (deleting[0], resetting[0]) == ("cibadmin", "crm_attribute")
    assert deleting[-1].endswith("[@call-id='7']")


@pytest.mark.parametrize(
    ("path", "text", "related"),
    [
        ("constraints", '<rsc_location rsc="db" node="n1"/>', False),
        ("constraints", '<rsc_order first="db" then="web"/>', True),
        ("constraints", '<rsc_colocation rsc="a-tag" with-rsc="db"/>', True),
        ("crm_config", '<nvpair name="placement-strategy" value="balanced"/>', True),
        ("primitive", meta("resource-stickiness", "0"), True),
    ],
)
def test_resources_that_can_affect_each_other_share_a_component(cluster, path, text, related):
    cluster.add("resources", '<primitive id="db"/>')
    cluster.add(path, text)
    configuration = Configuration(cluster.cib)
    assert (configuration.component("db") == configuration.component("web")) is related


def test_marks_survive_the_attribute_and_unreadable_words_are_skipped():
    marks = {("db:1", "n1"): RetryMark(Outlook.DISTURBS, 3, 1)}
    value = f"{retries.value(marks, 'n1')} web,retry,x,1 ,,"
    node = f'<node name="n1"><attribute name="{RETRIES}" value="{value}"/></node>'
    assert read_marks(fromstring(f"<r><node_attributes>{node}</node_attributes></r>")) == marks


@pytest.fixture
def restoring(cluster):
    """The resource runs again, and Pacemaker restores each deleted record of its failure."""
    cluster.find("resource").set("role", "Started")
    cluster.add("resource", '<node name="n1"/>')
    cluster.find("transient_attributes").clear()
    failed = {"operation": "monitor", "interval": "2000", "last-rc-change": "100"}
    cluster.find("lrm_rsc_op").attrib |= failed
    cluster.predictions = []
    return cluster


def play(cluster, meanwhile=lambda: None):
    """Return the number of deleted records and the last outlook, after a long time."""
    now = [0.0]
    retrier = retrier_of(cluster, lambda: now[0])
    for step in range(12):
        now[0] = step * 1000.0
        if step == 6:
            meanwhile()
        retrier.step(fromstring(tostring(cluster.status)))
    deleted = [argv for argv in cluster.commands if "--delete" in argv and "failure" in argv[-1]]
    *_, written = (argv[-1] for argv in cluster.commands if argv[0] == "crm_attribute")
    return len(deleted), Outlook(written.split(",")[1])


def test_record_that_pacemaker_restores_is_deleted_only_once(restoring):
    assert play(restoring) == (1, Outlook.CLEARED)


def test_later_failure_with_the_same_call_id_is_cleared_too(restoring):
    def fail():
        restoring.find("lrm_rsc_op").set("last-rc-change", "900")
        restoring.find("failure").set("last-rc-change", "later")

    assert play(restoring, fail) == (2, Outlook.CLEARED)


def test_restored_hard_failure_stays_visible(restoring):
    restoring.find("lrm_rsc_op").set("rc-code", "5")
    assert play(restoring) == (1, Outlook.RESTORED)


@pytest.mark.parametrize(("passed", "outlook"), [(50, Outlook.RESTORED), (150, Outlook.CLEARED)])
def test_ignored_monitor_stays_visible_while_it_fails(restoring, passed, outlook):
    restoring.add("operations", '<op name="monitor" interval="2s" on-fail="ignore"/>')
    success = f'rc-code="0" op-status="0" last-rc-change="{passed}"'
    restoring.add("lrm_resource", f'<lrm_rsc_op id="web_monitor_2000" {success}/>')
    assert play(restoring) == (1, outlook)


@pytest.mark.parametrize(
    ("outlook", "count", "shown"),
    [("cleared", "", False), ("cleared", 'fail-count="1"', True), ("restored", "", True)],
)
def test_cleared_failure_is_hidden_until_the_resource_fails_again(cluster, outlook, count, shown):
    mark = f'<attribute name="muster-retries" value="web,{outlook},0,0"/>'
    history = f'<resource_history id="web" {count}/>'
    for section, text in (("node_attributes", mark), ("node_history", history)):
        cluster.status.append(fromstring(f'<{section}><node name="n1">{text}</node></{section}>'))
    assert bool(cluster_state.read(cluster.status).failures) == shown
