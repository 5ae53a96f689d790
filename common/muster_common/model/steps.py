"""The helper's verbs, and the next step of a node."""

from dataclasses import dataclass
from enum import StrEnum

from muster_common.messages.message import Problem, Problems


class Verb(StrEnum):
    """The vocabulary of muster-helper; nothing else runs as root for muster."""

    SURVEY = "survey"
    PREPARE = "prepare"
    VALIDATE = "validate"
    LAY = "lay"
    TRUST = "trust"
    START = "start"
    BUILD = "build"
    CONFIGURE = "configure"
    PROBE_FENCING = "probe-fencing"
    FENCE = "fence"
    OFFER = "offer"
    ADMIT = "admit"
    EXPEL = "expel"
    WITHDRAW = "withdraw"
    ADD_REMOTE = "add-remote"
    REMOVE_REMOTE = "remove-remote"
    COMPARE = "compare"
    APPLY = "apply"
    DRAIN = "drain"
    REBOOT = "reboot"
    RESUME = "resume"
    EXPORT = "export"
    ADOPT = "adopt"
    TAKE_SPEC = "take-spec"
    SHARE_SPEC = "share-spec"
    INHERIT_SPEC = "inherit-spec"
    SHARE_FILES = "share-files"
    RESTORE_FILES = "restore-files"
    AVOID = "avoid"
    MIGRATE = "migrate"
    TAKE_OVER = "take-over"
    DEPART = "depart"
    REPAIR = "repair"


@dataclass(frozen=True)
class Step:
    """One verb this node's helper is to perform next, and why.

    `target` is the instance id of the node it is about, where that is another one.
    """

    verb: Verb
    why: Problem
    target: str = ""


@dataclass(frozen=True)
class NextStep:
    """This node's next step or the reason for waiting; neither when all is done."""

    step: Step | None = None
    waiting_for: Problems = ()
    blocked: Problems = ()  # need an administrator
