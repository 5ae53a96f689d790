"""`muster check` accepts exactly the options that muster's agents accept."""

import io
import json
import os
import sys
from unittest.mock import patch

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from muster_agent.address import __main__ as address_agent
from muster_agent.fence import __main__ as fence
from muster_check.checker import Given, check
from muster_common.messages.tables.fencing import AGENT_REFUSES_OPTION, FENCE_LIMIT_SHORT
from muster_spec.cib.pcs import scalar

HEAD = '[cluster]\nname = "shop"\n'
FENCING = '[fencing]\nagent = "fence_muster"\n[fencing.options]'
STONITH = '[[stonith]]\nid = "second"\nagent = "fence_muster"\n[stonith.options]'
ADDRESS = '[[resource]]\nid = "vip"\nagent = "ocf:muster:awsaddress"\n[resource.options]'

FENCE_OPTIONS = st.dictionaries(
    st.sampled_from(
        [
            "region",
            "filter",
            "skip_os_shutdown",
            "power_timeout",
            "api_timeout",
            "delay",
            "separator",
        ]
    ),
    st.one_of(
        st.integers(-1, 2),
        st.booleans(),
        st.sampled_from([99_999, 100_000, "", "60s", "2min", " 5 ", "Yes", "a=b", "eu-west-1"]),
        st.text("01s=a-.", max_size=3),
    ),
    max_size=2,
)
IPS = st.sampled_from(
    ["10.0.0.9", " 10.0.0.9 ", "203.0.113.10", "10.0.0.09", "10.0.0.9/24", "::1", ""]
)
ADDRESS_OPTIONS = st.fixed_dictionaries(
    {"ip": IPS},
    optional={
        "elastic_ip": IPS,
        "allocation_id": st.sampled_from(["eipalloc-1", " ", ""]),
        "route_tables": st.sampled_from(["rtb-1", "rtb-1, rtb-2", ","]),
    },
)


def checked(table, options):
    lines = "".join(f"{name} = {json.dumps(value)}\n" for name, value in options.items())
    return check(f"{HEAD}{table}\n{lines}".encode(), "muster.toml", Given(), build=False)


@settings(max_examples=60, deadline=None)
@given(st.sampled_from([FENCING, STONITH]), FENCE_OPTIONS)
@example(FENCING, {"power_timeout": 0})
def test_check_and_the_fence_agent_accept_the_same_options(table, options):
    report = checked(table, options)
    if report.spec is not None:  # the device gets durations in seconds
        options = (*report.spec.stonith, report.spec.fencing)[0].options
    lines = "".join(f"{name}={scalar(value)}\n" for name, value in options.items())
    stdin = io.StringIO(f"{lines}action=validate-all\n")
    with patch.object(sys, "argv", ["fence_muster"]), patch.object(sys, "stdin", stdin):
        assert report.valid == (fence.main() == 0)


@settings(max_examples=60, deadline=None)
@given(ADDRESS_OPTIONS)
def test_check_and_the_address_agent_accept_the_same_options(options):
    variables = {f"OCF_RESKEY_{name}": value for name, value in options.items()}
    with patch.object(sys, "argv", ["agent", "validate-all"]), patch.dict(os.environ, variables):
        assert checked(ADDRESS, options).valid == (address_agent.main() == 0)


@pytest.mark.parametrize(
    ("table", "key", "value"),
    [
        (FENCING, "fencing.options.power_timeout", 0),
        (FENCING, "fencing.options.api_timeout", 0),
        (FENCING, "fencing.options.pcmk_host_map", "node1:web"),
        (FENCING, "fencing.options.pcmk_host_argument", "none"),
        (FENCING, "fencing.options.pcmk_monitor_action", "status"),
        # With these a fence would succeed, and its target run on.
        (FENCING, "fencing.options.pcmk_reboot_action", "monitor"),
        (FENCING, "fencing.options.port", "i-0123"),
        (STONITH, "stonith.0.options.delay", "2d"),
        (ADDRESS, "resource.0.options.ip", "10.0.0.9/24"),
    ],
)
def test_a_refused_option_has_its_key_and_line(table, key, value):
    problems = checked(table, {key.rpartition(".")[2]: value}).problems
    errors = [(one.code, one.key, one.line) for one in problems if one.severity == "error"]
    assert errors == [(AGENT_REFUSES_OPTION.code, key, 4 + table.count("\n"))]


@pytest.mark.parametrize("table", [FENCING, STONITH])
@pytest.mark.parametrize(
    ("options", "warned"),
    [
        ({"power_timeout": 500, "pcmk_reboot_timeout": 200}, True),
        ({"delay": 10, "pcmk_off_timeout": "1min"}, True),
        ({"power_timeout": 500, "pcmk_reboot_timeout": "10min"}, False),
        ({"power_timeout": 500}, False),
    ],
)
def test_a_limit_that_ends_the_agent_early_is_a_warning(table, options, warned):
    report = checked(table, options)
    assert report.valid
    assert (FENCE_LIMIT_SHORT.code in {one.code for one in report.problems}) == warned
