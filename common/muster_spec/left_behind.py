"""The specs that muster refuses to deploy, because a failover would leave files behind.

They prevent a founding, and a change that adds the service. A cluster that already runs with one
keeps running and admits new nodes (ADR 46). Each has an answer in the spec for a wrong guess.
"""

from collections.abc import Iterator, Set

from muster_common.messages.check import SERVING_LOCAL_DATA
from muster_common.messages.message import Problem, Problems, Severity
from muster_common.messages.stores import storage as messages
from muster_spec import known_services, storage
from muster_spec.spec.schema import Spec
from muster_spec.spec.stores import software_of
from muster_spec.tables.checks import at
from muster_spec.tables.data import stores

CODES = frozenset(
    each.code
    for each in (
        SERVING_LOCAL_DATA,
        messages.DATA_UNDECLARED,
        messages.DISK_NOT_SHARED,
        messages.MOUNT_LATE,
        messages.NAMED_AFTER_HOST,
        messages.SQLITE_ON_EFS,
        messages.STATE_STAYS,
        messages.TIMER_APART,
        messages.USUAL_DIRECTORY_STAYS,
    )
)
_STATELESS = "nginx"  # as the distributions configure it


def warnings(spec: Spec) -> Problems:
    """Return all warnings about the services' files; `params["key"]` locates each."""
    return (*storage.warnings(spec), *known_services.warnings(spec), *_undeclared(spec))


def errors(spec: Spec) -> Problems:
    """Return the warnings that prevent a founding, as errors."""
    return tuple(each.having(Severity.ERROR) for each in warnings(spec) if each.code in CODES)


def introduced(spec: Spec, configured: Set[str]) -> Iterator[Problem]:
    """Yield the errors of the services that a cluster with these primitives would gain.

    A service that gains a directory counts as new.
    """
    new = {each.id for each in spec.resource} - configured
    for store in stores.of(spec):
        new.update(*(each.users for each in store.directories if each.id not in configured))
    for problem in errors(spec):
        located = spec.resource[int(problem.params["key"].split(".")[1])]
        if new & {located.id, problem.params["resource"]}:
            yield problem


def _undeclared(spec: Spec) -> Iterator[Problem]:
    for each in storage.units_without_mount(spec):
        if each.data is None and software_of(each) != _STATELESS:
            problem = messages.DATA_UNDECLARED(resource=each.id)
            yield from at(f"resource.{spec.resource.index(each)}.agent", problem)
