"""A drill's plan and report as JSON documents. The text and the page are made from these."""

import re
from collections.abc import Sequence
from datetime import UTC, datetime

from muster.drill import outages, sequence
from muster.drill.data import Evidence, Fate, Finding
from muster.drill.outages import Outage, Sample
from muster.drill.plan import TESTS, Action, Plan, Step
from muster.drill.sequence import Outcome, Record, Result
from muster_api.constants import SCHEMA
from muster_api.json_fields import Document
from muster_common.messages import drill as messages
from muster_common.messages.message import Problem, Problems
from muster_common.redaction import redact, redact_check

PASSED, FAILED, INTERRUPTED, UNFINISHED = "passed", "failed", "interrupted", "unfinished"
_ACCOUNT = re.compile(r"(arn:aws[\w-]*:[\w-]*:[\w-]*:)[0-9]{12}")


def clean(words: str) -> str:
    """Return text from other programs without secrets and account ids."""
    return _ACCOUNT.sub(r"\1(hidden)", redact(words))


def of_plan(plan: Plan, interval: float) -> dict[str, object]:
    """Return what the user confirms; `interval` is the client's, in seconds."""
    return {
        "schema": SCHEMA,
        "plan": plan.name,
        "cluster": plan.cluster,
        "service": plan.service,
        "node": plan.node,
        "target_seconds": plan.target,
        "probe": _probe(plan, interval),
        "data": _places(plan),
        "steps": [_step(step) | _problem(step.skipped) for step in plan.steps],
        "notes": list(map(_problem, plan.notes)),
        "placement": {"before": dict(plan.before.placement)},
    }


def of_record(
    plan: Plan, record: Record, interval: float, samples: Sequence[Sample], now: float
) -> dict[str, object]:
    """Return the report of a drill that has ended, or its state so far."""
    tests = [each for each in record.outcomes if each.step.action in TESTS]
    measured = [sequence.total(each.outages) for each in tests if each.outages is not None]
    longest, notes = max(measured, default=None), list(plan.notes)
    if measured and any(moment.holder == plan.node for moment in record.moments):
        notes.append(messages.DRILL_CLIENT_ON_HOLDER(node=plan.node))
    counts = {"sent": len(samples), "failed": sum(bool(each.error) for each in samples)}
    return of_plan(plan, interval) | {
        "began": stamp(record.began),
        "ended": stamp(now),
        "verdict": verdict(record),
        "summary": clean(_summary(plan, record, longest)),
        "longest_outage_seconds": longest,
        "probe": _probe(plan, interval) | counts,
        "data": _places(plan) | _finding(record.data),
        "steps": list(map(_outcome, record.outcomes)),
        "outages": list(map(_outage, outages.find(samples, record.began, now))),
        "restored": record.leftovers == (),
        "leftovers": list(map(_problem, record.leftovers or ())),
        "cleared": list(map(clean, dict.fromkeys(record.cleared))),
        "notes": list(map(_problem, notes)),
        "placement": {
            "before": dict(plan.before.placement),
            "after": dict(record.after.placement) if record.after else {},
        },
        "changes": [
            {"at": stamp(each.at), "holder": each.holder, "offline": list(each.offline)}
            for each in record.moments
        ],
    }


def add_warnings(found: Document, warnings: Problems) -> Document:
    """Return a plan or a report with these warnings."""
    return {**found, "warnings": list(map(_problem, warnings))} if warnings else found


def verdict(record: Record) -> str:
    """Return `PASSED` only if every step that applies has passed, and nothing is left over."""
    results = {each.result for each in record.outcomes}
    if record.leftovers is None:
        return UNFINISHED
    if record.leftovers or Result.FAILED in results:
        return FAILED
    return INTERRUPTED if Result.NOT_RUN in results else PASSED


def describe(step: Step) -> str:
    """Return what a step does."""
    if step.skipped:
        return ""
    return {
        Action.MOVE: f"move {step.resource} to {step.node}",
        Action.KILL: f"kill the processes of {step.resource} on {step.node} with SIGKILL",
        Action.CRASH: f"stop the instance of {step.node} without a shutdown, and await its return",
        Action.PREPARE: f"move {step.resource} to {step.node}, for the next step",
        Action.RESTORE: f"move {step.resource} back to {step.node}",
    }[step.action]


def stamp(moment: float) -> str:
    """Return a time as RFC 3339, in UTC."""
    return datetime.fromtimestamp(moment, UTC).isoformat(timespec="milliseconds")[:-6] + "Z"


def _summary(plan: Plan, record: Record, longest: float | None) -> str:
    failed = next((each for each in record.outcomes if each.result is Result.FAILED), None)
    results = [each.result for each in record.outcomes if each.step.action in TESTS]
    parts = [f"{results.count(Result.PASSED)} of {len(plan.steps)} steps passed"]
    if skipped := results.count(Result.SKIPPED):
        parts[0] += f", {skipped} skipped"
    if failed is not None and failed.problem is not None:
        parts.append(f"the {failed.step.action} step failed: {failed.problem.what}")
    elif longest is not None:
        target = "no target was set" if plan.target is None else f"the target is {plan.target:g} s"
        parts.append(f"their longest outage was {longest:.1f} s, and {target}")
    places = " and ".join(store.place for store in plan.stores)
    if record.data.evidence is Evidence.FILES:
        parts.append(f"the service kept its files in {places}")
    elif record.data.evidence is Evidence.TOKEN:
        parts.append(f"only the drill's token in {places} was proven, not the service's data")
    elif record.data.fate is Fate.KEPT:
        parts.append(f"what it wrote to {places} was kept")
    elif record.data.fate is Fate.UNPROVEN and plan.service:
        parts.append("the service's data is not proven")
    if record.leftovers is not None:
        parts.append(f"the cluster is {'NOT ' if record.leftovers else ''}as it was found")
    return "; ".join(parts)


def _probe(plan: Plan, interval: float) -> dict[str, object]:
    targets = [clean(redact_check(each)) for each in plan.probe.targets]
    return {"kind": plan.probe.kind, "targets": targets, "interval_seconds": interval}


def _places(plan: Plan) -> dict[str, object]:
    return {"places": [store.place for store in plan.stores]}


def _finding(finding: Finding) -> dict[str, object]:
    result = {"result": str(finding.fate), "evidence": str(finding.evidence or "")}
    return {**result, **_problem(finding.problem), "notes": list(map(_problem, finding.notes))}


def _step(step: Step) -> dict[str, object]:
    return {"name": str(step.action), "description": describe(step), "node": step.node}


def _outcome(outcome: Outcome) -> dict[str, object]:
    found = outcome.outages
    return {
        **_step(outcome.step),
        "result": str(outcome.result),
        **_problem(outcome.problem),
        "to": outcome.holder,
        "data": str(outcome.data or ""),
        "began": None if outcome.began is None else stamp(outcome.began),
        "ended": None if outcome.ended is None else stamp(outcome.ended),
        "outage_seconds": None if found is None else sequence.total(found),
        "outages": list(map(_outage, found or ())),
    }


def _outage(one: Outage) -> dict[str, object]:
    return {"began": stamp(one.began), "ended": stamp(one.ended), "seconds": round(one.seconds, 1)}


def _problem(problem: Problem | None) -> dict[str, object]:
    if problem is None:
        return {"code": "", "detail": "", "fix": ""}
    return {"code": problem.code, "detail": clean(problem.sentence), "fix": clean(problem.fix)}
