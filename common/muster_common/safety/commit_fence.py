"""Where a fence may end once its target can commit nothing, before EC2 has stopped it (ADR 94)."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import NamedTuple
from xml.etree.ElementTree import Element

from muster_common.pacemaker import cib_reader
from muster_common.pacemaker.values import is_false, is_true

_GUARDED_MARK = 6  # under a lower one, a member that is not upgraded votes without the guard
SWITCH = "wait_for_stop"  # the option of fence_muster that turns it off
AGENT = "fence_muster"
_DEVICES = frozenset({AGENT, "fence_muster_watchdog"})
_DATABASE = "postgresql"
# A lost node can take one of these back only by an action that the holder's monitor undoes.
_ADDRESSES = frozenset({"muster:awsaddress", "muster:balancer", "heartbeat:aws-vpc-route53"})
# These release the locks of a node as soon as Pacemaker reports its fence.
_LOCK_MANAGERS = frozenset({"controld", "dlm", "dlm.service", "o2cb", "lvmlockd", "clvm"})
_CLUSTER_FILE_SYSTEMS = frozenset({"gfs2", "ocfs2"})
_POLICIES = frozenset({"", "stop", "demote", "suicide", "fence"})  # no-quorum-policy
_MIN_MEMBERS = 3
_PRIMITIVES = "configuration/resources//primitive"
RUNNING = frozenset(
    {("start", "0"), ("promote", "0"), ("demote", "0"), ("monitor", "0"), ("monitor", "8")}
)


class Setup(NamedTuple):
    """What matters of a spec or a CIB.

    Attributes:
        switches: the values of `SWITCH`. Like the next four, each that may come into force.
            All but the policies are those of the database and its addresses.
        lockers: the resources for which `shares_locks` holds.
    """

    size: int
    has_database: bool
    has_remotes: bool
    has_notifications: bool
    fence_agents: Collection[str]
    switches: Collection[str]
    min_copies: Collection[str]
    policies: Collection[str]
    requires: Collection[str]
    recoveries: Collection[str]
    lockers: Collection[str]

    def find_obstacles(self) -> Iterator[str]:
        """Yield why a fence must wait for EC2."""
        if not self.has_database:
            yield "the cluster has no ocf:muster:postgresql"
            return
        if self.size < _MIN_MEMBERS:
            yield "the cluster has fewer than three members"
        if self.has_remotes:
            yield "the cluster has remote nodes"
        if any(each.lstrip("0") == "1" for each in self.min_copies):
            yield "min_copies is 1"
        yield from self._find_changed_defaults()

    def _find_changed_defaults(self) -> Iterator[str]:
        if AGENT not in self.fence_agents or not _DEVICES.issuperset(self.fence_agents):
            yield f"a fence device has another agent than {AGENT}"
        if not all(is_false(each) for each in self.switches if each):
            yield f"{SWITCH} is set"
        if any(each.lower() not in _POLICIES for each in self.policies):
            yield "no-quorum-policy keeps the primary running"
        if any(each.lower() in {"nothing", "quorum"} for each in self.requires):
            yield "the database or its address requires no fencing"
        if any(each.lower() in {"block", "stop_only"} for each in self.recoveries):
            yield "multiple-active would not recover an address"
        if not self.has_notifications:
            yield "the database's clone does not set notify=true"
        if self.lockers:
            yield f"{min(self.lockers)} takes every fence as proof that the node is off"


def shares_locks(agent_type: str, options: Mapping[str, object]) -> bool:
    """Return True for a cluster lock manager, or a file system that uses one."""
    names = {agent_type, options.get("unit")}
    return bool(names & _LOCK_MANAGERS) or options.get("fstype") in _CLUSTER_FILE_SYSTEMS


def find_database(cib: Element) -> Element | None:
    """Return the first database's primitive."""
    return cib.find(f"{_PRIMITIVES}[@provider='muster'][@type='{_DATABASE}']")


def obstacles(cib: Element) -> tuple[str, ...]:
    """Return why a fence must wait for EC2. Administrators can change what the spec says."""
    database, own = find_database(cib), _list_own(cib)
    tops = [x for x in cib.iterfind("configuration/resources/*") if not {*x}.isdisjoint(own)]
    defaults = cib.findall("configuration/rsc_defaults")
    agents = {each: _read_agent(cib, each) for each in cib.iterfind(_PRIMITIVES)}
    everywhere = cib.findall("configuration")

    def values(name: str, owners: Iterable[Element], below: str = "*") -> list[str]:
        path = f"{below}/nvpair[@name='{name}']"
        return [each.get("value", "") for owner in owners for each in owner.iterfind(path)]

    clone = [each for each in tops if each.tag != "group" and database in [*each]]
    notifications = values("notify", clone) or values("notify", defaults)
    setup = Setup(
        size=len(cib_reader.node_names(cib)),
        has_database=database is not None,
        has_remotes=("ocf", "pacemaker", "remote") in agents.values(),
        has_notifications=bool(clone and notifications) and all(map(is_true, notifications)),
        fence_agents=[name for standard, _, name in agents.values() if standard == "stonith"],
        switches=values(SWITCH, everywhere, ".//*"),
        min_copies=values("min_copies", own),
        policies=values("no-quorum-policy", everywhere, "crm_config/*"),
        requires=values("requires", (*own, *tops, *defaults)),
        recoveries=values("multiple-active", (*own, *tops, *defaults)),
        lockers=[
            each.get("id", "")
            for each, (_, _, name) in agents.items()
            if shares_locks(name, cib_reader.pairs(each, "instance_attributes"))
        ],
    )
    found = tuple(setup.find_obstacles())
    if setup.has_database and cib_reader.stored_mark(cib) < _GUARDED_MARK:
        return ("the cluster's configuration is not migrated yet", *found)
    return found


