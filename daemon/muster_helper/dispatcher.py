"""The verbs: the parameters of each, its function, and the node states in which it may run."""

import json
import re
from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import Any

from pydantic import ValidationError

from muster_common.messages.cluster.files import VERB_NOT_FOR_NODE
from muster_common.messages.cluster.membership import JOIN_NOT_UNDONE
from muster_common.messages.cluster.running import CLUSTER_NOT_RUNNING
from muster_common.messages.message import Message
from muster_common.model.config_diff import Comparison
from muster_common.model.repair import RepairResult
from muster_common.model.steps import Verb
from muster_helper.bootstrap import trial_build
from muster_helper.bootstrap.authorize_pcs import trust
from muster_helper.bootstrap.build_cib import build
from muster_helper.bootstrap.push_cib import configure
from muster_helper.bootstrap.start_cluster import start
from muster_helper.bootstrap.write_cluster_files import lay
from muster_helper.checks.guards import malformed, refuse, unless_free
from muster_helper.checks.node_state import NodeState, state_of
from muster_helper.checks.snapshot import Snapshot
from muster_helper.host_setup.prepare_node import prepare
from muster_helper.maintenance.adopt_cluster import adopt
from muster_helper.maintenance.apply_plan import apply
from muster_helper.maintenance.avoid_interruption import avoid
from muster_helper.maintenance.diff_config import compare
from muster_helper.maintenance.export_cluster import export
from muster_helper.maintenance.fence_node import fence
from muster_helper.maintenance.follow_group import depart, take_over
from muster_helper.maintenance.inherit_spec import inherit, share
from muster_helper.maintenance.migrate_cib import migrate
from muster_helper.maintenance.probe_fencing import probe
from muster_helper.maintenance.reboot_node import drain, reboot, resume
from muster_helper.maintenance.restore_files import restore_files, share_files
from muster_helper.maintenance.take_spec import take
from muster_helper.membership import add_remote, remove_remote
from muster_helper.membership.add_node import admit
from muster_helper.membership.join_token import offer, withdraw
from muster_helper.membership.remove_node import expel
from muster_helper.membership.repair import repair
from muster_helper.survey import survey
from muster_helper.system import durability
from muster_helper.system.node import Host
from muster_spec.protocol.cluster_export import ClusterExport
from muster_spec.protocol.helper_protocol import (
    AddRemoteParams,
    AdmitParams,
    ApplyParams,
    AvoidParams,
    CompareParams,
    ConfigureParams,
    DepartParams,
    Done,
    ExpelParams,
    ExportParams,
    FenceParams,
    Identity,
    InheritSpecParams,
    LayParams,
    OfferParams,
    PrepareParams,
    ProbeParams,
    ProbeResult,
    RebootParams,
    RepairParams,
    RestoreFilesParams,
    SharedSpec,
    ShareFilesParams,
    ShareSpecParams,
    StartParams,
    SurveyParams,
    TakeOverParams,
    TakeSpecParams,
    TrustParams,
    ValidateParams,
    ValidateResult,
    WithdrawParams,
)
from muster_spec.protocol.node_facts import NodeFacts
from muster_spec.shapes import adapter

Result = (
    ValidateResult
    | NodeFacts
    | Done
    | ProbeResult
    | Comparison
    | ClusterExport
    | SharedSpec
    | RepairResult
)

_ODD = re.compile(r"[^A-Za-z0-9_.-]")  # in an unknown key, which goes into the journal


@dataclass(frozen=True)
class Entry:
    """One verb.

    Attributes:
        params: the shape of its parameters.
        perform: its function.
        states: where it may run; in any other state it is refused before `perform` is called.
        refusal: a more specific message for that refusal, with the parameter `node`.
    """

    params: type[Any]
    perform: Callable[[Host, Any], Result]
    states: frozenset[NodeState]
    refusal: Message | None = None


BLANK = frozenset({NodeState.BLANK})
FOUNDER = frozenset({NodeState.FOUNDER})
MEMBER = frozenset({NodeState.MEMBER})
REMOTE = frozenset({NodeState.REMOTE})
ANY = frozenset(NodeState)

