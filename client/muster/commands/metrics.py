"""`muster metrics`: metrics for Prometheus, which cannot read a unix socket itself."""

import argparse

from muster.cli.context import Context
from muster_api.constants import Exit

EXAMPLE = """examples:
  muster metrics | grep muster_quorate
  muster metrics > /var/lib/prometheus/node-exporter/muster.prom

packaging/monitoring has a timer for the second command, alerting rules and a
dashboard; docs/reference/metrics.md lists the metrics."""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options: there are none."""
    parser.epilog = EXAMPLE


def run(_: argparse.Namespace, context: Context) -> int:
    """Print the metrics."""
    context.say(context.client.metrics().removesuffix("\n"))
    return Exit.OK
