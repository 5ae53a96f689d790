"""Why a directory in use would not be mounted again: the reports in the attribute `REFUSALS`."""

from collections.abc import Iterable
from urllib.parse import parse_qsl, urlencode

from muster_common.messages.message import Message, Problem
from muster_common.messages.stores.data import START_WOULD_FAIL
from muster_common.model.reports.unit_reports import Report


def encode(users: Iterable[str], problem: Problem) -> Report:
    """Return the report of the data agent's refusal."""
    return Report(problem.code, "+".join(users), urlencode(problem.params))


def describe(report: Report) -> Problem:
    """Return a report as status shows it. A later release may have sent an unknown code."""
    params = {name: x if x.isprintable() else ascii(x) for name, x in parse_qsl(report.detail)}
    message = Message.catalogue.get(report.kind)
    cause = message(**params) if message else Problem("", report.kind, fix="read its status there")
    users = report.unit.replace("+", ", ") or "a service"
    return START_WOULD_FAIL(users=users, node=report.node, why=cause.sentence, fix=cause.fix)
