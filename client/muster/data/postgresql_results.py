"""Turns the replies of the PostgreSQL agent into the results and errors of `muster data`."""

import shlex
from datetime import UTC, datetime

from muster.data.model import ACCEPT_IMPERFECT, DAMAGED, READY, Observation, Report, RestorePoint
from muster.data.text import describe_observation, format_time
from muster.errors import ClientError
from muster_api.json_fields import Document, flag, number, part, text, texts


def parse_point(row: Document) -> RestorePoint:
    """Return a backup, or the data that a restore has replaced."""
    label = "replaced by a restore" if flag(row, "is_replaced") else text(row, "label")
    state = DAMAGED if flag(row, "is_damaged") else READY
    return RestorePoint(text(row, "id"), number(row, "time"), state, label)


def parse_observation(reply: Document) -> Observation:
    """Return the findings of an examination."""
    point, last_commit = parse_point(part(reply, "backup")), number(reply, "last_commit")
    return Observation(point, last_commit or None, texts(reply, "checks"), texts(reply, "defects"))


def describe_data(subject: str, reply: Document, moment: float) -> Report:
    """Return what a restored database has. `moment` is the time that was asked for."""
    seen = parse_observation(reply)
    held = "an imperfect copy" if seen.defects else "the data"
    commit = "the replay found no commit after the backup"
    if seen.time is not None:
        commit = f"the last replayed commit is of {_format_exactly(seen.time)}"
    first = f"{subject} has {held} of {format_time(moment)}; {commit}"
    return Report([first, *describe_observation(seen)], seen)


def build_error(what: str, store: str, step: str, reply: Document) -> ClientError:
    """Return a step's failure, with what can be restored instead."""
    why, cause, other = text(reply, "error"), text(reply, "cause"), part(reply, "alternative")
    words = ["list", store]
    if other:
        moment = _format_exactly(number(other, "time"))
        target = ["--point", text(other, "id")] if text(other, "id") else ["--time", moment]
        words = ["restore", store, *target, *(["--beside"] if step == "beside" else [])]
    if cause == "room":
        why += ". Grow the volumes with `muster data grow`, or delete replaced data"
        words = ["cleanup", store, "--replaced"]
    elif cause == "unreadable":
        why += ". Repeat the command once the archive is readable, or restore earlier data"
    elif cause == "defect":
        why += f". {ACCEPT_IMPERFECT} takes the copy as it is"
        why += "; earlier data can be restored instead" if other else ""
    else:
        fix = "remove that cause, and repeat the command; `muster status` may show more"
        if cause == "standby":
            fix = (
                "start a standby, or make room with `muster data grow` or `muster data cleanup"
                f" --replaced`; {ACCEPT_IMPERFECT} switches regardless"
            )
        return ClientError(what, why=why, fix=fix)
    return ClientError(what, why=why, fix=shlex.join(("sudo", "muster", "data", *words)))


def _format_exactly(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
