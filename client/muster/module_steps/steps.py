"""The steps of `muster derive --step`."""

import argparse
import os

from muster.aws import Aws, NotGrantedError
from muster.cli.context import Context
from muster.data.sites import WorkstationSite
from muster.errors import ClientError
from muster.module_steps import recycle_bin, snapshots

SKIP = "MUSTER_ROLL_WITHOUT_SNAPSHOT"  # not an input of the module, which would stay set


def run(options: argparse.Namespace, context: Context) -> None:
    """Run a step. Raises ClientError."""
    if options.step == "snapshot":
        _take_snapshots(options, context)
        return
    try:
        aws = Aws(options.region, command="muster derive")
        _require_account(aws, options.account)
    except ClientError as error:  # only the provider has credentials
        context.complain(f"not waiting for the Recycle Bin: {error.what}")
        return
    if options.step == "await-deletions":
        recycle_bin.await_deletions(aws, options.cluster)
        return
    try:
        recycle_bin.await_rule(aws, options.cluster)
    except ClientError as error:
        raise _refuse(
            "their root volumes would be deleted for good",
            error,
            "allow rbin:ListRules and rbin:GetRule",
            "set keep_deleted_volumes_days = 0",
        ) from None


def _take_snapshots(options: argparse.Namespace, context: Context) -> None:
    if os.environ.get(SKIP) == options.cluster:
        context.complain(f"{SKIP} is set, so the data is not saved")
        return
    stores = snapshots.Stores(
        options.cluster,
        options.file_system,
        options.vault,
        options.role,
        options.given_file_system,
        options.database,
        options.volume,
    )
    try:
        site = WorkstationSite(options, context)
        _require_account(site.connect(), options.account)
        snapshots.take(site, stores, context.say)
    except ClientError as error:
        raise _refuse(
            "their data could not be saved first",
            error,
            'allow the calls under "The snapshot before a roll" in docs/reference/auto-scaling.md',
            f"run {SKIP}={options.cluster} tofu apply",
        ) from None


def _require_account(aws: Aws, account: str) -> None:
    """In another account, the cluster would seem to have no data."""
    if (actual := aws.account()) != account:
        raise ClientError(
            f"muster's credentials are for account {actual}, and the cluster is in {account}",
            fix="export AWS_PROFILE for that account",
        )


def _refuse(reason: str, error: ClientError, rights: str, way_out: str) -> ClientError:
    remedy = rights if isinstance(error, NotGrantedError) else error.fix  # no policy file has them
    return ClientError(
        f"the nodes are not changed, because {reason}",
        why=": ".join(filter(None, (error.what, error.why))),
        fix=f"{remedy}; then apply again. To go on without that protection, {way_out}",
    )
