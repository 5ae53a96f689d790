"""muster-migrate: brings this node's files and mounts to their present form.

The package's scripts run it as root at every upgrade, before muster's services restart. Pacemaker
may be running or not, so each step must be safe in both cases, and safe to repeat.
"""

import sys
import traceback
from collections.abc import Callable

from muster_common.host.paths import Paths
from muster_helper.migration import postgresql
from muster_helper.migration.member import mark_member
from muster_helper.migration.spec_file import convert_spec, convert_token, save_user_data
from muster_helper.migration.unmounting import register_mounts

STEPS: tuple[Callable[[Paths], None], ...] = (
    register_mounts,
    mark_member,
    convert_spec,
    convert_token,
    save_user_data,
    postgresql.migrate,
)


def main() -> int:
    """Migrate this node; return the exit status."""
    if sys.argv[1:]:
        print("muster-migrate takes no arguments", file=sys.stderr)
        return 2
    return 0 if migrate(Paths()) else 1


def migrate(paths: Paths) -> bool:
    """Run every step, also after one has failed; return True if all succeeded."""
    is_complete = True
    for step in STEPS:
        try:
            step(paths)
        except Exception as error:  # noqa: BLE001 - the steps are independent
            is_complete = False
            print(f"muster: the upgrade's step {step.__name__} failed: {error}", file=sys.stderr)
            if not isinstance(error, OSError):
                traceback.print_exc()
    if not is_complete:
        print("muster: correct that, then run /usr/libexec/muster/muster-migrate", file=sys.stderr)
    return is_complete
