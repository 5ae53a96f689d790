"""Updates the metadata guard before a unit or pgBackRest runs: they may need the role at once."""

import sys
from pathlib import Path

from muster_agent import ocf
from muster_common.model.instance_role import NOBODY
from muster_common.pacemaker.attributes import ROLE_USERS
from muster_common.paths import GUARD_STAMP

_TIMEOUT = 5.0  # seconds


def update_guard(stamp: Path = Path(GUARD_STAMP)) -> None:
    """Never fail. Pacemaker passes the cluster's defaults, so the usual case costs one read."""
    users = ocf.parameter(f"CRM_meta_{ROLE_USERS.replace('-', '_')}")
    try:
        is_current = stamp.read_text("utf-8").startswith(f"{users}\n")
    except OSError:
        return  # the guard is off
    if not is_current or users not in {"", NOBODY}:  # a named user may be new
        _follow(is_current=is_current)


def admit_postgres(stamp: Path = Path(GUARD_STAMP)) -> None:
    """Never fail. The archive, or the user postgres, may be newer than the rules."""
    try:
        stamp.stat()
    except OSError:
        return  # the guard is off
    from muster_common.host.paths import Paths
    from muster_common.imds_guard import policy

    _follow(is_current=policy.read(Paths()).has_archive)


def _follow(*, is_current: bool) -> None:
    # Lazy imports: most starts do not need them.
    from muster_common.errors import HelperError
    from muster_common.host.paths import Paths
    from muster_common.host.runner import HardenedRunner
    from muster_common.imds_guard import policy, upkeep
    from muster_common.pacemaker import live

    run = HardenedRunner()
    try:
        wanted = None if is_current else policy.of_cib(live.Tools(run, _TIMEOUT).cib())
        upkeep.follow(Paths(), run, wanted)
    except (HelperError, OSError) as error:
        print(f"muster-imds-guard is out of date: {error}", file=sys.stderr)
