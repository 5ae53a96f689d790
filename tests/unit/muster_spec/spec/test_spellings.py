"""An ordinary spelling gives the same spec as the clean one, or a message that names the cause."""

import codecs
import re

import pytest

from muster_common.text.durations import milliseconds
from muster_spec.protocol.members import Member
from muster_spec.spec import loader, node_names, tags
from muster_spec.spec.schema import Tags
from muster_user_data.inspection import inspect

HEAD = '[cluster]\nname = "web"\nsize = 3\n'
CLEAN = f"""{HEAD}
# caf\xe9
[[address]]
private_ip = "10.0.0.68"
[[resource]]
id = "app"
agent = "ocf:heartbeat:Dummy"
clone = true
"""
APP = '[[resource]]\nid = "app"\nagent = "ocf:heartbeat:Dummy"\n'
LOCATION = f'{APP}[[constraint]]\ntype = "location"\nresource = "app"\n'
FENCING = "[fencing.options]\n"


def settings(text):
    found = inspect(text if isinstance(text, bytes) else (HEAD + text).encode(), "muster.toml")
    assert found.findings == ()
    return found.settings


def findings(text):
    return inspect(text if isinstance(text, bytes) else (HEAD + text).encode(), "m.toml").findings


def monitor(options):
    return f"{APP}operations = {{ monitor = {{ {options} }} }}\n"


SAVED = {
    "BOM": codecs.BOM_UTF8 + CLEAN.encode(),
    "CRLF": CLEAN.replace("\n", "\r\n").encode(),
    "CR": CLEAN.replace("\n", "\r").encode(),
    "Latin-1 in a comment": CLEAN.encode("latin-1"),
    "capitals": CLEAN.replace("[cluster]", "[Cluster]").replace("size", "SIZE").encode(),
}


@pytest.mark.parametrize("name", SAVED)
def test_a_saved_file_has_the_digest_of_the_clean_one(name):
    assert settings(SAVED[name]).digest == settings(CLEAN.encode()).digest


@pytest.mark.parametrize(
    ("content", "line", "words"),
    [
        *(
            (CLEAN.encode(codec), 1, "save the file as UTF-8")
            for codec in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")
        ),
        (CLEAN.replace("app", "caf\xe9").encode("latin-1"), 9, "save the file as UTF-8"),
        (CLEAN.replace(" ", "\xa0").encode(), 2, "non-breaking space"),
        (CLEAN.replace("size", "si\u200bze").encode(), 3, "zero width space"),
        (re.sub('"(.*)"', "\u201c\\1\u201d", CLEAN).encode(), 2, "left double quotation mark"),
        (f"```toml\n{CLEAN}```\n".encode(), 1, "Markdown fence"),
        (f"{CLEAN}```\n".encode(), 12, "Markdown fence"),
        (CLEAN.replace("true", "True").encode(), 11, "lower case"),
        (f"{CLEAN}\x1a".encode(), 12, "Ctrl-Z"),
    ],
    ids=range(12),
)
def test_text_that_is_not_toml_is_refused_with_line_and_cause(content, line, words):
    [found] = findings(content)
    assert (found.problem.code, found.line) == ("spec-file-not-toml", line)
    assert words in found.problem.why


