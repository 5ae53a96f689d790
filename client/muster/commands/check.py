"""`muster check`: validates specs and user data offline, with the nodes' own rules."""

import argparse
import json
import re
from dataclasses import asdict
from ipaddress import IPv4Network
from typing import TYPE_CHECKING

from muster.cli import checking, repeats
from muster.cli.context import Context
from muster.commands.join import cluster_name, founders
from muster.display import zone_verdicts
from muster_api.constants import SCHEMA, Exit
from muster_common.messages.message import abbreviate

if TYPE_CHECKING:
    from muster_check.checker import Report
    from muster_check.summary import Summary

LISTED = 8  # names in one line of the summary

EXAMPLE = """example; it needs no root, Pacemaker or AWS:
  muster check muster.toml user-data.yaml
Exit codes: 0 all valid, 1 a file is invalid or unreadable, 2 usage error."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "files", nargs="*", metavar="FILE", help="a muster.toml or user data; - for standard input"
    )
    add_tags(parser)
    parser.add_argument(
        "--subnet",
        type=_subnet,
        action="append",
        default=[],
        metavar="CIDR",
        help="a subnet of the nodes; repeatable",
    )
    parser.add_argument(
        "--zones",
        type=_zones,
        action="extend",
        default=[],
        metavar="A,B,C",
        help="the zones that the nodes take in turn",
    )
    parser.add_argument(
        "--build",
        action=repeats.Switch,
        help="build the CIB on a file (default: if pcs is installed)",
    )
    parser.add_argument("--strict", action="store_true", help="fail on warnings too")
    parser.add_argument("--json", action="store_true", help="print the results as JSON")
    parser.add_argument(
        "--schema", action="store_true", help="print the JSON Schema of muster.toml"
    )


def add_tags(parser: argparse.ArgumentParser) -> None:
    """Declare the options that represent instance tags."""
    parser.add_argument(
        "--cluster", type=cluster_name, metavar="NAME", help="value of the tag muster:cluster"
    )
    parser.add_argument("--size", type=founders, metavar="N", help="value of the tag muster:size")


def _subnet(text: str) -> IPv4Network:
    try:
        if "/" in text:
            return IPv4Network(text, strict=False)
    except ValueError:
        pass
    raise argparse.ArgumentTypeError("use an IPv4 CIDR block, such as 10.0.0.0/24")


def _zones(text: str) -> tuple[str, ...]:
    zones = tuple(each.strip() for each in text.split(","))
    if not all(re.fullmatch(r"[a-z][a-z0-9-]{0,63}", each) for each in zones):
        raise argparse.ArgumentTypeError("use names with commas, such as eu-west-1a,eu-west-1b")
    return zones


def run(options: argparse.Namespace, context: Context) -> int:
    """Check every file; succeed only if all are valid."""
    if bool(options.files) == options.schema:
        context.complain("muster check: give FILE or --schema", "  next: muster check --help")
        return Exit.USAGE
    checking.use_libraries()
    from muster_check import checker

    if options.schema:
        context.say(*checker.json_schema().splitlines())
        return Exit.OK
    subnets = tuple(dict.fromkeys(options.subnet))
    given = checker.Given(options.cluster, options.size, subnets, tuple(options.zones))
    reports = []
    for file in options.files:
        report = checker.check_file(file, given, build=options.build).for_new_cluster()
        reports.append(report.strict() if options.strict else report)
        if not options.json:
            context.say(*checking.lines(reports[-1]), *_verdict(reports[-1]))
    valid = all(each.valid for each in reports)
    if options.json:
        document = {"schema": SCHEMA, "valid": valid, "files": [*map(_document, reports)]}
        context.say(*json.dumps(document, indent=2).splitlines())
    return Exit.OK if valid else Exit.ERROR


def _document(report: "Report") -> dict[str, object]:
    return {
        "file": report.file,
        "valid": report.valid,
        "kind": report.kind,
        "built": report.built,
        "summary": asdict(report.summary) if report.summary else None,
        "unchecked": report.unchecked,
        "problems": [asdict(each) for each in report.problems],
        "failed_host": report.failed_host,
        "zones": [each.as_document() for each in report.zones],
    }


def _verdict(report: "Report") -> list[str]:
    counts = [
        f"{count} {severity}{'s' if count > 1 else ''}"
        for severity in ("error", "warning")
        if (count := sum(each.severity == severity for each in report.problems))
    ]
    if not report.valid:
        return [f"{report.file}: invalid ({', '.join(counts)})"]
    remarks = ", ".join([*counts, *(["pcs built the CIB"] if report.built else [])])
    return [
        f"{report.file}: valid{f' ({remarks})' if remarks else ''}",
        *(_summary(report.summary) if report.summary else ()),
        *(f"  {line}" for line in zone_verdicts.describe_host(report.failed_host)),
        *(f"  {line}" for line in _zone_lines(report)),
        "  not checked here:",
        *(f"    {each}" for each in report.unchecked),
    ]


def _zone_lines(report: "Report") -> list[str]:
    lines = list(zone_verdicts.lines([each.as_document() for each in report.zones]))
    if all(each.zone for each in report.zones):
        return lines
    return [lines[0], "  for each zone, and the fixes: --zones A,B,C"]


def _summary(summary: "Summary") -> list[str]:
    rows = {
        "cluster": f"{summary.cluster or '(named by tag)'}, {summary.size} founders",
        "discovery": f"{summary.discovery}, token from {summary.token}",
        "fencing": f"{_listed(summary.fence_agents)}, proof: {summary.prove}",
        "addresses": _listed(summary.addresses),
        "resources": _listed(summary.resources),
        "constraints": str(summary.constraints or ""),
        "disks": _listed(summary.shared_disks),
    }
    return [f"  {label:<12} {text}" for label, text in rows.items() if text]


def _listed(names: tuple[str, ...]) -> str:
    return abbreviate(names, LISTED)
