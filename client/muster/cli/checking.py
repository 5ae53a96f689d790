"""Loads `muster_check` on demand, and prints its reports."""

import site
import sys
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from muster.cli.context import Context
from muster.errors import ClientError

if TYPE_CHECKING:
    from muster_check.checker import Report

# In the deb and the RPM, the daemon's libraries are beside the application's directory.
_BUNDLED = Path(__file__).resolve().parents[3] / "lib"


def use_libraries() -> None:
    """Make pydantic and PyYAML importable; the packaged client starts without any library."""
    if sys.flags.no_site and str(_BUNDLED) not in sys.path:
        sys.path += [str(_BUNDLED), *site.getsitepackages()]


def lines(report: "Report") -> list[str]:
    """Return the problems in compiler format, each with its cause and fix."""
    found = []
    for each in report.problems:
        place = f"{report.file}:{each.line}" if each.line else report.file
        found.append(f"{place}: {each.severity}: {each.what}")
        found += [f"  why:  {each.why}"] if each.why else []
        found += [f"  fix:  {each.fix}"] if each.fix else []
    return found


def malformed_option(file: str, error: ValueError) -> ClientError:
    """Return the error for an agent's option from which no policy can be made."""
    return ClientError(
        f"no policy for {file}",
        why=str(error),
        fix="write an archive as s3://BUCKET/PREFIX and a secret by its name, without * ? or $",
    )


def require_valid_user_data(
    content: bytes,
    name: str,
    cluster: str,
    size: int | None,
    context: Context,
    *,
    fix: str,
    joins: bool,
) -> int | None:
    """Validate the user data of instances with these tags; return the size that it sets, if any.

    `joins` says that the cluster already has instances.

    Raises:
        ClientError: it has errors, which have been printed.
    """
    use_libraries()
    from muster_check import checker

    report = checker.check(content, name, checker.Given(cluster, size), as_user_data=True)
    _require_valid(
        report.for_running_cluster() if joins else report.for_new_cluster(), context, fix
    )
    return report.size


def require_valid_on_node(
    content: bytes, path: Path, context: Context, *, fix: str, name: str = ""
) -> None:
    """Validate a muster.toml together with this node's other sources; errors call it `name`.

    Raises:
        ClientError: it has errors, which have been printed.
    """
    use_libraries()
    from muster_check import checker

    # The founding and the plan refuse these errors where they are new.
    report = checker.check_on_node(content, path).for_running_cluster()
    _require_valid(replace(report, file=name or report.file), context, fix)


def replaces_addresses(content: bytes, path: Path) -> bool:
    """Return True if a new muster.toml would change addresses that this node's user data lists."""
    use_libraries()
    from muster_check import checker

    before, after = (checker.check_on_node(each, path).spec for each in (b"", content))
    return bool(before and after and before.address and before.address != after.address)


def _require_valid(report: "Report", context: Context, fix: str) -> None:
    context.complain(*lines(report))
    if not report.valid:
        raise ClientError(f"{report.file} is invalid; nothing was changed", fix=fix)