@pytest.mark.parametrize(
    ("template", "written", "clean"),
    [
        ('[[address]]\n% = "10.0.0.68"\n', "private-ip", "private_ip"),
        ('[[address]]\nprivate_ip = "%"\n', " 10.0.0.68/32", "10.0.0.68"),
        ('%\nprivate_ip = "10.0.0.68"\n', "[address]", "[[address]]"),
        ("[%]\npriority = 5\n", "resource_defaults", "resource-defaults"),
        ('[fencing]\nprove = "%"\n', "Real", "real"),
        ("[corosync]\ntoken_ms = %\n", '"5s"', "5000"),
        ("[corosync.totem]\n% = 900\n", "Token-Retransmit", "token_retransmit"),
        ("[replace]\nstart_timeout_s = %\n", '"20 min"', "1200"),
        ("[property]\nenable-acl = %\n", '"True"', "true"),
        ("[property]\n% = 5\n", "batch_limit", "batch-limit"),
        ('[property]\ncluster-delay = "%"\n', "2 minutes", "120s"),
        ('[resource-defaults]\nresource-stickiness = "%"\n', "+inf", "INFINITY"),
        (f'{LOCATION}node = "a"\nscore = %\n', '"+INFINITY"', '"INFINITY"'),
        (f'{LOCATION}node = "a"\nscore = %\n', "-inf", '"-INFINITY"'),
        (f'{LOCATION}node = "a"\nrole = "%"\n', "Master", "Promoted"),
        (f'{LOCATION}node = "a"\nrole = "%"\n', "unpromoted", "Unpromoted"),
        (f'{LOCATION}rule = "%"\n', "a EQ OR AND b ne 1", "a eq OR and b ne 1"),
        ('[[constraint]]\ntype = "order"\nkind = "%"\n', "optional", "Optional"),
        ('[[constraint]]\n%\nticket = "t"\n', 'Type = "Ticket"', 'type = "ticket"'),
        ('[[resource]]\nid = "a"\nagent = "%"\n', "OCF::heartbeat:Dummy", "ocf:heartbeat:Dummy"),
        (f"{APP}options = {{ fake = % }}\n", "1.10", '"1.10"'),
        (f"{APP}clone = {{ % = 2 }}\n", "clone_max", "clone-max"),
        (f"{APP}clone = {{ promotable = % }}\n", '"Yes"', "true"),
        (f'{APP}meta = {{ target-role = "%" }}\n', "stopped", "Stopped"),
        (f"{APP}operations = {{ % = {{}} }}\n", "Monitor", "monitor"),
        (monitor('interval = "%"'), "1d", "86400s"),
        (monitor('timeout = "%"'), "PT5M", "300s"),
        (monitor('timeout = "%"'), "1.5min", "90s"),
        (monitor("%"), 'on_fail = "Restart"', 'on-fail = "restart"'),
        (f"{FENCING}%\n", 'power-timeout = "4min"', "power_timeout = 240"),
        (f"{FENCING}%\n", 'stonith_timeout = "10 minutes"', 'stonith-timeout = "600s"'),
        ('[[acl_role]]\nid = "r"\ndescription = "reads%"\n', "\\n", ""),
        ('[[tag]]\nid = "t"\nresources = %\n', '"app"', '["app"]'),
        (
            '[[address]]\nkind = "dns"\nhosted_zone = "Z1"\nname = "%"\n',
            "DB.Example.com.",
            "db.example.com",
        ),
    ],
)
def test_a_spelling_gives_the_same_spec(template, written, clean):
    one, other = (settings(template.replace("%", each)).spec for each in (written, clean))
    assert one == other


