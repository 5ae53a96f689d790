"""Every way to write PostgreSQL's settings reaches the agent in the form that 0.3.0 reads."""

import shlex

import pytest

from muster_check import checker, policy
from muster_common.messages.stores.postgresql_settings import DATABASE_OPTION_UNKNOWN
from muster_common.postgresql import settings as postgresql_settings
from muster_spec.spec import loader
from muster_spec.spec.schema import Tags

HEAD = """[cluster]
name = "shop"
[[resource]]
id = "db"
agent = "ocf:muster:postgresql"
clone = { promotable = true, notify = true }
[resource.options]
"""
COPIED = r"""settings = '''
# memory
shared_buffers = 512MB    # a quarter
Work_Mem 8MB
search_path = '"$user", public'
log_line_prefix = '%m it''s \'%p\' # '
shared_preload_libraries = pg_stat_statements, auto_explain
cluster_name = ''
'''"""


def loaded(options):
    settings, problems = loader.examine(
        Tags(), [("file", loader.parse(f"{HEAD}{options}".encode(), "file"))]
    )
    assert not problems
    return settings


def as_the_agent_reads(options):
    text = loaded(options).spec.resource[0].options["settings"]
    assert text.isprintable()
    assert postgresql_settings.rewritten(text) == text  # as after an export
    return dict(word.split("=", 1) for word in shlex.split(text))


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ('settings = "shared_buffers = 512MB"', {"shared_buffers": "512MB"}),
        ('settings = "a = 1, b = 64 MB; c= x d =y"', {"a": "1", "b": "64 MB", "c": "x", "d": "y"}),
        ('settings = "synchronous_commit=ON a="', {"synchronous_commit": "on", "a": ""}),
        ('settings = "a=1\\r\\nb=2\\r\\n"', {"a": "1", "b": "2"}),
        ('settings = ["a = 1", "b=2"]', {"a": "1", "b": "2"}),
        (
            COPIED,
            {
                "shared_buffers": "512MB",
                "work_mem": "8MB",
                "search_path": '"$user", public',
                "log_line_prefix": "%m it's '%p' # ",
                "shared_preload_libraries": "pg_stat_statements, auto_explain",
                "cluster_name": "",
            },
        ),
        (
            """[resource.options.settings]
            jit = false
            random_page_cost = 1.10
            pg_stat_statements.max = 100
            shared_preload_libraries = ["a", "b"]
            cluster_name = "it's, a=b,"
            """,
            {
                "jit": "off",
                "random_page_cost": "1.10",
                "pg_stat_statements.max": "100",
                "shared_preload_libraries": "a, b",
                "cluster_name": "it's, a=b,",
            },
        ),
    ],
)
def test_new_forms_are_rewritten(options, expected):
    assert as_the_agent_reads(options) == expected


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("shared_buffers=512MB, work_mem=8MB", {"shared_buffers": "512MB", "work_mem": "8MB"}),
        ("a=1,b=2", {"a": "1", "b": "2"}),
        ('search_path="Sales",public', {"search_path": '"Sales",public'}),
        ('search_path="Sales"', {"search_path": '"Sales"'}),
        ("cluster_name='it''s'", {"cluster_name": "it's"}),
    ],
)
def test_misread_text_is_mended(text, meant):
    options = f'settings = """{text} """'
    assert as_the_agent_reads(options) == meant
    assert loaded(options).written.resource[0].options["settings"] == f"{text} "


@pytest.mark.parametrize(
    "text",
    ['Work_Mem=4MB  search_path="a, b"', r"a=b\ c d='\n' e=", "listen_addresses=* a=x,y"],
)
def test_text_that_was_read_correctly_stays_as_it_is(text):
    assert loaded(f"settings = '''{text} '''").spec.resource[0].options["settings"] == f"{text} "


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ("shared_buffers=1G", "shared_buffers"),
        ("work_mem = 64mb", "work_mem"),
        ("checkpoint_timeout=5m", "checkpoint_timeout"),
        ("wal_keep_segments=64", "wal_keep_size"),
        ("listen_addresses=localhost", "listen_addresses"),
        ("port = 5432\\nssl = on", "port, ssl"),
        ("work_mem = 4MB\\nshared_buffers =", "shared_buffers"),
    ],
)
def test_check_names_the_setting(text, name):
    content = f'{HEAD}settings = "{text}"'.encode()
    report = checker.check(content, "muster.toml", checker.Given(), build=False)
    assert not report.valid
    assert any(name in each.why for each in report.problems)


def test_setting_among_the_options_is_refused_offline():
    content = f'{HEAD}archive = "none"\nshared_buffers = "512MB"'.encode()
    [problem] = checker.check(content, "muster.toml", checker.Given(), build=False).problems
    assert problem.code == DATABASE_OPTION_UNKNOWN.code


@pytest.mark.parametrize("value", ["false", '"None"'])
def test_secret_is_turned_off(value):
    assert loaded(f"secret_id = {value}").spec.resource[0].options == {"secret_id": "none"}


def test_policy_allows_the_secret_that_a_cib_may_name():
    """`true` selects the default secret, but an existing cluster may have it as a name."""
    content = f"{HEAD}secret_id = true".encode()
    report = checker.check(content, "muster.toml", checker.Given(), build=False)
    allowed = str(policy.for_spec(report.oldest, "eu-west-1", "123456789012"))
    assert "secret:muster/shop/db-" in allowed
    assert "secret:true-" in allowed
