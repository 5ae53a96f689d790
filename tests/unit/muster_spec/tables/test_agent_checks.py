"""Resources in the spec are validated against their agents' metadata."""

import pytest

from generated_specs import without_keys
from muster_common.messages.message import Problem
from muster_common.messages.tables import resources as messages
from muster_common.messages.tables.common import OPTION_UNKNOWN
from muster_spec.spec.schema import Cluster, Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.facts import Metadata
from muster_spec.tables.resources import agent_checks
from muster_spec.tables.resources.agent_checks import OPERATION_OPTIONS, UNIT

FILESYSTEM = "ocf:heartbeat:Filesystem"
KNOWN = {
    FILESYSTEM: Metadata(
        frozenset({"device", "directory", "fstype", "options"}),
        frozenset({"device", "directory", "fstype"}),
        frozenset({"start", "stop", "monitor"}),
    ),
    "systemd:nginx": UNIT,
}
WHOLE: dict[str, Scalar] = {"device": "/dev/sda1", "directory": "/srv", "fstype": "xfs"}

OPTIONS = "[fencing.options]"


def spec(*resource: Resource) -> Spec:
    return Spec(Cluster("web", 2), resource=resource)


@pytest.mark.parametrize(
    "resource",
    [
        Resource("data", FILESYSTEM, options=WHOLE),
        Resource("data", FILESYSTEM, options={**WHOLE, "trace_ra": 1}),
        Resource("data", FILESYSTEM, options=WHOLE, operations={"monitor": {"on-fail": "fence"}}),
        Resource("web", "systemd:nginx", operations={"start": {"timeout": "9s"}}),
        Resource("own", "ocf:site:unknown", options={"anything": "goes"}),
    ],
)
def test_valid_options_are_accepted(resource: Resource) -> None:
    assert agent_checks.validate(spec(resource), KNOWN) == ()


DATA, NGINX = "[[resource]] data", "[[resource]] web"
OF_FILESYSTEM = {"agent": FILESYSTEM, "describe": f"pcs resource describe {FILESYSTEM}"}


@pytest.mark.parametrize(
    ("resource", "wanted"),
    [
        (
            Resource("data", FILESYSTEM, options={**WHOLE, "devcie": "x"}),
            OPTION_UNKNOWN(where=DATA, names="devcie", **OF_FILESYSTEM),
        ),
        (
            Resource("data", FILESYSTEM, options={"device": "x"}),
            messages.OPTION_MISSING(where=DATA, names="directory, fstype", **OF_FILESYSTEM),
        ),
        (
            Resource("web", "systemd:nginx", options={"port": 80}),
            messages.UNIT_OPTIONS(where=NGINX, names="port", agent="systemd:nginx"),
        ),
        (
            Resource("web", "systemd:nginx", operations={"promote": {}}),
            messages.OPERATION_UNKNOWN(
                where=NGINX,
                name="promote",
                agent="systemd:nginx",
                known="meta-data, monitor, start, status, stop",
            ),
        ),
        (
            Resource("web", "systemd:nginx", operations={"monitor": {"intervall": "5s"}}),
            messages.OPERATION_OPTION_UNKNOWN(
                where=f"{NGINX} operations.monitor",
                options="intervall=5s",
                known=", ".join(sorted(OPERATION_OPTIONS)),
            ),
        ),
    ],
)
def test_options_and_operations_that_the_agent_does_not_take_are_refused(
    resource: Resource, wanted: Problem
) -> None:
    assert without_keys(agent_checks.validate(spec(resource), KNOWN)) == (wanted,)


def test_all_invalid_options_are_reported_at_once() -> None:
    wrong = (
        Resource("data", FILESYSTEM, options={"x": 1}),
        Resource("web", "systemd:nginx", options={"y": 1}),
    )
    assert len(agent_checks.validate(spec(*wrong), KNOWN)) == 3


def test_fence_agent_needs_its_required_options_except_those_from_pacemaker() -> None:
    required = {"action", "plug", "ip", "username"}
    [problem] = agent_checks.missing_fencing_options(
        "[fencing.options]", "fence_ipmilan", {"ip"}, required
    )
    assert (problem.code, problem.params["names"]) == (messages.OPTION_MISSING.code, "username")
    given = {"ip", "username"}
    assert agent_checks.missing_fencing_options(OPTIONS, "fence_ipmilan", given, required) == ()
