"""Checks a muster.toml or user data with the loader and the rules of a node."""

import re
import shutil
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from ipaddress import IPv4Network
from itertools import chain
from pathlib import Path
from typing import Any

from muster_check import risks, serving, sources, zones
from muster_check.sources import USER_DATA_LIMIT
from muster_check.summary import Summary, summary, unchecked
from muster_common.messages import check as messages
from muster_common.messages.message import Problem, Problems, Severity
from muster_common.messages.services import HEALTH_HAS_PASSWORD
from muster_common.messages.spec import NO_CLUSTER_NAME
from muster_common.messages.stores.storage import ARCHIVE_UNDECLARED
from muster_common.messages.tables.addresses import ADDRESS_IN_SEVERAL_SUBNETS
from muster_common.messages.user_data import USER_DATA_TOML
from muster_common.text import saved_text
from muster_spec import host_loss, left_behind, workloads
from muster_spec.plan.validate import validate
from muster_spec.spec import agent_sets, loader, service_mistakes
from muster_spec.spec.findings import Finding, Inspection
from muster_spec.spec.schema import Spec, Tags
from muster_spec.spec.sections.addresses import AddressKind
from muster_spec.tables import efs
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.zone_loss import Layout, Verdict

_PLACEHOLDER = "NAME"  # for a cluster that only the instance tag names
_FENCE_DEVICE = re.compile(r"(?<![\w-])fence-(?!reaction\b)(\w[\w-]{0,31})(?![\w-])", re.ASCII)
_BASE64 = re.compile(rb"[A-Za-z0-9+/=\s]+")
# Parts of a fix that apply only on a node.
_ON_NODE = re.compile(r"[,;.]? (?:and )?then (?:type|run) `(?:sudo )?muster join`| on every node")
# Placeholder for the file's name in the loader's messages, so that it can be removed from them
# safely.
_LABEL = "<file>"
_VERBATIM_SECRET = 3  # up to this number, a CIB may have `secret_id=false` as a secret's name
_LABELLED = re.compile(
    r"(?P<redundant>^<file>(?:\.toml)?: | in <file>(?:\.toml)?)|<file>(?:\.toml)?"
)
_AT_BOOT = "the muster.toml that the user data creates at boot"
_ACCOUNT = "that the image has {}, an owner in write_files; if not, muster.toml is not written"
_LOSES_DATA = left_behind.CODES | {ARCHIVE_UNDECLARED.code}

Subnets = tuple[IPv4Network, ...]


@dataclass(frozen=True)
class Given:
    """What is known besides the file: the instance tags, and the nodes' subnets and zones."""

    cluster: str | None = None
    size: int | None = None
    subnets: Subnets = ()
    zones: tuple[str, ...] = ()


@dataclass(frozen=True)
class Located:
    """One problem; the fields are keys of `muster check --json`."""

    severity: str
    code: str
    line: int | None
    key: str
    what: str
    why: str
    fix: str
    first_edition: int = 1


@dataclass(frozen=True)
class Report:
    """The result for one file.

    Attributes:
        kind: `toml` or `user-data`; None if it is unreadable.
        problems: in the order of their lines.
        spec: for a new cluster; None if it does not load, or is computed at boot.
        size: the cluster's, if the file sets it.
        unchecked: what is left to the nodes.
        built: whether pcs has built the CIB.
        oldest: the spec with the distribution's agents, unless it names others.
        zones: whether the cluster would survive the loss of each; none for an invalid spec.
        failed_host: the verdict on a host whose instance EC2 cannot stop.
    """

    file: str
    kind: str | None
    problems: tuple[Located, ...] = ()
    spec: Spec | None = None
    size: int | None = None
    summary: Summary | None = None
    unchecked: tuple[str, ...] = ()
    built: bool = False
    oldest: Spec | None = None
    zones: tuple[Verdict, ...] = ()
    failed_host: dict[str, str] | None = None

    @property
    def valid(self) -> bool:
        """Whether there is no error."""
        return all(each.severity != Severity.ERROR for each in self.problems)

    def for_new_cluster(self) -> "Report":
        """Return the report with errors for the warnings that data would be lost."""
        problems = (
            replace(each, severity=Severity.ERROR.value) if each.code in _LOSES_DATA else each
            for each in self.problems
        )
        return replace(self, problems=tuple(problems))

    def for_running_cluster(self) -> "Report":
        """Return the report with warnings for the errors that must not keep a node from joining."""
        problems = (
            replace(each, severity=Severity.WARNING.value)
            if each.code in service_mistakes.CODES
            else each
            for each in self.problems
        )
        return replace(self, problems=tuple(problems))

    def strict(self) -> "Report":
        """Return the report with its warnings as errors."""
        problems = (replace(each, severity=Severity.ERROR.value) for each in self.problems)
        return replace(self, problems=tuple(problems))


