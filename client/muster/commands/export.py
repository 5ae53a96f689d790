"""`muster export`: the running cluster as a spec."""

import argparse
import json

from muster.cli.context import Context, require_root
from muster.cluster import root_helper
from muster.spec import exported
from muster_api.constants import SCHEMA, Exit

EXAMPLE = """example:
  sudo muster export > muster.toml

Prints the spec of the running cluster, also of one that muster did not form.
Default values are omitted. Comments at the end list everything that the spec
cannot express, each with the command that recreates it; then temporary state
such as standby, maintenance and moves. Secrets are hidden."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--json", action="store_true", help="print the document (schema 1)")


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the spec."""
    require_root("read the cluster's configuration")
    # The output is meant to become a muster.toml, so root reads the cluster itself if it can.
    read = root_helper.export if root_helper.is_installed() else context.client.export
    document = exported.without_secrets({**read(adoption=False), "schema": SCHEMA})
    if options.json:
        context.say(json.dumps(document, indent=2))
    else:
        context.say(*exported.draw(document))
    if document["hidden"]:
        context.complain("muster export: some values contain secrets, which are hidden")
    return Exit.OK