@pytest.mark.parametrize(
    ("text", "key", "words"),
    [
        ('[[address]]\nprivate_ip = "10.0.0.68/24"\n', "address.0.private_ip", "leave out /24"),
        ('[[address]]\nprivate_ip = "2001:db8::5"\n', "address.0.private_ip", "IPv4 only"),
        (
            '[[address]]\nprivate_ip = "10.0.0.68"\nelastic_ip = "eipalloc-01"\n',
            "address.0.elastic_ip",
            "not its allocation id",
        ),
        ('[[address]]\nprivat_ip = "10.0.0.68"\n', "address.0.privat_ip", "mean private_ip?"),
        ("[[node]]\nutilization = { a = -1 }\n", "node.0.utilization.a", "at least 0"),
        (f"{APP}options = {{ fake = [1] }}\n", "resource.0.options.fake", "text or a whole"),
        (f"{APP}options = {{ fake = 2.0 }}\n", "resource.0.options.fake", "decimal places"),
        (f"{APP}clone = {{ a = [1] }}\n", "resource.0.clone.a", "text"),
        (f"{APP}clone = {{ clone-mx = 1 }}\n", "resource.0.clone.clone-mx", "mean clone-max?"),
        (f'{APP}group = "a\xa0b"\n', "resource.0.group", "non-breaking space"),
        (f'{APP}meta = {{ is-managed = "nein" }}\n', "resource.0.meta.is-managed", "true or"),
        (monitor('on-fail = "reboot"'), "resource.0.operations.monitor.on-fail", "restart"),
        (monitor('on-fail = "demote"'), "resource.0.operations.monitor.on-fail", "Promoted"),
        (monitor('interval = "P1M"'), "resource.0.operations.monitor.interval", "a duration"),
        (monitor("timout = 5"), "resource.0.operations.monitor.timout", "mean timeout?"),
        (f'{LOCATION}rule = "date-spec hour=9-16"\n', "constraint.0.rule", "use hours"),
        (f'{LOCATION}rule = "date-spec hours=22-6"\n', "constraint.0.rule", "ascending"),
        (f'{LOCATION}rule = "date gt 31.01.2027"\n', "constraint.0.rule", "ISO 8601"),
        (f'{LOCATION}rule = "a gt integer x"\n', "constraint.0.rule", "not a valid integer"),
        (f"{FENCING}pcmk_delay_mx = 5\n", "fencing.options.pcmk_delay_mx", "pcmk_delay_max?"),
        (f'{FENCING}stonith-action = "halt"\n', "fencing.options.stonith-action", "reboot"),
        ('[[resource]]\nid = "a"\nagent = "ocf:Dummy"\n', "resource.0.agent", "PROVIDER"),
        ('[[acl_role]]\nid = "r"\ndescription = "a\\nb"\n', "acl_role.0.description", "line break"),
        (
            '[[alert]]\nid = "a"\npath = "/a"\n[[alert.recipient]]\nvalue = "a\\nb"\n',
            "alert.0.recipient.0.value",
            "line break",
        ),
    ],
)
def test_a_mistake_is_reported_once_with_key_line_and_cause(text, key, words):
    [found] = findings(text)
    assert (found.key, found.line) == (key, (HEAD + text).count("\n"))
    assert words in found.problem.sentence
    assert found.problem.fix


def test_all_problems_are_reported_at_once():
    text = f'sise = 3\n{monitor("timeout = true")}[[address]]\nprivate_ip = "x"\n'
    text += "[fencing]\nprove = 1\n"
    assert sorted(each.line for each in findings(text)) == [4, 8, 10, 12]


@pytest.mark.parametrize(
    "value", ["[]", "[[1]]", "{}", "{a=[]}", "0.5", "-1", "true", '"\\n"', "nan"]
)
def test_no_message_has_the_internals_of_pydantic(value):
    optional = '[[constraint]]\ntype = "order"\n[backup]\nbucket = "backups"\n'
    tables = loader.public(settings(f"{CLEAN}{optional}".encode()).spec)
    for name, table in tables.items():
        keys = table[0] if table and isinstance(table, list) else table
        header = f"[[{name}]]" if isinstance(table, list) else f"[{name}]"
        kind = 'type = "order"\n' if name == "constraint" else ""
        body = "".join(f"{key} = {value}\n" for key in keys if key != "type")
        for text in (f"{name} = {value}\n", f"{header}\n{kind}{body}"):
            for each in findings(text.encode()):
                internals = r"Input|valid |pattern|function|lax|constrained|\.(str|int|bool)\b|\w\["
                assert not re.search(internals, each.problem.sentence.replace("invalid ", ""))
                assert "configuration.md" not in each.problem.why


