"""Why nothing shows that a service's `data` is right: the attribute `UNCONFIRMED`."""

from collections.abc import Iterable
from dataclasses import replace
from urllib.parse import parse_qsl, urlencode

from muster_common.messages.message import Problem
from muster_common.messages.stores import local_data as messages
from muster_common.model.reports.unit_reports import Report

UNOBSERVED, UNWRITTEN = "unobserved", "unwritten"


def encode(kind: str, resource: str, directories: Iterable[str]) -> Report:
    """Return a report."""
    return Report(kind, resource, urlencode({"directories": ", ".join(directories)}))


def describe(report: Report) -> Problem:
    """Return a report as status and the drill show it."""
    fields = {name: messages.printable(text) for name, text in parse_qsl(report.detail)}
    resource, directories = report.unit, fields.get("directories", "its `data`")
    if report.kind == UNOBSERVED:
        return messages.UNOBSERVED(resource=resource, node=report.node, directories=directories)
    problem = messages.UNWRITTEN(resource=resource, directories=directories)
    # During an upgrade, a member of 0.6.0 reports such a directory only here.
    return replace(problem, why=messages.CLUE.format(**fields)) if "clue" in fields else problem
