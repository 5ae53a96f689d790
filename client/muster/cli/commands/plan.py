"""`muster plan`: differences between the cluster and the spec, and commands to resolve them."""

import argparse
import json

from muster.cli.context import Context
from muster.display import predictions
from muster.display.layout import FAINT, ODD, STRONG, Screen
from muster_api.constants import Exit
from muster_api.json_fields import Document, flag, rows, text

EXAMPLE = """example, after muster.toml was changed on every node:
  muster plan && echo "nothing to do"

It changes nothing. If the spec was changed, it shows the commands that `muster
apply` would run, and which resources would stop, restart, move or be promoted.
Manual changes are drift: they are shown, and stay. Exit code 0: no difference;
2: something to apply; 6: only drift."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--json", action="store_true", help="print the document (schema 1)")


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the plan."""
    document = context.client.plan()
    if options.json:
        context.say(json.dumps(document, indent=2))
    else:
        context.say(*draw(document, context.screen()))
    if rows(document, "commands"):
        return Exit.USAGE
    return Exit.DRIFT if rows(document, "differences") else Exit.OK


def draw(document: Document, screen: Screen) -> list[str]:
    """Return the lines: differences, commands, and their effects on the resources."""
    differences, commands = rows(document, "differences"), rows(document, "commands")
    if not differences:
        return ["the cluster matches the spec"]
    lines = []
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
    if commands and "effects" in document:  # musterd 0.1.0 makes no predictions
        effects, unknown = rows(document, "effects"), text(document, "effects_unknown")
        lines += predictions.draw(effects, unknown, screen)
    if commands:
        lines.append(f"plan {text(document, 'plan')[:12]}: sudo muster apply")
    return lines
