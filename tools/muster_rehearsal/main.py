"""One run: state the plan, ask, rehearse, remove everything whatever happened, and report."""

import argparse
import shlex
import signal
import sys
from collections.abc import Callable, Sequence
from functools import partial
from importlib.metadata import version
from typing import NoReturn

from muster.aws import Aws
from muster.errors import ClientError
from muster.init import network
from muster_api.constants import Exit
from muster_rehearsal import deployment, estimate, removal, with_module, with_profile
from muster_rehearsal.assumptions import ASSUMPTIONS
from muster_rehearsal.clock import Clock
from muster_rehearsal.deployment import SIZE, Site
from muster_rehearsal.options import parse
from muster_rehearsal.ownership import Owner
from muster_rehearsal.report import FILE, Report, say
from muster_rehearsal.results import DIFFERS, UNMEASURED, Results

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Interrupted(BaseException):
    """A signal ends the run. No handler of ordinary errors catches this, nor retries after it."""


def main(arguments: Sequence[str] | None = None, clock: Clock | None = None) -> int:
    """Run the command; return its exit code."""
    options, clock = parse(arguments), clock or Clock()
    connect = partial(
        Aws,
        options.region,
        dry=options.dry_run,
        say=say,
        command="rehearse.py",
        policy="rehearsal/policy.json",
    )
    try:
        if not options.remove:
            return _rehearse(options, connect, clock)
        _remove(connect(), Owner(options.cluster), options, clock)
    except ClientError as error:
        say(_describe(error), error=True)
        return Exit.ERROR
    except (KeyboardInterrupt, EOFError):
        return Exit.ERROR
    return Exit.OK


def _rehearse(options: argparse.Namespace, connect: Callable[[], Aws], clock: Clock) -> int:
    aws, owner = connect(), Owner.new(options.cluster)
    site = None if options.profile else _find_site(aws, options)
    options.instance_type = site.instance_type if site else options.instance_type or "t3.small"
    for line in _plan(aws, options, site):
        say(line)
    if options.dry_run:
        return Exit.OK
    if site:
        deployment.find_program()
    removal.refuse_taken_name(aws, owner.cluster, _kinds(options))
    account = aws.account()
    asks = sys.stdin.isatty() and not options.yes
    if asks and input(f"Go on in account {account}? [y/N] ").strip().lower() not in {"y", "yes"}:
        return Exit.ERROR
    report = _new_report(aws, options, site)
    if site:
        steps = with_module.Rehearsal(connect, site, owner, report, options.timeout).run
    else:
        steps = with_profile.Rehearsal(aws, options, owner, report, clock).run
    run_then_remove(steps, partial(_remove, aws, owner, options, clock), report)
    return _conclude(report, account)


def run_then_remove(steps: Callable[[], None], remove: Callable[[], None], report: Report) -> None:
    """Call `remove` however the steps end, and let no signal interrupt it."""
    handlers = {each: signal.getsignal(each) for each in SIGNALS}
    try:
        try:
            for each in SIGNALS:
                if (each, handlers[each]) != (signal.SIGHUP, signal.SIG_IGN):  # nohup
                    signal.signal(each, _interrupt)
            steps()
        finally:
            _ignore_signals()
    except (ClientError, Interrupted) as error:
        report.errors.append(_describe(error))
    finally:
        try:
            with report.step("removed"):
                remove()
        except ClientError as error:
            report.errors.append(_describe(error))
        for each, handler in handlers.items():
            signal.signal(each, handler)


def _interrupt(number: int, _frame: object) -> NoReturn:
    _ignore_signals()
    raise Interrupted(f"interrupted by {signal.Signals(number).name}")


def _ignore_signals() -> None:
    for each in SIGNALS:
        signal.signal(each, signal.SIG_IGN)


def _remove(aws: Aws, owner: Owner, options: argparse.Namespace, clock: Clock) -> None:
    try:
        removal.Removal(aws, owner, _kinds(options), say).run(clock, options.timeout)
    except ClientError as error:
        raise ClientError(error.what, why=error.why, fix=_remove_command(aws, options)) from None


def _kinds(options: argparse.Namespace) -> Sequence[str]:
    return with_profile.KINDS if options.profile else with_module.KINDS