def list_promoted(cib: Element, database: str) -> frozenset[str]:
    """Return the nodes, lost ones too, that are promoted and have not begun a demotion."""
    return frozenset(
        state.get("uname", "")
        for state in cib.iterfind("status/node_state")
        for history in state.iterfind(f"lrm/*/lrm_resource[@id='{database}']")
        if _read_last_result(history) in {("promote", "0"), ("monitor", "8")}
    )


def is_left_active(state: Element, database: str, *, may_expire: bool = False) -> bool:
    """Return True if a node counts as down, but Pacemaker fences it for the database's server.

    A new DC sets `expected` to down for a lost node that it has not seen join (`join_make_offer`).
    Callers wait for that fence, so a history that may lead to none counts as inactive.
    `may_expire` says that there is a `failure-timeout`, which also expires pending actions.
    """
    if state.get("expected") != "down":
        return False
    pending, last = _read_actions(state, database)
    if pending:  # as in Pacemaker's `process_pending_action`
        return pending <= {"start", "promote"} and not may_expire
    return last in RUNNING


def is_left_changing_role(state: Element, database: str) -> bool:
    """Return True if a node counts as down, but its last change of role has not succeeded.

    A request to shut down sets `expected` to down too. Pacemaker then takes a pending demotion,
    or a failure that has expired, for an inactive server, and promotes another without a fence.
    """
    if state.get("expected") != "down" or state.get("join") == "member":
        return False
    pending, (action, status) = _read_actions(state, database)
    has_failed = action in {"promote", "demote", "stop"} and status != "0"
    return has_failed or not pending.isdisjoint({"promote", "demote"})


def _read_actions(state: Element, database: str) -> tuple[set[str], tuple[str, str]]:
    history = state.find(f"lrm/*/lrm_resource[@id='{database}']")
    return read_actions(Element("lrm_resource") if history is None else history)


def read_actions(history: Element) -> tuple[set[str], tuple[str, str]]:
    """Return a resource's pending actions, and the last finished one with its exit status."""
    # A recurring monitor's failure stops nothing.
    entries = history.findall("lrm_rsc_op[@interval='0']")
    # The DC records its own timeout without a call id, and no later result replaces this copy.
    waiting = [each for each in entries if each.get("call-id") == "-1"]
    if [each.get("id") for each in waiting] == [f"{history.get('id')}_last_failure_0"]:
        entries.remove(waiting[0])
    results = [
        (int(each.get("call-id", "0")), each.get("operation", ""), each.get("rc-code", ""))
        for each in entries
    ]
    _, action, status = max((each for each in results if each[0] >= 0), default=(0, "", ""))
    return {name for call, name, _ in results if call < 0}, (action, status)


def list_covered(cib: Element) -> set[str]:
    """Return the primitives that need no hold: the database, its addresses, and fence devices."""
    devices = (x for x in cib.iterfind(_PRIMITIVES) if _read_agent(cib, x)[0] == "stonith")
    return {each.get("id", "") for each in (*devices, *_list_own(cib))}


def is_database(cib: Element, primitive: Element) -> bool:
    """Return True for a primitive of muster's PostgreSQL."""
    return _read_agent(cib, primitive) == ("ocf", "muster", _DATABASE)


def _list_own(cib: Element) -> list[Element]:
    """Return the database's primitive, and those of the addresses that are placed with it."""
    database, tops = find_database(cib), cib.findall("configuration/resources/*")
    clones = {top.get("id") for top in tops if database in top.findall("primitive")}
    placed = {
        each.get("rsc")
        for each in cib.iterfind("configuration/constraints/rsc_colocation")
        if each.get("with-rsc") in clones and each.get("score", "").lstrip("+") == "INFINITY"
    }
    return [
        each
        for top in tops
        for each in top.iter("primitive")
        if each is database or (_is_address(each) and placed & {top.get("id"), each.get("id")})
    ]


def _read_agent(cib: Element, primitive: Element) -> tuple[str, str, str]:
    if template := primitive.get("template"):
        found = cib.find(f"configuration/resources/template[@id='{template}']")
        primitive = primitive if found is None else found
    return primitive.get("class", ""), primitive.get("provider", ""), primitive.get("type", "")


def _is_address(primitive: Element) -> bool:
    return f"{primitive.get('provider')}:{primitive.get('type')}" in _ADDRESSES


def _read_last_result(history: Element) -> tuple[str, str] | None:
    """Return the last action and its exit status; None while one that changes the role runs."""
    results = []
    for each in history.iterfind("lrm_rsc_op"):
        call, action = int(each.get("call-id", "-1")), each.get("operation", "")
        if call >= 0:
            results.append((call, (action, each.get("rc-code", ""))))
        elif action != "monitor":
            return None
    return max(results)[1] if results else None
