"""`muster plan`: differences between the cluster and the spec, and commands to resolve them."""

import argparse
import json
import shlex
from pathlib import Path

from muster.cli import advice, remote_options
from muster.cli.context import Context
from muster.display import predictions
from muster.display.layout import FAINT, ODD, STRONG, Screen
from muster_api.constants import Exit
from muster_api.json_fields import Document, decode, flag, rows, text, texts

EXAMPLE = """examples:
  muster plan && echo "nothing to do"        # on a member, with its spec
  muster plan --cluster web muster.toml      # on a workstation, with this file

It changes nothing. If the spec was changed, it shows the commands that `muster
apply` would run, and which resources would stop, restart, move or be promoted.
Manual changes are drift: they are shown, and stay. Exit code 0: no difference;
2: something to apply; 6: only drift."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument(
        "file", nargs="?", metavar="FILE", help="a muster.toml to replace the nodes' one"
    )
    parser.add_argument("--json", action="store_true", help="print the document (schema 1)")
    remote_options.declare_any_node(parser)


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the plan."""
    if remote_options.is_forwarded(options):
        code, document = fetch(options, options.file, context)
        if document is None:
            return code
        if not options.json:
            document = advice.adapt_document(document, options)
    elif options.file is not None:
        from muster.cli import proposing  # lazy import: most plans need no file

        with proposing.propose(options.file, context) as proposal:
            document = proposal.plan
    else:
        document = context.client.plan()
        if rows(document, "commands"):
            from muster.spec.proposal import with_trials  # lazy import: most plans are empty

            document, _ = with_trials(document, Path(context.spec_file))
    if options.json:
        context.say(json.dumps(document, indent=2))
    else:
        context.say(*draw(document, context.screen(), _apply_command(options, document)))
    if has_changes(document):
        return Exit.USAGE
    return Exit.DRIFT if rows(document, "differences") else Exit.OK


def fetch(
    options: argparse.Namespace, file: str | None, context: Context
) -> tuple[int, Document | None]:
    """Return the DC's exit code and plan; without a plan, its error has been printed."""
    from muster.workstation import operations  # lazy import: it loads boto3

    request = operations.with_spec(["plan", "--json"], file)
    result = operations.Cluster("plan", options, context).run(request, on_dc=True, quiet=True)
    return result.code, decode(result.out)


def has_changes(document: Document) -> bool:
    """Return True if there is something to apply."""
    return bool(rows(document, "commands") or texts(document, "changed"))


def _apply_command(options: argparse.Namespace, document: Document) -> str:
    words = ["sudo", "muster", "apply"]
    if options.cluster:
        words = ["muster", "apply", "--cluster", options.cluster]
        words += ["--region", options.region] if options.region else []
    if options.cluster or options.file:
        words += ["--plan", text(document, "plan")[:12], *filter(None, [options.file])]
    return shlex.join(words)


def draw(document: Document, screen: Screen, apply: str = "sudo muster apply") -> list[str]:
    """Return the lines: differences, commands, and their effects on the resources."""
    differences, commands = rows(document, "differences"), rows(document, "commands")
    lines = []
    if changed := ", ".join(texts(document, "changed")):
        lines.append(f"{screen.paint('spec', STRONG)}    the file changes {changed}")
    if kept := ", ".join(texts(document, "kept")):
        lines.append(
            screen.paint(f"kept    not in the file, from tags or user data: {kept}", FAINT)
        )
    if not differences and not changed:
        return [*lines, "the cluster matches the spec"]
    for each in differences:
        drift = flag(each, "drift")
        mark = screen.paint("drift " if drift else "change", ODD if drift else STRONG)
        live, wanted = text(each, "live") or "nothing", text(each, "wanted") or "nothing"
        lines.append(f"{mark}  {text(each, 'what')}: is {live}, the spec says {wanted}")
        if text(each, "cure"):
            lines.append(f"        {screen.paint(text(each, 'cure'), FAINT)}")
    for command in commands:
        restart = "  (stops the whole cluster)" if flag(command, "restart") else ""
        lines.append(f"{screen.paint('run', STRONG)}     {text(command, 'command')}{restart}")
    if commands:
        effects, unknown = rows(document, "effects"), text(document, "effects_unknown")
        lines += predictions.draw(effects, unknown, screen)
    if has_changes(document):
        lines.append(f"plan {text(document, 'plan')[:12]}: {apply}")
    return lines
