"""`muster init --port`. tests/terraform shows the rules that the module makes of them."""

import io
from pathlib import Path

import hcl2
import pytest
from tests.unit.muster.init.test_init import muster, spec, tree
from tests.unit.muster.init.test_init import offline as offline

from muster.cli import main as cli
from muster.cli.context import Context
from muster.init import ports
from muster_spec import ports as node_ports

SURVIVE = "--survive-zone-loss"


def init(line):
    """Return the warnings; the spec passes the strict check."""
    unit, *words = line.split()
    context = Context(out=io.StringIO(), err=io.StringIO())
    words.append("--alarm-email=none" if unit == "postgresql" else "--data=none")
    assert cli.main(["init", unit, "made", *words], context) == 0
    assert muster("check", "--strict", "--no-build", "made/muster.toml") == 0
    return context.err.getvalue().splitlines()


def opened():
    [module] = hcl2.loads(Path("made/main.tf").read_text())["module"]
    [inputs] = module.values()
    ranges = inputs.get("service_port_ranges", [])
    return inputs["service_ports"] + [
        (x["from"], x["to"], x["protocol"].strip('"')) for x in ranges
    ]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("--port=3000 --port=2222", [3000, 2222]),
        ("--port=80,443 --port=443/TCP,81-81", [80, 443, 81]),
        ("--port=27000-27009", [(27000, 27009, "tcp")]),
        ("--port=51820/udp,8080", [8080, (51820, 51820, "udp")]),
        ("--port=7000-7300/udp", [(7000, 7300, "udp")]),
        ("--port=53", [53, (53, 53, "udp")]),
        ("--port=53/tcp", [53]),
    ],
)
def test_every_port_is_opened(words, expected):
    assert (init(f"shop {words}"), opened()) == ([], expected)


@pytest.mark.parametrize(
    ("line", "check"),
    [
        ("shop --port=3000,2222", "tcp://localhost:3000"),
        ("shop --port=22,3000", "tcp://localhost:3000"),
        ("shop --port=500/udp,7000-7009", "tcp://localhost:7000"),
        ("shop --port=22,500/udp", "ss -Hlun 'sport = :500' | grep -q ."),
        ("nginx --port=80,443", "http://localhost/"),
        ("nginx --port=443", "https://localhost/"),
        ("nginx --port=8443", "https://localhost:8443/"),
    ],
)
def test_default_check_tests_a_port_of_the_service(line, check):
    init(line)
    assert spec("made")["resource"][0]["health"] == check


@pytest.mark.parametrize("words", ["--port=22", "--port=3000,20-23", f"--port=53 {SURVIVE}"])
def test_port_that_cannot_serve_as_expected_is_accepted_with_a_warning(words):
    assert len(init(f"shop {words}")) == 1


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("shop --port=80,443 --port=7000-7002", [80, 443, 7000, 7001, 7002]),
        ("shop --port=5672,15672,5671", [5672, 15672, 5671]),
        ("shop --port=50000,60000,40000", [50000, 60000, 40000]),
        ("postgresql --port=5432,6432", [5432, 6432]),
    ],
)
def test_balancer_gets_an_address_for_each_port(line, expected):
    init(f"{line} {SURVIVE}")
    assert ([each["port"] for each in spec("made")["address"]], opened()) == (expected, [])


@pytest.mark.parametrize(
    "words",
    [
        *(f"--port={each}" for each in ("80,", "9-8", "80:8080", "80/sctp", "1-65536", "http")),
        *(f"--port={each}" for each in ("1024-65535", "5000-6000/udp", "80,2224")),
        f"--port={','.join(map(str, range(100, 101 + ports.MOST)))}",
        f"--port=100-{100 + ports.MOST} {SURVIVE}",
        f"--port=80,51820/udp {SURVIVE}",
    ],
)
def test_port_that_cannot_be_served_is_a_usage_error(words, tmp_path):
    assert (muster("init", "shop", "--data=none", *words.split()), tree(tmp_path)) == (2, {})


def test_ports_of_the_nodes_are_those_of_the_spec():
    assert {number for _, number in ports._OF_NODES} == {*node_ports.TCP_PORTS, node_ports.UDP_PORT}


@pytest.mark.parametrize(
    ("ports", "warns"),
    [
        ("500,4500/udp", True),
        ("500/udp,4500/udp", False),
        ("500/tcp,4500/udp", False),
        ("500 --port=4500/udp", False),
    ],
)
def test_list_with_one_protocol_at_its_end_is_warned_of(ports, warns):
    warnings = init(f"shop --port={ports}")
    assert ["500/udp" in each for each in warnings] == [True] * warns
