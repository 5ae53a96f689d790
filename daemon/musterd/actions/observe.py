"""Actions that read this node's identity, spec and token, and discover and greet its peers."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from math import inf

from muster_common import interruption, patience
from muster_common.errors import (
    MetadataError,
    MusterError,
    NoClusterError,
    PeerError,
    SecretMissingError,
    TagsOffError,
)
from muster_common.messages import phases
from muster_common.messages.cloud.aws import SECRET_RESTORED
from muster_common.messages.peers import PEER_ADDRESS_DIFFERS
from muster_common.messages.spec import NO_CLUSTER_NAME
from muster_common.model.cloud import Instance, InstanceState, Node
from muster_spec.protocol.helper_protocol import SurveyParams
from muster_spec.spec.loader import DEFAULT
from muster_spec.spec.schema import DiscoverySource, ScheduledEventsMode, Tags
from muster_spec.spec.tags import CLUSTER_TAG, SIZE_TAG, misspelled, tags_of
from musterd.actions import missing_secret
from musterd.actions.action_spec import ActionSpec, Needs, Progress
from musterd.actions.run_preflight import limits_of
from musterd.actions.tools import Tools
from musterd.events import notices, work
from musterd.events.cloud import InstancesRead, LimitsRead
from musterd.events.event import Event
from musterd.events.node import IdentityRead, PreflightDone, SpecRead, SurveyDone, TokenRead
from musterd.events.peers import HelloReceived
from musterd.events.repairs import Repaired
from musterd.lifecycle import (
    discovery,
    identity,
    membership_inputs,
    next_step,
    readiness,
    scaling_inputs,
)
from musterd.operations import applied_spec
from musterd.preflight import instance_checks
from musterd.state import aws_checks, cluster_peers, fences, provisioned, queries, required
from musterd.state.node_state import Limits, NodeState, Topic
from musterd.status.hello import hello_of

Due = Iterator[tuple[str, float]]

# Seconds between hellos to a peer; changes are sent at once.
GREET_FORMING = 5.0
PASSIVE = 1.3  # interval factor for the second of two nodes, so that the first sends the hello
GREET_FAILED = 2.0  # minimum after an unanswered hello, while forming
READ_ENDING = 2.0  # while resources wait for an instance to finish terminating
SPEC_RETRY = 15.0  # seconds between reads of a spec that cannot be used
SURVEY_EVERY = 30.0  # seconds between surveys of this node while forming
_CHANGE_SETTLED = 10.0  # seconds from a change of the CIB, so that no survey slows a switchover
_MOVE_BEGUN = 2.0  # seconds from a standby or a constraint until the move that it causes shows
TOKEN_EVERY = 3600.0  # seconds between reads of the token's source
LIMITS_EVERY = 15.0  # seconds between checks of the founders' EC2 limits
LIMITS_WELL = 300.0  # the same if there are none
PREFLIGHT_AFTER = 20.0  # seconds with the token; without problems the founders agree by then
PREFLIGHT_LATE = 120.0  # after this they have work to do, which preflight would slow down
PREFLIGHT_EVERY = 60.0


# --- identity, spec and token -----------------------------------------------------------------


def _identity_due(state: NodeState) -> Due:
    if state.node is None or state.node_stale:
        yield "", 0.0


async def _read_identity(
    tools: Tools, _state: NodeState, _target: str, _: Progress
) -> IdentityRead:
    documents = await tools.ports.metadata.documents(identity.PATHS)
    return IdentityRead(identity.node_from(documents, tools.ports.host_name()))


IDENTITY = ActionSpec(
    "identity",
    _identity_due,
    _read_identity,
    Needs.NOTHING,
    done=phases.METADATA_READ,
    reports=1,
)


def _spec_due(state: NodeState) -> Due:
    if state.settings is None or state.spec_stale:
        yield "", SPEC_RETRY if Topic("spec") in state.troubles else 0.0
    elif applied_spec.may_be_outdated(state):
        yield "", SURVEY_EVERY


async def _read_spec(tools: Tools, _state: NodeState, _target: str, _: Progress) -> SpecRead:
    """Read the sources; unreadable tags matter only if no other source provides their values."""
    off: MetadataError | None = None
    tags = Tags()
    given: Mapping[str, str] = {}
    try:
        given = await tools.ports.metadata.tags()
        tags = tags_of(given)
    except MetadataError as error:
        off = error
    try:
        settings = tools.ports.load(tags)
    except NoClusterError as nameless:
        if nameless.code == NO_CLUSTER_NAME.code and (named := misspelled(given, CLUSTER_TAG)):
            raise NoClusterError(named[0]) from None
        if off is None:
            raise
        problem = replace(nameless.problem, why=off.sentence, fix=off.problem.fix)
        raise NoClusterError(problem) from off
    unsaid = settings.origins["cluster.size"] == DEFAULT
    if off is not None and unsaid and not isinstance(off, TagsOffError):
        raise off  # no response is inconclusive: the tag may set another size
    if unsaid and (named := misspelled(given, SIZE_TAG)):
        settings = replace(settings, misread=(*settings.misread, *named))
    return SpecRead(tags, settings, tools.addresses_here(settings.spec))


SPEC = ActionSpec(
    "spec",
    _spec_due,
    _read_spec,
    Needs.NODE,
    done=phases.SPEC_READ,
    reports=1,
    on_failure=work.spec_unreadable,
)


def _survey_due(state: NodeState) -> Due:
    idle = state.step is None and (state.facts_assumed and next_step.of(state).step is None)
    if state.facts is None or state.facts_stale or (idle and not _works_on(state)):
        yield "", 0.0
    elif fences.is_moving(state):
        return
    elif state.move_seen is not None:
        if state.moment.passed(state.move_seen, _MOVE_BEGUN):
            yield "", 0.0
    elif not (queries.founding(state) and next_step.of(state).step):  # a slow node needs no delay
        # Without Pacemaker only the files show whether this node still is a member, and whether an
        # offline one has been marked as leaving.
        whole = state.cluster is not None and not state.cluster.offline
        settled = state.formed and whole and not cluster_peers.is_behind(state)
        settled = settled and not state.facts.moves  # their removal causes no other visible change
        settled = settled and not _may_be_restored(state)
        seldom = (
            patience.DEVICE_SURVEY if state.facts.device.algorithm else patience.SURVEY
        ).seconds
        often = SURVEY_EVERY * (queries.sharing(state) if _founds_well(state) else 1.0)
        yield "", seldom if settled else often


def _may_be_restored(state: NodeState) -> bool:
    """Return True on the conductor after a change of the CIB: it may need the migration again."""
    seen = state.change_seen if cluster_peers.conducts(state) else None
    return seen is not None and state.moment.passed(seen, _CHANGE_SETTLED)


def _founds_well(state: NodeState) -> bool:
    """Return True while a forming cluster has quorum and all of its nodes."""
    cluster = state.cluster
    whole = cluster is not None and cluster.quorate and not cluster.offline
    return whole and queries.founding(state)


def _works_on(state: NodeState) -> bool:
    """Return True if this node soon has another founding step, which a survey would delay."""
    facts = state.facts
    return queries.founding(state) and facts is not None and not (facts.running and facts.trusted)


async def _survey(tools: Tools, state: NodeState, _target: str, _: Progress) -> SurveyDone:
    about = required.identity(state) if state.membership is not None else None
    agent_set = queries.spec_of(state).agent_set
    params = SurveyParams(about, state.tags or Tags(), agent_set, _terminated(state))
    return SurveyDone(await tools.ports.helper.survey(params))


def _terminated(state: NodeState) -> tuple[str, ...]:
    """Return the terminated nodes, so that root can verify them while EC2 still lists them.

    None while EC2 is unreachable: the helper would wait for it and delay other verbs.
    """
    if not state.formed or Topic(INSTANCES.kind) in state.troubles:
        return ()
    nodes = {node.instance_id for node in cluster_peers.everybody(state)}
    return tuple(sorted(nodes & state.candidates.gone))


SURVEY = ActionSpec(
    "survey",
    _survey_due,
    _survey,
    Needs.SPEC,
    exclusive=True,
    done=phases.NODE_SURVEYED,
    reports=1,
    on_start=work.survey_begun,
    on_failure=work.helper_failed,
)


def _token_due(state: NodeState) -> Due:
    every = patience.TOKEN_READ.seconds if state.formed else TOKEN_EVERY
    if state.token is None:
        yield "", 0.0
    # While the cluster's files are written, its keys are derived from one token.
    elif not queries.founding(state) and (
        state.token.doubted or state.moment.passed(state.token.read_at, every)
    ):
        yield "", patience.TOKEN_REREAD.seconds


async def _read_token(tools: Tools, state: NodeState, _target: str, _: Progress) -> Event:
    node, spec = required.node(state), queries.spec_of(state)
    source, is_restored = tools.ports.secrets(spec, node), False
    try:
        token = await source.token()
    except SecretMissingError as missing:
        if state.token is None:
            token = await missing_secret.create(tools, state, source)
        else:
            token = await missing_secret.restore(state, source, missing)
            is_restored = token == state.token.text
    names = await tools.ports.peers.open(token, spec.cluster.name, node.instance_id)
    read = TokenRead(token, names)
    return Repaired(SECRET_RESTORED(node=node.name), result=read) if is_restored else read


TOKEN = ActionSpec("token", _token_due, _read_token, Needs.SPEC, done=phases.TOKEN_READ, reports=1)


# --- other instances --------------------------------------------------------------------------


def _instances_due(state: NodeState) -> Due:
    """Yield the schedule for reading EC2.

    Instances of one launch boot together; reading together would make each wait `READ_EVERY` for
    the second read. The later ones wait a little instead, while they are being prepared.
    """
    stagger = discovery.STAGGER if state.node is not None and state.node.launch_index > 0 else 0.0
    since = state.token.read_at if state.token is not None else state.started
    if not (state.reads or state.moment.passed(since, stagger)):
        return
    if membership_inputs.awaits_end(state):
        yield "", READ_ENDING
    elif membership_inputs.needs_frequent_reads(state) or scaling_inputs.awaits_termination(state):
        yield "", _read_every(state)
    elif aws_checks.doubts_profiles(state):
        yield "", patience.AWS_RECHECK.seconds
    else:
        yield "", patience.INSTANCES_READ.seconds


def _read_every(state: NodeState) -> float:
    """Return the seconds between two reads while a member or founder is missing.

    New instances announce themselves: a request from an unknown instance triggers an immediate
    read.
    """
    unsure = bool(state.candidates.roster) and not (state.formed or state.confirmed_roster)
    roster = state.candidates.roster
    founds = unsure and state.own_id in roster
    if founds and discovery.too_close(state.reads, readiness.peer_reads(state), roster):
        return discovery.CONFIRM_AFTER
    if unsure or cluster_peers.conducts(state):
        return discovery.READ_EVERY
    return discovery.READ_EVERY * queries.sharing(state)


async def _read_instances(
    tools: Tools, state: NodeState, _target: str, _: Progress
) -> InstancesRead:
    spec, node = queries.spec_of(state), required.node(state)
    untagged: tuple[Instance, ...] = ()
    if spec.discovery.source is DiscoverySource.STATIC:
        listed = discovery.from_static(spec.discovery.peers, _as_instance(node))
    else:
        cloud = tools.cloud(node)
        listed = await cloud.instances(spec.discovery.tag, spec.cluster.name)
        members = state.membership.roster if state.membership is not None else ()
        unlisted = discovery.unlisted(listed, state.candidates, members, node.instance_id)
        if unlisted:
            found = await cloud.described(unlisted)
            listed = (*listed, *discovery.ended(found))
            untagged = tuple(one for one in found if one.instance_id in members)
    near = tuple(one for one in listed if one.vpc_id in {"", node.vpc_id})
    return InstancesRead(spec, near, untagged)


def _limits_due(state: NodeState) -> Due:
    """Yield until it is settled whether this node founds or joins a cluster.

    An obstacle can be removed at any time, so the check is repeated.
    """
    about = {one.instance_id for one in _applicants(state)}
    if about:
        again = LIMITS_EVERY if state.limits.errors else LIMITS_WELL
        yield "", again if state.limits.about.issuperset(about) else 0.0


def _applicants(state: NodeState) -> tuple[Instance, ...]:
    """Return the founders as EC2 describes them, or this node where it joins a cluster."""
    static = queries.spec_of(state).discovery.source is DiscoverySource.STATIC
    if static or state.formed or (state.membership is not None and not state.joining):
        return ()
    about = (state.own_id,) if state.joining else provisioned.watched(state)
    return tuple(one for one in state.candidates.instances if one.instance_id in about)


async def _read_limits(tools: Tools, state: NodeState, _target: str, _: Progress) -> LimitsRead:
    spec, instances = queries.spec_of(state), _applicants(state)
    found = await limits_of(tools.cloud(required.node(state)), spec, instances)
    about = frozenset(one.instance_id for one in instances)
    return LimitsRead(spec, Limits(about, instance_checks.errors(found)))


LIMITS = ActionSpec("limits", _limits_due, _read_limits)


def _as_instance(node: Node) -> Instance:
    return Instance(
        instance_id=node.instance_id,
        state=InstanceState.RUNNING,
        created=0.0,
        address=node.address,
        addresses=(node.address,),
        zone=node.zone,
        subnet_id=node.subnet_id,
        vpc_id=node.vpc_id,
    )


def _notices_due(state: NodeState) -> Due:
    if state.formed:
        yield "", patience.NOTICES_READ.seconds


async def _read_notices(
    tools: Tools, state: NodeState, _target: str, _: Progress
) -> notices.NoticesRead:
    try:
        documents = await tools.ports.metadata.documents(interruption.PATHS)
    except MetadataError:  # a formed cluster needs no metadata; keep the known notices
        return notices.NoticesRead(state.notices, state.interruption)
    found = interruption.announced(documents)
    if queries.spec_of(state).auto_scaling.enabled:  # the group waits until the node has left
        found = tuple(one for one in found if one.kind != interruption.GROUP)
    automatic = queries.spec_of(state).scheduled_events.mode is ScheduledEventsMode.STANDBY
    told = notices.notices_from(found, required.node(state).name, automatic=automatic)
    return notices.NoticesRead(told, interruption.imminent(found, tools.ports.clock.wall()))


NOTICES = ActionSpec("notices", _notices_due, _read_notices)


INSTANCES = ActionSpec(
    "instances",
    _instances_due,
    _read_instances,
    done=phases.INSTANCES_READ,
    reports=2,
    from_end=True,
)


def _greetings_due(state: NodeState) -> Due:
    """Yield the peers to greet. The response is a hello too, so one node of each pair sends."""
    for peer in queries.greeted(state):
        topic = Topic("greet", peer)
        every = patience.HELLO.seconds if state.formed else GREET_FORMING
        if topic in state.troubles:
            yield peer, every if state.formed else GREET_FAILED
        else:
            factor = PASSIVE if state.own_id > peer else 1.0
            yield peer, every * factor + _since_greeted(state, peer, topic)


def _since_greeted(state: NodeState, peer: str, topic: Topic) -> float:
    """Return the seconds from this node's last hello to the peer until the peer's last one."""
    heard, attempt = state.hellos.get(peer), state.attempts.get(topic)
    if heard is None or attempt is None or attempt.began == -inf:  # it needs an update
        return 0.0
    return max(0.0, heard.at - attempt.began)


async def greet(tools: Tools, state: NodeState, peer: str, address: str = "") -> HelloReceived:
    """Exchange hellos with a peer, at `address` instead of its own if one is given."""
    own = hello_of(state)
    if own is None:
        raise MusterError(phases.NODE_UNKNOWN())
    known = queries.peers(state).get(peer, "")
    answer = await tools.ports.peers.hello(peer, address or known, own)
    if known and answer.address != known:
        # The founding decision contains these addresses.
        differs = PEER_ADDRESS_DIFFERS(peer=peer, address=known, given=answer.address)
        raise PeerError(differs, rejected=True)
    return HelloReceived(peer, answer)


async def _greet(tools: Tools, state: NodeState, peer: str, _: Progress) -> HelloReceived:
    return await greet(tools, state, peer)


GREET = ActionSpec("greet", _greetings_due, _greet, Needs.TOKEN)


def _preflight_due(state: NodeState) -> Due:
    if state.formed or state.token is None:
        return
    patience = PREFLIGHT_AFTER if state.membership is None else PREFLIGHT_LATE
    if _founds_well(state) or not provisioned.reads_for_all(state):
        patience *= queries.sharing(state)  # each probes its paths to all others
    if state.moment.passed(state.token.read_at, patience):
        yield "", PREFLIGHT_EVERY


async def _preflight(tools: Tools, state: NodeState, _target: str, _: Progress) -> PreflightDone:
    listed = _just_listed(state)
    found = await tools.examinations.ask(lambda: tools.examiner.examine(state, listed))
    return PreflightDone(found.checks)


def _just_listed(state: NodeState) -> tuple[Instance, ...]:
    """Return EC2's latest list while this node polls it frequently, otherwise nothing."""
    static = queries.spec_of(state).discovery.source is DiscoverySource.STATIC
    failing = Topic(INSTANCES.kind) in state.troubles
    if static or failing or not membership_inputs.needs_frequent_reads(state):
        return ()
    return state.candidates.instances


PREFLIGHT = ActionSpec("preflight", _preflight_due, _preflight)
