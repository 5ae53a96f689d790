"""`muster derive`: answers the Terraform module's questions, and runs its steps."""

import argparse
import json
import sys

from muster.aws import Aws
from muster.cli import checking
from muster.cli.context import Context
from muster.errors import ClientError, UsageError
from muster.init import archive, file_systems
from muster_api.constants import Exit

EXAMPLE = """The Terraform module runs muster derive as a data source; you need not.
It reads a JSON query on standard input, checks the spec as `muster check` does,
and prints routes, security group rules and permissions. It calls no AWS API,
except with --bucket, --efs or --step.

example, to see the same by hand:
  muster check muster.toml
  muster policy muster.toml --region eu-west-1 --account 123456789012"""


def configure(parser: argparse.ArgumentParser) -> None:
    """Declare the options."""
    parser.epilog = EXAMPLE
    parser.add_argument("--bucket", metavar="NAME", help="only ask S3 whether this bucket exists")
    parser.add_argument("--efs", metavar="CLUSTER", help="only list this cluster's file systems")
    parser.add_argument("--account", metavar="ID", help="use no other account")
    parser.add_argument("--region", metavar="NAME", help="default: the AWS CLI's")
    steps = ("snapshot", "await-rule", "await-deletions")
    parser.add_argument("--step", choices=steps, help="run a step of `apply` or `destroy`")
    for name in ("--cluster", "--vault", "--role"):
        parser.add_argument(name, default="", help=argparse.SUPPRESS)
    for name in ("--volume", "--file-system", "--given-file-system"):
        parser.add_argument(name, action="append", default=[], help=argparse.SUPPRESS)
    parser.add_argument("--database", action="store_true", help=argparse.SUPPRESS)


def run(options: argparse.Namespace, context: Context) -> int:
    """Print the answer. Terraform shows standard error only after a failure."""
    if options.step:
        if not (options.cluster and options.account):
            raise UsageError("--step is for the Terraform module", fix="tofu apply")
        from muster.module_steps import steps  # lazy import: a plan runs this command often

        steps.run(options, context)
        return Exit.OK
    if options.bucket:
        exists = archive.has_bucket(Aws(options.region, command="muster derive"), options.bucket)
        context.say(json.dumps({"exists": str(int(exists))}))
        return Exit.OK
    if options.efs is not None:
        found = file_systems.list_tagged(options.efs, options.region, options.account)
        context.say(json.dumps({"json": json.dumps(found)}))
        return Exit.OK
    checking.use_libraries()
    from muster_check import derivation, policy

    try:
        query = derivation.Query.parse("" if sys.stdin.isatty() else sys.stdin.read())
    except derivation.QueryError as error:
        raise UsageError(
            "standard input is no query of this release's Terraform module",
            why=str(error),
            fix="replace the module with the copy that `muster init` writes into a new folder,"
            " or install muster from the same release as the module",
        ) from error
    try:
        report, answer = derivation.answer(query)
    except policy.OptionError as error:
        raise checking.malformed_option(query.name, error) from error
    problems = checking.lines(report)
    if answer is None:
        context.complain(*problems)
        raise ClientError(f"{report.file} is invalid")
    answer["warnings"] = "\n".join(problems)
    context.say(json.dumps({"json": json.dumps(answer)}))  # the protocol allows only strings
    return Exit.OK
