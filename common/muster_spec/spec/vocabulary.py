"""The option names that Pacemaker defines, each with the type of its value.

Sources: Pacemaker Explained 2.1 and 3.0, pacemaker-fenced(7), pacemaker-schedulerd(7),
pacemaker-controld(7), and the validators of pcs 0.11 and 0.12.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from muster_common.pacemaker.values import parse_boolean
from muster_common.text import durations
from muster_common.text.toml_text import folded
from muster_spec.spec.sections.values import CIB_ID, Scalar
from muster_spec.spec.spelling import SYNONYMS


@dataclass(frozen=True)
class Kind:
    """A type of value.

    Attributes:
        expected: describes it, for error messages.
        read: returns the canonical spelling of a text, or None if it is invalid.
    """

    expected: str
    read: Callable[[str], Scalar | None]


Vocabulary = Mapping[str, Kind]

_PCS_DURATION = r"[0-9]+(?:s|sec|m|min|h|hr)?"
_LONGEST = 2**32 - 1  # milliseconds; Pacemaker keeps intervals in 32 bits


def _integer(text: str, least: int = -(2**31)) -> int | None:
    return int(text) if re.fullmatch(r"[+-]?[0-9]{1,18}", text) and int(text) >= least else None


def _score(text: str) -> Scalar | None:
    word = SYNONYMS.get(text.lower(), text.lower())
    if word in {"infinity", "-infinity"}:
        return word.upper()
    return word if word in {"red", "yellow", "green"} else _integer(text)


def _duration(text: str) -> str | None:
    length = durations.milliseconds(text)
    if length is None or re.fullmatch(_PCS_DURATION, text):
        return None if length is None else text
    if length > _LONGEST:
        return None
    return f"{length}ms" if length % 1000 else f"{length // 1000}s"


def _seconds(text: str) -> int | None:
    length = durations.milliseconds(text)
    return None if length is None or length % 1000 else length // 1000


def _whole_duration(text: str) -> str | None:
    return None if _seconds(text) is None else _duration(text)


def _delay(text: str) -> str | None:
    """Return a fencing delay in seconds, from which muster calculates priority-fencing-delay."""
    seconds = _seconds(text)
    return None if seconds is None else text if text.isdecimal() else f"{seconds}s"


def choice(*words: str) -> Kind:
    """Return the type of an option that has one of these values."""
    known = {folded(word): word for word in words}
    known |= {old: known[new] for old, new in SYNONYMS.items() if new in known}
    return Kind(
        f"{', '.join(words[:-1])} or {words[-1]}",
        lambda text: known.get(folded(text)),
    )


def _named(kinds: Mapping[Kind, str]) -> dict[str, Kind]:
    return {name: kind for kind, names in kinds.items() for name in names.split()}


_EXAMPLES = "such as 30s, 5min or 2h"
TEXT = Kind("text", lambda text: text)
BOOLEAN = Kind("true or false", parse_boolean)
INTEGER = Kind("a whole number", _integer)
COUNT = Kind("a whole number from 0", lambda text: _integer(text, 0))
SCORE = Kind("a whole number, INFINITY or -INFINITY", _score)
DURATION = Kind(f"a duration, {_EXAMPLES}", _duration)
TIMEOUT = Kind(f"a duration in whole seconds, {_EXAMPLES}", _whole_duration)
SECONDS = Kind(TIMEOUT.expected, _seconds)
PERCENTAGE = Kind(
    "a percentage, such as 80%",
    lambda text: text.replace(" ", "") if re.fullmatch(r"[0-9]+ ?%", text) else None,
)
ROLE = choice("Started", "Stopped", "Promoted", "Unpromoted")
_ID = Kind(
    "a letter or _, followed by letters, digits, _, . and -",
    lambda text: text if re.fullmatch(CIB_ID.replace("{0,63}", "*"), text) else None,
)

META: Vocabulary = _named(
    {
        BOOLEAN: "allow-migrate allow-unhealthy-nodes critical globally-unique interleave"
        " is-managed maintenance muster-check-standby"
        " muster-fence-on-disk-failure muster-move-unreachable notify"
        " ordered promotable remote-allow-migrate",
        COUNT: "clone-max clone-min clone-node-max master-max master-node-max promoted-max"
        " promoted-node-max remote-port",
        SCORE: "migration-threshold priority resource-stickiness",
        DURATION: "failure-timeout remote-connect-timeout",
        TEXT: "container-attribute-target provides remote-addr remote-node",
        ROLE: "target-role",
        choice("nothing", "quorum", "fencing", "unfencing"): "requires",
        choice("block", "stop_only", "stop_start", "stop_unexpected"): "multiple-active",
    }
)
CLONE: Vocabulary = {**META, "id": TEXT}
OPERATION: Vocabulary = _named(
    {
        DURATION: "interval start-delay timeout",
        BOOLEAN: "enabled record-pending",
        TEXT: "OCF_CHECK_LEVEL description interval-origin name",
        _ID: "id",
        ROLE: "role",
        choice(
            "ignore", "block", "demote", "stop", "restart", "standby", "fence", "restart-container"
        ): "on-fail",
    }
)
_FENCE_ACTIONS = ("reboot", "off", "on", "list", "monitor", "status")
FENCING: Vocabulary = _named(
    {
        BOOLEAN: "concurrent-fencing disable_timeout skip_os_shutdown",
        SCORE: "stonith-max-attempts",
        TIMEOUT: "priority-fencing-delay stonith-timeout",
        DURATION: " ".join(f"pcmk_{action}_timeout" for action in _FENCE_ACTIONS),
        COUNT: " ".join(f"pcmk_{action}_retries" for action in _FENCE_ACTIONS),
        TEXT: "pcmk_host_argument pcmk_host_list pcmk_host_map "
        + " ".join(f"pcmk_{action}_action" for action in _FENCE_ACTIONS),
        INTEGER: "pcmk_action_limit",
        Kind(TIMEOUT.expected, _delay): "pcmk_delay_max",
        Kind(
            f"{DURATION.expected}, or NODE:DURATION pairs",
            lambda text: text if ":" in text else _duration(text),
        ): "pcmk_delay_base",
        # Options of the fence agents' library, which takes plain seconds only.
        SECONDS: "api_timeout delay login_timeout power_timeout power_wait shell_timeout"
        " stonith_status_sleep",
        choice("stop", "panic"): "fence-reaction",
        choice("reboot", "off", "poweroff"): "stonith-action",
        choice("dynamic-list", "static-list", "status", "none"): "pcmk_host_check",
    }
)
PROPERTY: Vocabulary = _named(
    {
        INTEGER: "cluster-ipc-limit node-action-limit pe-error-series-max pe-input-series-max"
        " pe-warn-series-max",
        SCORE: "batch-limit migration-limit node-health-base node-health-green node-health-red"
        " node-health-yellow",
        TIMEOUT: "cluster-delay cluster-recheck-interval dc-deadtime election-timeout"
        " join-finalization-timeout join-integration-timeout node-pending-timeout"
        " shutdown-escalation shutdown-lock-limit transition-delay",
        PERCENTAGE: "load-threshold",
        BOOLEAN: "enable-acl enable-startup-probes fence-remote-without-quorum shutdown-lock"
        " start-failure-is-fatal stop-orphan-actions stop-orphan-resources symmetric-cluster",
        choice("stop", "freeze", "ignore", "demote", "fence", "suicide"): "no-quorum-policy",
        choice(
            "none", "migrate-on-red", "only-green", "progressive", "custom"
        ): "node-health-strategy",
        choice("default", "utilization", "minimal", "balanced"): "placement-strategy",
    }
)
