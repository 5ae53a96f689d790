"""Slips in the description of a service, which would otherwise show only after the launch."""

import json

import pytest

from muster_check import checker
from muster_common.messages.check import SERVING_CHECK_THROUGH_BALANCER
from muster_common.messages.stores.storage import ROOT_OF_NEW_STORE

DISK = '[[shared_disk]]\nname = "data"\ncreate = { size = 20, iops = 1000, format = "xfs" }'
ADDRESS, BALANCER = 'private_ip = "10.0.0.100"', 'kind = "balancer"\nport = 443'
DATA = '{ directory = "/srv/app", on = "data" }'


def check(store=DISK, address=ADDRESS, health="tcp://localhost:443", data=DATA):
    text = f"""cluster = {{ name = "app", size = 3 }}
{store}
[[address]]
{address}
[[resource]]
id = "app"
agent = "systemd:app"
group = "networking-group"
health = {json.dumps(health)}
data = {data}
"""
    return checker.check(text.encode(), "muster.toml", checker.Given(), build=False)


def codes(**parts):
    return [each.code for each in check(**parts).problems]


@pytest.mark.parametrize(
    ("health", "warns"),
    [
        ("https://app.example.com/health", True),
        ("tcp://muster1.elb.eu-west-1.amazonaws.com:443", True),
        ("curl -fs https://app.example.com/", True),
        ("https://localhost/health", False),
        ("http://[::1]:443/", False),
        ("curl -fs -H 'Origin: https://app.example.com' https://127.0.0.1/", False),
        ("curl -fs --resolve app.example.com:443:127.0.0.1 https://app.example.com/", False),
        ("curl -fs https://$(hostname)/", False),
    ],
)
def test_check_through_the_balancer_is_warned_of(health, warns):
    assert codes(address=BALANCER, health=health) == [SERVING_CHECK_THROUGH_BALANCER.code] * warns
    assert codes(health=health) == []


@pytest.mark.parametrize(
    ("store", "warns"),
    [
        (DISK, True),
        ('[[efs]]\nname = "data"', True),
        ('[[efs]]\nname = "data"\nfile_system = "fs-01234567"', False),
        ('[[shared_disk]]\nname = "data"\nvolume = "vol-01234567"', False),
    ],
)
def test_root_of_a_store_is_warned_of_only_if_that_is_new(store, warns):
    data = DATA.replace(" }", ', path = "/" }')
    assert codes(store=store, data=data) == [ROOT_OF_NEW_STORE.code] * warns


@pytest.mark.parametrize(
    ("size", "gib"), [("100GB", 100), ("100 GiB", 100), ("8g", 8), ("2TB", 2048)]
)
def test_size_with_a_unit_is_read(size, gib):
    assert check(store=DISK.replace("20", f'"{size}"')).spec.shared_disk[0].create.size == gib


@pytest.mark.parametrize("size", ['"500MB"', '"1.5TB"', '"1GB"', "100000"])
def test_error_of_a_size_names_the_unit(size):
    [problem] = check(store=DISK.replace("20", size)).problems
    assert "GiB" in problem.why


@pytest.mark.parametrize("data", ['"/srv/app"', '["/srv/app"]'])
def test_error_of_a_bare_directory_shows_its_table(data):
    [problem] = check(data=data).problems
    assert DATA.replace('"data"', '"NAME"') in problem.why


NAME = 'kind = "dns"\nname = "app.corp.example"\nhosted_zone = "Z0123456789ABCDEFGHIJ"'


@pytest.mark.parametrize(
    ("health", "warns"),
    [
        ("tcp://app.corp.example:8080", True),
        ("https://App.Corp.Example./health", True),
        ("pg_isready -h app.corp.example", True),
        ("curl -fs app.corp.example/health", True),
        ("curl -fs -H 'Host: app.corp.example' http://localhost/", False),
        ("curl -fs --resolve app.corp.example:443:127.0.0.1 https://app.corp.example/", False),
        ("test -S /run/app.corp.example/socket", False),
    ],
)
def test_check_of_the_services_own_dns_name_is_warned_of(health, warns):
    assert codes(address=NAME, health=health) == ["serving-check-through-name"] * warns


@pytest.mark.parametrize("label", ["no", "False", "off", "none", "never"])
def test_fresh_start_label_that_means_no_is_refused(label):
    [problem] = check(data=f'{DATA}\nfresh_start = {{ "/srv/app" = "{label}" }}').problems
    assert (problem.code, problem.severity) == ("spec-fresh-start-negative", "error")
