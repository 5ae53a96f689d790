"""ocf:muster:balancer against a stand-in for nft. tests/lab/zone_loss tries the real rules."""

import sys

import pytest

from muster_agent import ocf
from muster_agent.balancer import __main__ as agent
from muster_agent.balancer import redirects
from muster_common import process


class Nft:
    """Keeps the last script as the kernel's table."""

    def __init__(self):
        self.table, self.error = "", None

    def __call__(self, *arguments, stdin=""):
        if self.error is not None:
            raise self.error
        self.table = stdin or self.table
        return process.Result(arguments, 0, f"{self.table}\n", "")


@pytest.fixture(autouse=True)
def nft(monkeypatch, tmp_path):
    monkeypatch.setattr(redirects, "FOLDER", tmp_path / "run")
    monkeypatch.setattr(redirects, "_run_nft", kernel := Nft())
    return kernel


@pytest.fixture
def run(monkeypatch):
    def perform(action, port="5432", target_port="15432"):
        monkeypatch.setattr(sys, "argv", ["balancer", action])
        monkeypatch.setenv("OCF_RESOURCE_INSTANCE", f"balancer-{port}")
        monkeypatch.setenv("OCF_RESKEY_port", port)
        monkeypatch.setenv("OCF_RESKEY_target_port", target_port)
        return agent.main()

    return perform


def test_stop_closes_only_its_own_port_and_resets_its_connections(run, nft):
    assert run("monitor") == ocf.NOT_RUNNING
    assert [run("start"), run("start", "80", "10080"), run("monitor")] == [ocf.SUCCESS] * 3
    assert "reject" not in nft.table
    assert run("stop", target_port="1") == ocf.SUCCESS  # the options have changed meanwhile
    assert (run("monitor"), run("monitor", "80", "10080")) == (ocf.NOT_RUNNING, ocf.SUCCESS)
    assert "15432 redirect" not in nft.table
    assert nft.table.count("proto-dst 15432") == 2


@pytest.mark.parametrize("action", ["monitor", "restore"])
def test_flushed_rules_are_restored(run, nft, action):
    run("start")
    rules, nft.table = nft.table, ""
    assert (run(action), nft.table) == (ocf.SUCCESS, rules)


@pytest.mark.parametrize("action", ["monitor", "restore", "stop"])
def test_saved_rules_of_an_earlier_boot_are_removed(run, nft, action):
    nft.table = "tcp dport 15432 redirect to :5432"
    run(action)
    assert "redirect" not in nft.table


def test_missing_nft_fails_the_start_but_causes_no_fence(run, nft):
    nft.error = FileNotFoundError("nft")
    results = [run(each) for each in ("monitor", "start", "stop")]
    assert results == [ocf.NOT_RUNNING, ocf.ERR_INSTALLED, ocf.SUCCESS]


def test_stop_fails_for_as_long_as_the_redirect_may_remain(run, nft):
    run("start")
    nft.error = TimeoutError("nft")
    assert [run("stop"), run("stop"), run("monitor")] == [ocf.ERR_GENERIC] * 3


@pytest.mark.parametrize("target_port", ["", "0", "5432", "65536", "1; flush ruleset", "²"])
def test_invalid_port_is_refused(run, nft, target_port):
    assert run("start", target_port=target_port) == ocf.ERR_CONFIGURED
    assert not nft.table
    assert run("stop", target_port=target_port) == ocf.SUCCESS