def json_schema() -> str:
    """Return the JSON Schema of muster.toml."""
    return Path(__file__).with_name("spec-v1.json").read_text(encoding="utf-8")


def check_file(path: str, given: Given, *, build: bool | None = None) -> Report:
    """Check a file, or standard input for `-`. See `check`."""
    limit = saved_text.MAX_BYTES + 1  # enough for the loader to refuse it
    if path == "-":
        return check(sys.stdin.buffer.read(limit), "<stdin>", given, build=build)
    try:
        with Path(path).open("rb") as file:
            content = file.read(limit)
    except OSError as error:
        unreadable = Finding(messages.CHECK_UNREADABLE(why=error.strerror or error))
        return Report(path, None, (_located(unreadable),))
    return check(content, path, given, build=build)


def check(
    content: bytes,
    name: str,
    given: Given,
    *,
    build: bool | None = None,
    as_user_data: bool = False,
) -> Report:
    """Return all problems of a muster.toml or of user data. Never raises.

    Args:
        content: the file.
        name: for messages.
        given: facts about the instances.
        build: whether pcs must build the CIB; None: if this machine can.
        as_user_data: whether the file is passed to EC2 as it is.
    """
    label = f"{_LABEL}.toml" if name.lower().endswith(".toml") else _LABEL
    read = partial(_read, content, label, given.subnets)
    found, named = _best(read, content, given.cluster, (given.size,))
    extra = [*_of_file(found, content, given, as_user_data=as_user_data)]
    if not named:
        extra.append(Finding(messages.CHECK_NAME_FROM_TAG(), "cluster.name"))
    report = _report(name, replace(found, findings=(*found.findings, *extra)))
    if found.awaited:
        return replace(report, spec=None, unchecked=(_AT_BOOT,))
    return _completed(report, found, given, build=build, named=named)


def load_layers(tables: dict[str, Any], content: bytes | None) -> Inspection:
    """Load the Terraform module's input `spec`, and its muster.toml if it has one."""
    return sources.layered(("the input spec", tables), content, _LABEL)


def check_layers(loaded: Inspection, name: str) -> Report:
    """Return all problems of what `load_layers` returned, as `check` does."""
    # The module also replaces the nodes of clusters that already run with such a check.
    findings = (
        replace(each, problem=each.problem.having(Severity.WARNING))
        if each.problem.code == HEALTH_HAS_PASSWORD.code
        else each
        for each in loaded.findings
    )
    found = _with_rules(replace(loaded, findings=tuple(findings)), ())
    return _completed(_report(name, found), found, Given(), build=None, named=True)


def _completed(
    report: Report, found: Inspection, given: Given, *, build: bool | None, named: bool
) -> Report:
    """Add the build's result, the summary and the verdicts to the report of a valid spec."""
    if report.spec is None or not report.valid:
        return report
    refused, reason = _built(report.spec, next(iter(given.subnets), None), build=build)
    verdicts = zones.verdicts(report.spec, given.zones)
    problems = (*refused, *zones.warnings(report.spec, verdicts))
    located = (_located(found.locate(each)) for each in problems)
    built = build is not False and not refused and not reason
    left = unchecked(report.spec, built=built, subnet_known=bool(given.subnets), why=reason)
    left = chain(left, zones.unchecked(report.spec))
    return replace(
        report,
        problems=_ordered((*report.problems, *located)),
        summary=summary(report.spec, named=named),
        unchecked=(*(_ACCOUNT.format(each) for each in dict.fromkeys(found.accounts)), *left),
        built=built,
        zones=verdicts,
        failed_host=host_loss.as_document(host_loss.verdict(report.spec, Layout())),
    )


def check_on_node(content: bytes, path: Path) -> Report:
    """Check this node's muster.toml. Its tags are unknown, so any that fit are assumed."""

    def read(tags: Tags) -> Inspection:
        return _with_rules(sources.on_node(content, path, _LABEL, tags), ())

    return _report(str(path), _best(read, content, None, (None, 2))[0])


def _read(content: bytes, name: str, subnets: Subnets, tags: Tags) -> Inspection:
    found = sources.of_file(content, name, tags)
    if found.awaited:
        return found  # the tables' rules need the whole spec
    if found.settings is None and not _errors(found):  # user data without spec
        if tags.cluster is None:
            return replace(found, findings=(*found.findings, Finding(messages.CHECK_NO_SPEC())))
        found = replace(found, settings=loader.examine(tags, [(name, {})])[0])
    return _with_rules(found, subnets)


def _with_rules(found: Inspection, subnets: Subnets) -> Inspection:
    """Add the tables' errors and all warnings, if the spec loads."""
    if found.settings is None:
        return found
    spec = found.settings.spec
    problems = (
        *validate(spec, Facts(subnet=subnets[0] if len(subnets) == 1 else None, vpc=subnets)),
        *_across_subnets(spec, subnets),
        *risks.warnings(spec, in_user_data=found.kind == "user-data"),
        *risks.omissions(found.settings.origins),
        *service_mistakes.warnings(spec),
        *serving.warnings(spec),
        *workloads.warnings(spec),
        *efs.warnings(spec),
    )
    return replace(found, findings=(*found.findings, *map(found.locate, problems)))