def _remove_command(aws: Aws, options: argparse.Namespace) -> str:
    profile = ["--profile", options.profile] if options.profile else []
    words = ["--remove", "--cluster", options.cluster, "--region", aws.region, *profile]
    return shlex.join(["python", sys.argv[0], *words])


def _find_site(aws: Aws, options: argparse.Namespace) -> Site:
    found = network.discover(aws, options.vpc or "", options.subnet)
    if found.isolated:
        names = ", ".join(found.isolated)
        say(f"warning: no route to the internet is evident from {names}", error=True)
    [vpc] = aws.call("ec2", "describe_vpcs", VpcIds=[found.vpc])["Vpcs"]
    blocks = vpc["CidrBlockAssociationSet"]
    if options.package:
        is_arm = options.package.stem.endswith(("arm64", "aarch64"))
    else:
        images = aws.call("ec2", "describe_images", ImageIds=[options.image])["Images"]
        is_arm = any(each["Architecture"] == "arm64" for each in images)
    return Site(
        region=aws.region,
        vpc_id=found.vpc,
        subnet_ids=found.subnets,
        blocks=[
            each["CidrBlock"] for each in blocks if each["CidrBlockState"]["State"] == "associated"
        ],
        security_group_ids=options.security_group,
        instance_type=options.instance_type or ("t4g.small" if is_arm else "t3.small"),
        package=options.package,
        image_id=options.image,
    )


def _plan(aws: Aws, options: argparse.Namespace, site: Site | None) -> list[str]:
    nodes = f"{SIZE} nodes of type {options.instance_type} in {aws.region}"
    if site is None:
        size = estimate.WITH_PROFILE
        lines = [
            f"creates   {nodes}, and a secret",
            "runs      muster doctor, a fence test, and the replacement of a node",
        ]
    else:
        size = estimate.WITH_MODULE
        lines = [
            f"creates   {nodes}, one more instance to measure EC2, a load balancer,",
            "          an Auto Scaling group, roles, security groups, a bucket and a secret",
            f"in        {site.vpc_id}: {', '.join(site.subnet_ids)}",
            "runs      muster doctor, muster drill, the measurements, and a node's replacement",
            f"then      {SIZE} new nodes with a shared disk of 4 GiB, its restore and its growth",
            "          an overlay address: one route and a tag in the first subnet's route table",
            *["          an EFS file system and a vault, a backup and a restore"] * site.has_efs,
            *["          PostgreSQL and a bucket, a backup and a restore"] * site.has_archive,
        ]
    return [
        f"cluster {options.cluster}",
        *size.lines(options.instance_type),
        *lines,
        "removes   all of it, also after a failure or Ctrl-C. After kill -9, run:",
        f"          {_remove_command(aws, options)}",
    ]


def _new_report(aws: Aws, options: argparse.Namespace, site: Site | None) -> Report:
    try:
        options.output.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ClientError(
            f"cannot create {options.output}", why=str(error), fix="choose another --output"
        ) from None
    return Report(
        options.output,
        Results(ASSUMPTIONS.values() if site else ()),
        version=version("muster"),
        region=aws.region,
        instance_type=options.instance_type,
        subnets=len(site.subnet_ids) if site else 1,
        package=options.package.name if options.package else None,
        image_id=options.image,
    )


def _conclude(report: Report, account: str) -> int:
    for line in report.summary():
        say(line)
    try:
        report.write(account)
        say(f"\nreport: {report.folder / FILE}")
    except OSError as error:
        report.errors.append(f"cannot write the report: {error}")
    for each in report.errors:
        say(f"error: {each}", error=True)
    if report.errors:
        return Exit.ERROR
    doubts = {verdict: report.results.named(verdict) for verdict in (DIFFERS, UNMEASURED)}
    for verdict, names in doubts.items():
        if names:
            say(f"{verdict}: {', '.join(names)}")
    return Exit.FAILED if any(doubts.values()) else Exit.OK


def _describe(error: BaseException) -> str:
    if isinstance(error, ClientError):
        return "\n".join(error.lines()).removeprefix("muster: ")
    return str(error)
