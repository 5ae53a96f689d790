"""`muster doctor`: checks the cluster's prerequisites and reports a fix for each problem."""

import argparse
import json

from muster.cli import remote_options
from muster.cli.context import Context
from muster.display import zone_verdicts
from muster.display.layout import BAD, FAINT, GOOD, ODD, STRONG, Screen
from muster_api.constants import Exit
from muster_api.json_fields import Document, number, part, rows, text

MARKS = {"error": "failed", "warning": "warning", "unproven": "unproven", "ok": "ok"}
PAINTS = {"error": BAD, "warning": ODD, "unproven": FAINT, "ok": GOOD}
WIDTH = max(map(len, MARKS.values()))

EXAMPLE = """example:
  muster doctor --json | jq -r '.checks[] | select(.outcome == "error") | .cure'

It tries the ports between the nodes in both directions, rehearses calls to EC2,
and checks the settings of EC2 and of this node. It changes nothing.
It also says whether the cluster survives the loss of a host or a zone,
and with --cluster whether its alarms reach anybody.
Exit code 0: no check failed; 4: at least one did."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--json", action="store_true", help="print the document (schema 1)")
    parser.add_argument("--all", action="store_true", help="show passed checks too")
    remote_options.declare(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Run the checks and print the result."""
    document: Document
    if remote_options.is_remote(options):
        document = _ask_cluster(options, context)
    else:
        document = context.client.preflight()
    checks = rows(document, "checks")
    if options.json:
        context.say(json.dumps(document, indent=2))
    else:
        context.say(*draw(document, context.screen(), every=options.all))
    return Exit.FAILED if any(text(c, "outcome") == "error" for c in checks) else Exit.OK


def _ask_cluster(options: argparse.Namespace, context: Context) -> Document:
    """Return a node's checks, and the one that needs the workstation's credentials."""
    from muster.workstation import alarms, instances, reports, ssm  # lazy import: they load boto3

    aws = instances.connect(options, "doctor", ssm.POLICY)  # once: it may ask for an MFA code
    document = reports.fetch(options, context, "doctor", aws=aws)
    found = alarms.check(aws, options.cluster)
    if found is None:
        return document
    check = {"check": "alarms", "outcome": str(found.severity), "what": found.sentence}
    checks = [*rows(document, "checks"), check | {"cure": found.fix, "code": found.code}]
    return {**document, "checks": sorted(checks, key=lambda each: text(each, "outcome") == "ok")}


def draw(document: Document, screen: Screen, *, every: bool) -> list[str]:
    """Return the lines: each problem with its fix, the zones' verdicts, the number of checks."""
    checks = rows(document, "checks")
    lines = []
    for check in checks:
        outcome, fix = text(check, "outcome"), text(check, "cure")
        if outcome == "ok" and not every:
            continue
        mark = screen.paint(f"{MARKS.get(outcome, outcome):<{WIDTH}}", PAINTS.get(outcome, STRONG))
        lines.append(f"{mark}  {text(check, 'check')}: {text(check, 'what')}")
        if fix:
            lines.append(f"{'':<{WIDTH}}  {screen.paint('fix: ' + fix, FAINT)}")
    lines += zone_verdicts.describe_host(part(document, "failed_host"))
    lines += zone_verdicts.lines(rows(document, "zones"))
    counts = {
        outcome: sum(text(check, "outcome") == outcome for check in checks) for outcome in MARKS
    }
    sums = ", ".join(f"{count} {MARKS[outcome]}" for outcome, count in counts.items() if count)
    lines.append(f"{len(checks)} checks in {number(document, 'seconds'):.1f} s: {sums or 'none'}")
    return lines
