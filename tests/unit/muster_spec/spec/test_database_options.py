"""Options that endanger a database are refused when they are new, and stop no running cluster."""

from xml.etree import ElementTree

import pytest

from generated_specs import problems
from muster_check import checker
from muster_common.host import agent_programs
from muster_common.messages.stores.postgresql_settings import OPTION_UNSAFE
from muster_common.postgresql import options as postgresql_options
from muster_helper.checks import services
from muster_spec.spec import loader
from muster_spec.spec.tags import Tags

SPEC = """[cluster]
name = "postgres"
size = 3
[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
[resource.options]
"""
ARCHIVE = 'archive = "s3://bucket/db"\n'
LIVE = """<cib><configuration><resources><clone><primitive id="db"><instance_attributes>
<nvpair name="{}" value="{}"/></instance_attributes></primitive></clone></resources>
</configuration></cib>"""
UNSAFE = [
    ("archive_retention", "1"),
    ("settings", "full_page_writes=off"),
    ("settings", "Full_Page_Writes=F"),
    ("settings", "work_mem=8MB zero_damaged_pages=yes"),
    ("settings", "ignore_checksum_failure=1"),
    ("settings", "ignore_invalid_pages=on"),
    ("settings", "data_sync_retry=true"),
    ("settings", "archive_timeout=0s"),
    ("settings", "promote_trigger_file=/tmp/promote"),
    ("settings", "allow_alter_system=on"),
]


def check(options):
    return checker.check((SPEC + options).encode(), "muster.toml", checker.Given(), build=False)


@pytest.fixture
def load(tmp_path):
    def read(options):
        (tmp_path / "muster.toml").write_text(SPEC + options)
        return loader.load(Tags(), tmp_path / "user-data", tmp_path / "muster.toml")

    return read


@pytest.mark.parametrize(("name", "value"), UNSAFE)
def test_unsafe_option_is_refused_only_when_it_is_new(load, name, value):
    options = f'{ARCHIVE}{name} = "{value}"'
    found, settings = check(options), load(options)
    errors = [(each.code, each.key) for each in found.problems if each.severity == "error"]
    assert errors == [(OPTION_UNSAFE.code, f"resource.0.options.{name}")]
    assert [each.code for each in settings.mistakes] == [OPTION_UNSAFE.code]  # prevents a founding
    assert (problems(settings.spec), found.for_running_cluster().valid) == ((), True)
    postgresql_options.parse(lambda each: value if each == name else "", "db")  # the agent starts
    for live, expected in ((("port", "5432"), [OPTION_UNSAFE.code]), ((name, value), [])):
        cib = ElementTree.XML(LIVE.format(*live))
        assert [each.code for each in services.introduced(None, settings.spec, cib)] == expected


def test_safe_values_pass(load):
    safe = "full_page_writes = true, zero_damaged_pages = false, archive_timeout = '5min'"
    assert load(f"{ARCHIVE}archive_retention = 10\nsettings = {{ {safe} }}").mistakes == ()


@pytest.mark.parametrize("written", ['"none"', "false", '"Off"'])
def test_declined_archive_is_no_archive(load, tmp_path, written):
    [database] = load(f"archive = {written}").spec.resource
    assert (database.options, check(f"archive = {written}").valid) == ({"archive": "none"}, True)
    assert postgresql_options.parse(lambda name: database.options.get(name, ""), "db").archive == ""
    missing = agent_programs.find_missing(tmp_path, database.agent, database.options)
    assert "pgbackrest" not in {*missing}


def test_options_without_require_tls_keep_their_digest():
    assert postgresql_options.digest({"port": "5433"}) == "ee89ee39"  # from 0.6.0
    assert postgresql_options.digest({"port": "5433", "require_tls": "true"}) != "ee89ee39"