@pytest.mark.parametrize(
    ("content", "words"),
    [
        (b"x = " + b"[" * 600 + b"]" * 600, "nested more than 16"),
        (b"a." * 40_000 + b"a = 1", "nested more than 16"),
        (b"x = [" + b"1," * 60_000 + b"]", "more than 50,000"),
        (b"#" * 1_100_000, "larger than 1 MiB"),
        (b"x = " + b"1" * 5_000, "longer than 256"),
        (b'x = "caf\xe9"', "save the file as UTF-8"),
        (b"[cluster]\nname = web", "text needs quotes (at line 2)"),
        (b"[cluster]\nname: web", "is YAML"),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_an_unreadable_file_is_refused_with_the_cause(content, words):
    [found] = findings(content)
    assert words in found.problem.why


def test_500_resources_and_500_constraints_are_accepted():
    entry = monitor('interval = "10s", timeout = "20s"').replace('"app"', '"r%"')
    entry += 'options = { a = 1, b = 2, c = 3 }\n[[constraint]]\ntype = "order"\nfirst = "r%"\n'
    spec = settings("".join(entry.replace("%", str(number)) for number in range(500))).spec
    assert (len(spec.resource), len(spec.constraint)) == (500, 500)


def test_upgraded_cluster_keeps_its_digest_and_gets_the_normal_spelling(tmp_path):
    file = tmp_path / "muster.toml"
    file.write_text(HEAD + monitor('interval = "1d"') + "clone = { clone_max = 2 }\n")
    loaded = loader.load(Tags(), tmp_path / "none", file)
    # As 0.1.0 calculates it.
    assert loaded.digest == "8b79d7ce437ae277ddefa2e348715b1cbd2b7738e950746d7eb192c4a69f6a8a"
    for each in (loaded, loaded.for_cluster(1)):
        assert (each.digest, each.mistakes) == (loaded.digest, ())
        assert each.spec.resource[0].clone == {"clone-max": 2}
        assert each.spec.resource[0].operations == {"monitor": {"interval": "86400s"}}


def test_an_unknown_table_is_blamed_on_its_own_source():
    sources = [("user data", {"resource-default": {"a": 1}}), ("muster.toml", {})]
    _, [problem] = loader.examine(Tags("web"), sources)
    assert (problem.params["source"], problem.why) == (
        "user data",
        "did you mean resource-defaults?",
    )


@pytest.mark.parametrize(
    ("values", "hint"),
    [
        ({"edition": 4}, "edition belongs in [cluster]"),
        ({"size": 3}, "size belongs in [cluster]"),
        ({"fencing": {"edition": 4}}, "edition belongs in [cluster]"),
    ],
)
def test_a_key_outside_its_table_is_directed_there(values, hint):
    _, [problem] = loader.examine(Tags("web"), [("muster.toml", values)])
    assert problem.why == hint


@pytest.mark.parametrize("key", ["muster:Size", "Muster:size", "muster-size", "muster:size "])
def test_a_misspelled_tag_is_named(key):
    [problem] = tags.misspelled({key: "5", "muster:cluster": "web"}, tags.SIZE_TAG)
    assert key in problem.what
    assert tags.misspelled({key: "5", "muster:size": "5"}, tags.SIZE_TAG) == ()


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        *{"90": 90, "1h30m": 5400, "90 Min": 5400, "PT1M30S": 90, "P1DT1H": 90_000}.items(),
        *{"1 hour, 5 seconds": 3605, "2000ms": 2, ".5h": 1800, "P1W": 604_800}.items(),
        *dict.fromkeys(("", "P", "P1M", "1 month", "-5s", "1,5s", "1h 30", "s", "1e3")).items(),
    ],
)
def test_durations(text, seconds):
    assert milliseconds(text) == (seconds and seconds * 1000)


def test_a_key_in_two_spellings_is_a_duplicate():
    [found] = findings("[corosync]\ntoken_ms = 5000\ntoken-ms = 6000\n")
    assert (found.problem.code, found.key) == ("spec-key-duplicate", "corosync.token_ms")


@pytest.mark.parametrize("name", ["Node-1", "node-1.ec2.internal", "10.0.0.11", "i-00000001"])
def test_a_node_by_another_name(name):
    members = [Member("i-00000001", "node-1", "10.0.0.11"), Member("i-00000002", "b", "10.0.0.12")]
    new = settings(f'{LOCATION}node = "{name}"\n')
    assert node_names.resolved(new.spec, members).constraint[0].node == "node-1"
    assert node_names.unknown(new.spec, members) == ()
    assert node_names.unknown(new.for_cluster(1).spec, members) == ()
    [problem] = node_names.unknown(settings(f'{LOCATION}node = "c"\n').spec, members)
    assert problem.params["nodes"] == "b, node-1"
