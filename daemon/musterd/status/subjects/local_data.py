"""Findings from what the supervisors report about files that would not follow a service."""

import re
import shlex
from collections.abc import Iterable, Iterator
from dataclasses import asdict
from pathlib import PurePosixPath

from muster_common.messages.message import Problem
from muster_common.messages.stores import local_data as messages
from muster_common.model.cluster import ClusterState
from muster_common.model.reports import unconfirmed
from muster_common.model.reports.local_data import OF_MOUNTS, Cause, LocalData
from muster_common.text.toml_writer import format_value
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Data, Resource, is_plain_path
from muster_spec.tables.data import validation
from musterd.state import needed_copies
from musterd.state.node_state import NodeState


def findings(state: NodeState) -> Iterator[Problem]:
    """Yield one finding for each report."""
    spec = state.settings.spec if state.settings is not None else None
    if (cluster := state.cluster) is not None:
        marks = needed_copies.list_local_data(state)
        for mark in marks:
            yield _describe(mark, spec, _find_rivals(mark, marks, cluster))
        misplaced = {(mark.node, mark.resource) for mark in marks if mark.is_error}
        for report in cluster.unconfirmed:
            if (report.node, report.unit) not in misplaced:
                yield unconfirmed.describe(report)
        yield from _find_remote(spec, cluster) if spec else ()
        for start in (each for each in cluster.older_copies if each.at > cluster.acknowledged):
            yield messages.OLDER_COPY(node=start.node, store=start.unit)


def _find_remote(spec: Spec, cluster: ClusterState) -> Iterator[Problem]:
    """A remote node has no supervisor."""
    for entry in spec.resource:
        if directories := ", ".join(x.directory for x in entry.directories if not x.verified):
            for node in (each.node for each in cluster.resources if each.id == entry.id):
                if node and cluster.node(node).is_remote:
                    yield messages.UNOBSERVED(resource=entry.id, node=node, directories=directories)


def _find_rivals(mark: LocalData, marks: Iterable[LocalData], cluster: ClusterState) -> list[str]:
    """Return the other nodes with that directory, unless the service runs on the report's."""
    if any((each.id, each.node) == (mark.resource, mark.node) for each in cluster.resources):
        return []
    return [each.node for each in marks if each.name == mark.name and each != mark]


def _describe(mark: LocalData, spec: Spec | None, rivals: list[str]) -> Problem:
    node, resource = mark.node, messages.printable(mark.resource)
    directory, example = map(messages.printable, (mark.directory, mark.example))
    if mark.cause is Cause.UNKNOWN:
        return messages.REPORT_UNKNOWN(node=node, resource=resource)
    if mark.cause is Cause.LEFT_BEHIND:
        quoted = shlex.quote(directory)
        return messages.LEFT_BEHIND(
            node=node, resource=resource, directory=directory, example=example, quoted=quoted
        )
    evidence = messages.EVIDENCE[mark.cause].format(example=example)
    if mark.cause in OF_MOUNTS or mark.cause is Cause.BYPASSED:
        advice = messages.RENAME_BACK if mark.cause is Cause.RENAMED else messages.RESTART
        return messages.NOT_AS_MOUNTED(
            node=node,
            resource=resource,
            directory=directory,
            evidence=evidence,
            advice=advice.format(resource=resource),
        )
    entries = (each for each in (spec.resource if spec else ()) if each.id == mark.resource)
    entry = next(entries, None) or Resource(mark.resource, "")
    advice = (messages.CHOOSE_NODE if rivals else "") + _advise(mark, entry, spec)
    line, others = _format_line(mark, entry, spec), ", ".join(rivals)
    local = [*entry.local_directories, _widen(mark.directory)]
    message = messages.NOT_ON_STORE if mark.is_error else messages.STAYS_BEHIND
    return message(
        node=node,
        resource=resource,
        directory=directory,
        evidence=evidence,
        advice=advice.format(
            node=node, resource=resource, directory=directory, line=line, others=others
        ),
        local=f"local_directories = {format_value(local)}",
    )


def _widen(directory: str) -> str:
    """Return what to declare as local. Temporary files have another name in each run."""
    return re.sub(r"^((?:/var)?/tmp)/.*", r"\1", directory)


def _advise(mark: LocalData, entry: Resource, spec: Spec | None) -> str:
    if mark.is_in_container:
        return messages.ADD_VOLUME
    if any(PurePosixPath(mark.example).is_relative_to(x.directory) for x in entry.directories):
        return messages.APPLY_SPEC
    wanted = Data(mark.directory, _choose_store(entry, spec))
    is_directory = mark.directory != mark.example and is_plain_path(mark.directory)
    if not is_directory or any(validation.of_directory(wanted, entry, [*entry.directories])):
        return messages.RECONFIGURE
    return messages.ADD_DIRECTORY if wanted.on else messages.ADD_STORE


def _format_line(mark: LocalData, entry: Resource, spec: Spec | None) -> str:
    """The present entries stay, because the service may use them too."""
    added = Data(mark.directory, _choose_store(entry, spec) or "NAME")
    tables = [
        {key: value for key, value in asdict(each).items() if value}
        for each in (*entry.directories, added)
    ]
    return f"data = {format_value(tables if entry.directories else tables[0])}"


def _choose_store(entry: Resource, spec: Spec | None) -> str:
    """Return a store that holds directories already; another disk may have other users."""
    resources = (entry, *(spec.resource if spec else ()))
    return next((data.on for each in resources for data in each.directories), "")
