"""State that a known service or a timer needs outside its `data`."""

import re

import pytest
from tests.unit.muster_spec.test_storage import EFS, ON_EFS, SHARED, mount, resource, spec, stored

from muster_common.messages.stores import storage as messages
from muster_spec import known_services
from muster_spec.plan.validate import validate

APP = stored("shop", "/srv/shop")


def codes(*parts):
    return [each.code for each in known_services.warnings(spec(*parts))]


@pytest.mark.parametrize(
    ("store", "unit", "directories", "message"),
    [
        (SHARED, "gitea", ["/var/lib/gitea"], messages.STATE_STAYS),
        (SHARED, "forgejo.service", ["/var/lib/forgejo"], messages.STATE_STAYS),
        (SHARED, "sftpgo", ["/var/lib/sftpgo", "/srv/sftpgo"], messages.STATE_STAYS),
        (SHARED, "sftpgo", ["/var/lib/sftpgo", "/etc/sftpgo"], messages.STATE_STAYS),
        (SHARED, "slapd", ["/var/lib/ldap"], messages.STATE_STAYS),
        (SHARED, "rabbitmq-server", ["/var/lib/rabbitmq"], messages.NAMED_AFTER_HOST),
        (
            SHARED,
            "rabbitmq-server",
            ["/var/lib/rabbitmq", "/etc/rabbitmq"],
            messages.NAMED_AFTER_HOST,
        ),
        (ON_EFS, "grafana-server", ["/var/lib/grafana"], messages.SQLITE_ON_EFS),
    ],
)
def test_warning_ends_with_the_line_that_it_advises(store, unit, directories, message):
    [warning] = known_services.warnings(spec(store, stored(unit, *directories)))
    assert warning.code == message.code
    [advised] = re.findall(r"local_directories = \[.*?]", warning.fix)
    corrected = store, stored(unit, *directories, more=advised)
    assert codes(*corrected) == []
    assert not [each for each in validate(spec(*corrected)) if "local" in each.code]


@pytest.mark.parametrize(
    "service",
    [
        stored("gitea", "/var/lib/gitea", "/etc/gitea/"),
        stored("slapd", "/var/lib/ldap", "/etc/openldap"),
        stored("grafana-server", "/var/lib/grafana"),
        resource("cache", "systemd:rabbitmq-server", "data = false"),
        resource("queue", "systemd:rabbitmq-server", "clone = true"),
        APP,
    ],
)
def test_service_whose_state_follows_has_no_warning(service):
    assert codes(SHARED, service) == []


def test_mount_of_your_own_counts_like_data():
    queue = resource("queue", "systemd:rabbitmq-server")
    assert codes(mount(EFS, "/var/lib/rabbitmq"), queue) == [messages.NAMED_AFTER_HOST.code]


@pytest.mark.parametrize("unit", ["backup.timer", "import.path"])
@pytest.mark.parametrize("files", [SHARED + APP, mount(EFS)])
def test_timer_apart_from_the_files_is_warned_of(files, unit):
    assert codes(files, resource("job", f"systemd:{unit}", "")) == [messages.TIMER_APART.code]


@pytest.mark.parametrize(
    "more",
    [
        'group = "g"',
        "data = false",
        "clone = true",
        'data = { directory = "/srv/shop", on = "data" }',
    ],
)
def test_timer_with_its_files_or_without_need_of_them_is_not(more):
    assert codes(SHARED, APP, resource("job", "systemd:backup.timer", more)) == []


def test_timer_in_a_cluster_without_files_is_not():
    assert codes(resource("job", "systemd:backup.timer", "")) == []
