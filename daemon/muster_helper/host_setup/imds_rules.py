"""`muster-imds-guard`: loads the rules for this node's policy. Only its unit runs it."""

import sys

from muster_common import atomic_files, process
from muster_common.host.paths import Paths
from muster_common.imds_guard import policy, rules
from muster_common.paths import GUARD_STAMP

_TIMEOUT = 8.0  # seconds; typically 0.02


def main() -> int:
    """Return the exit status. Standard input has the further rules of the unit's drop-ins."""
    if sys.argv[1:] or sys.stdin.isatty():
        print("run `systemctl reload muster-imds-guard` instead", file=sys.stderr)
        return 2
    try:
        load(Paths(), sys.stdin.read())
    except OSError as error:
        print(f"cannot load the rules: {error}", file=sys.stderr)
        return 1
    return 0


def load(paths: Paths, further: str) -> None:
    """Replace the rules at once. Raises OSError."""
    access = policy.read_access(paths)
    text = rules.render(access)
    loaded = _run_nft(text + further)
    if loaded.returncode and further:  # they may name a user who does not exist yet
        print(f"leaving out the drop-ins: {process.describe_failure(loaded)}", file=sys.stderr)
        loaded = _run_nft(text)
    if loaded.returncode:
        raise OSError(process.describe_failure(loaded))
    atomic_files.replace(paths.below(GUARD_STAMP), access.stamp.encode(), 0o644)


def _run_nft(text: str) -> process.Result:
    return process.run(["/usr/sbin/nft", "--file", "-"], timeout=_TIMEOUT, stdin=text)