VERBS: dict[Verb, Entry] = {
    Verb.SURVEY: Entry(SurveyParams, survey, ANY),
    Verb.PREPARE: Entry(PrepareParams, prepare, ANY),
    Verb.VALIDATE: Entry(ValidateParams, trial_build.validate, ANY),
    Verb.LAY: Entry(LayParams, lay, BLANK | FOUNDER | MEMBER),
    Verb.START: Entry(StartParams, start, FOUNDER | MEMBER),
    Verb.BUILD: Entry(ConfigureParams, build, FOUNDER | MEMBER),
    Verb.CONFIGURE: Entry(ConfigureParams, configure, MEMBER),
    Verb.TRUST: Entry(TrustParams, trust, FOUNDER | MEMBER | REMOTE),
    Verb.PROBE_FENCING: Entry(ProbeParams, probe, FOUNDER | MEMBER),
    Verb.FENCE: Entry(FenceParams, fence, MEMBER),
    Verb.OFFER: Entry(OfferParams, offer, BLANK | FOUNDER),
    Verb.ADMIT: Entry(AdmitParams, admit, MEMBER),
    Verb.EXPEL: Entry(ExpelParams, expel, MEMBER),
    Verb.WITHDRAW: Entry(WithdrawParams, withdraw, BLANK | FOUNDER | REMOTE, JOIN_NOT_UNDONE),
    Verb.ADD_REMOTE: Entry(AddRemoteParams, add_remote.add, MEMBER),
    Verb.REMOVE_REMOTE: Entry(ExpelParams, remove_remote.remove, MEMBER),
    Verb.REPAIR: Entry(RepairParams, repair, MEMBER),
    Verb.COMPARE: Entry(CompareParams, compare, MEMBER),
    Verb.APPLY: Entry(ApplyParams, apply, MEMBER),
    Verb.MIGRATE: Entry(ConfigureParams, migrate, MEMBER),
    Verb.DRAIN: Entry(RebootParams, drain, MEMBER),
    Verb.REBOOT: Entry(RebootParams, reboot, MEMBER | REMOTE),
    Verb.RESUME: Entry(RebootParams, resume, MEMBER | REMOTE),
    Verb.EXPORT: Entry(ExportParams, export, MEMBER),
    Verb.ADOPT: Entry(ConfigureParams, adopt, MEMBER),
    Verb.TAKE_SPEC: Entry(TakeSpecParams, take, MEMBER | REMOTE),
    Verb.SHARE_SPEC: Entry(ShareSpecParams, share, MEMBER),
    Verb.INHERIT_SPEC: Entry(InheritSpecParams, inherit, BLANK | FOUNDER),
    Verb.SHARE_FILES: Entry(ShareFilesParams, share_files, MEMBER),
    Verb.RESTORE_FILES: Entry(RestoreFilesParams, restore_files, BLANK | FOUNDER | MEMBER),
    Verb.AVOID: Entry(AvoidParams, avoid, MEMBER | REMOTE),
    Verb.TAKE_OVER: Entry(TakeOverParams, take_over, MEMBER),
    Verb.DEPART: Entry(DepartParams, depart, MEMBER),
}

# The verbs that lead a new node into its cluster.
_SETUP = frozenset({Verb.PREPARE, Verb.LAY, Verb.OFFER, Verb.START})
# The verbs in which other programs write cluster files. Fences and repairs wait for no disk.
_DURABLE = _SETUP | {
    Verb.CONFIGURE, Verb.TRUST, Verb.ADMIT, Verb.EXPEL, Verb.WITHDRAW, Verb.ADD_REMOTE,
    Verb.REMOVE_REMOTE, Verb.APPLY, Verb.ADOPT, Verb.RESTORE_FILES, Verb.MIGRATE,
}  # fmt: skip


@dataclass(frozen=True)
class Request:
    """A validated request."""

    verb: Verb
    params: Any

    def perform(self, host: Host) -> dict[str, Any]:
        """Perform the verb and return its result as plain values."""
        _unless_allowed(host, self.verb, getattr(self.params, "identity", None))
        host.reach(f"{self.verb}:before")
        if self.verb in _SETUP and not host.paths.cluster_mark.exists():
            durability.sync_system(host.paths)
        result = asdict(VERBS[self.verb].perform(host, self.params))
        if self.verb in _DURABLE:
            durability.sync_cluster_files(host.paths)
        host.reach(f"{self.verb}:after")
        return result


def _unless_allowed(host: Host, verb: Verb, identity: Identity | None) -> None:
    """Refuse a verb that is not declared for the state of this node.

    The identity only chooses the message.
    """
    entry = VERBS[verb]
    if entry.states == ANY:  # `survey` must respond without further waiting
        return
    found = Snapshot(host, identity)
    state = state_of(found)
    if state in entry.states:
        return
    if entry.refusal is not None:
        refuse(entry.refusal(node=host.name))
    if NodeState.BLANK in entry.states:
        unless_free(found)  # raises a more specific error
    if state in BLANK | FOUNDER and NodeState.MEMBER in entry.states:
        refuse(CLUSTER_NOT_RUNNING())
    refuse(VERB_NOT_FOR_NODE(verb=verb, node=host.name, state=state))


def validate(request: object) -> Request:
    """Return the request if its verb, keys and values conform to `helper_protocol`.

    Raises:
        HelperError: the request is invalid. The error quotes no values, as some are secret.
    """
    if not isinstance(request, dict) or set(request) != {"verb", "params"}:
        raise malformed("it must have exactly the keys verb and params")
    try:
        verb = Verb(request["verb"])
    except ValueError:
        raise malformed(f"the verbs are {', '.join(VERBS)}") from None
    try:
        # Validate as JSON: only then does strict mode accept an array as a tuple and reject "1" as
        # a number.
        given = json.dumps(request["params"])
        params = adapter(VERBS[verb].params).validate_json(given, strict=True)
    except ValidationError as invalid:
        first = invalid.errors(include_input=False, include_url=False, include_context=False)[0]
        key = ".".join(_ODD.sub("?", str(part)[:40]) for part in first["loc"])
        # Messages of ipaddress and others repeat the value.
        why = "it is malformed" if first["type"] == "value_error" else first["msg"]
        raise malformed(f"{verb}: {key or 'params'}: {why}") from None
    return Request(verb, params)