def _across_subnets(spec: Spec, subnets: Subnets) -> Iterator[Problem]:
    """Yield a problem for each secondary address, if the nodes are in several subnets."""
    places = ", ".join(map(str, subnets))
    for index, each in enumerate(spec.address):
        if len(subnets) > 1 and each.kind is AddressKind.SECONDARY_IP:
            problem = ADDRESS_IN_SEVERAL_SUBNETS(address=each.private_ip, places=places)
            yield from at(f"address.{index}", problem)


def _best(
    read: Callable[[Tags], Inspection],
    content: bytes,
    cluster: str | None,
    sizes: tuple[int | None, ...],
) -> tuple[Inspection, bool]:
    """Return the result for the tags that fit best, and whether the cluster's name is known.

    A spec without a name can still refer to the fence device, which is called after the cluster.
    """
    first = read(Tags(cluster, sizes[0]))
    named = all(each.problem.code != NO_CLUSTER_NAME.code for each in first.findings)
    hinted = _FENCE_DEVICE.findall(content.decode("utf-8", "replace"))[:3] if not named else []
    names = [cluster] if named else [*dict.fromkeys(hinted), _PLACEHOLDER]
    results = []
    for tags in (Tags(name, size) for size in sizes for name in names):
        results.append(first if tags == Tags(cluster, sizes[0]) else read(tags))
        if not _errors(results[-1]):
            break
    return min(results, key=_errors), named


def _errors(found: Inspection) -> int:
    return sum(each.problem.severity is Severity.ERROR for each in found.findings)


def _of_file(
    found: Inspection, content: bytes, given: Given, *, as_user_data: bool
) -> Iterator[Finding]:
    """Yield the problems that depend on how the file reaches the instances."""
    if as_user_data and found.kind == "toml":
        yield Finding(USER_DATA_TOML(where=""))
    # Tools that accept base64 send it decoded.
    size = len(b"".join(content.split())) * 3 // 4 if _BASE64.fullmatch(content) else len(content)
    if found.kind == "user-data" and size > USER_DATA_LIMIT:
        yield Finding(messages.CHECK_USER_DATA_LIMIT(limit=USER_DATA_LIMIT))
    name = found.settings.spec.cluster.name if found.settings else None
    if name and given.cluster and name != given.cluster:
        other = messages.CHECK_OTHER_CLUSTER(name=name, tagged=given.cluster)
        yield Finding(other, "cluster.name", found.line("cluster.name"))


def _built(spec: Spec, subnet: IPv4Network | None, *, build: bool | None) -> tuple[Problems, str]:
    """Return the errors from pcs, and the reason if it could not be run."""
    if build is False:
        return (), ""
    reason = "pcs is not installed"
    if shutil.which("pcs", path="/usr/sbin:/usr/bin:/sbin:/bin"):
        from muster_check import local_build  # lazy import: it loads the helper

        try:
            return local_build.problems(spec, subnet), ""
        except local_build.UnavailableError as error:
            reason = str(error)
    return ((messages.CHECK_BUILD_IMPOSSIBLE(why=reason),) if build else ()), reason


def _report(name: str, found: Inspection) -> Report:
    problems = _ordered(tuple(_located(each) for each in found.findings))
    if found.settings is None:
        return Report(name, found.kind, problems)
    spec = found.settings.spec
    sets_size = found.settings.origins["cluster.size"].startswith(_LABEL)
    size = spec.cluster.size if sets_size else None
    return Report(name, found.kind, problems, spec, size, oldest=_oldest(found.settings))


def _oldest(settings: loader.Settings) -> Spec:
    """Return the spec that needs the most rights: a workstation cannot see the cluster's CIB."""
    spec = settings.for_cluster(agent_sets.DISTRIBUTION).spec
    if settings.written is None or spec.agent_set > _VERBATIM_SECRET:
        return spec
    return replace(spec, resource=settings.written.resource)


def _ordered(problems: tuple[Located, ...]) -> tuple[Located, ...]:
    return tuple(sorted(dict.fromkeys(problems), key=lambda each: each.line or 0))


def _located(finding: Finding) -> Located:
    """Return a finding without the file's name, which is printed before it."""
    problem = finding.problem
    what, why, fix = (
        _LABELLED.sub(lambda found: "" if found["redundant"] else "the file", text)
        for text in (problem.what, problem.why, _ON_NODE.sub("", problem.fix))
    )
    severity = Severity.ERROR if problem.severity is Severity.ERROR else Severity.WARNING
    return Located(
        severity.value,
        problem.code,
        finding.line,
        finding.key,
        what,
        why,
        fix,
    )
