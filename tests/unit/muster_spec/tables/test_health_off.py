"""A check that is turned off, from the file to pcs, and in a CIB that has it as a command."""

import pytest

from generated_specs import compared, exported_from, made, problems
from muster_common.messages.values import BOOLEAN_AS_TEXT
from muster_helper.cluster import health_checks
from muster_spec.spec import loader
from typed_specs import loaded, pcs_lines, service

AGENTS = ["systemd:nginx", "ocf:heartbeat:nginx"]
IN_GROUP = 'group = "g"\n[[resource]]\nid = "last"\nagent = "ocf:pacemaker:Dummy"\ngroup = "g"'


@pytest.mark.parametrize("edition", [None, 1])
@pytest.mark.parametrize("agent", AGENTS)
@pytest.mark.parametrize("value", ["false", '"None"', '" off"', '"NO"', "{ check = false }"])
def test_false_builds_no_check(value, agent, edition):
    text = service(f"health = {value}", agent, edition)
    assert (loaded(text).mistakes, problems(loaded(text).spec)) == ((), ())
    assert pcs_lines(text) == pcs_lines(service("", agent, edition))


@pytest.mark.parametrize("value", ["false", "False", "no", "off", "none"])
def test_false_in_user_data_builds_no_check(value):
    entry = f"{{id: web, agent: 'systemd:nginx', health: {value}}}"
    text = f"#cloud-config\nmuster:\n  cluster: {{name: shop}}\n  resource: [{entry}]\n"
    assert pcs_lines(text) == pcs_lines(service())
    assert loader.public(loaded(text).spec)["resource"][0]["health"] is False


def test_digest_is_that_of_0_3_0():
    settings = loaded(service("health = false"))
    assert settings.digest == "3202b14a4a888325de6a2665a4bfb4cfe44aa0936824a7832f396f9059d7bb8d"
    assert settings.keys["resource"] == "ded232620102"


def spec_with(value, agent):
    return loaded(service(f"health = {value}\n{IN_GROUP}", agent, 3)).spec


def cib_of_0_3_0(agent):
    root = made(spec_with('"check"', agent))
    root.find(".//nvpair[@name='health']").set("value", "false")
    return root


@pytest.mark.parametrize("agent", AGENTS)
def test_command_false_in_a_cib_is_no_check(agent):
    def recommended(name):
        return {"monitor": ({"interval": "2s", "timeout": "100s"} if "muster" in name else {},)}

    spec, live = spec_with("false", agent), cib_of_0_3_0(agent)
    plan = compared(spec, live, made(spec), "resource")
    assert (plan.commands, plan.differences) == ((), ())
    assert health_checks.kinds(live) == {}
    web, _ = exported_from(live, spec, recommended).resource
    assert (web.agent, web.health) == (agent, False)


@pytest.mark.parametrize("agent", AGENTS)
def test_real_check_replaces_the_command_false(agent):
    spec = spec_with('"tcp://localhost:80"', agent)
    [command] = compared(spec, cib_of_0_3_0(agent), made(spec), "resource").commands
    assert (command.argv[1], command.argv[-1]) == ("update", "health=tcp://localhost:80")


@pytest.mark.parametrize("lines", ["group = false", '[backup]\nbucket = "abc"\nprefix = false'])
def test_boolean_that_becomes_a_name_gets_a_warning(lines):
    assert [each.code for each in loaded(service(lines)).mistakes] == [BOOLEAN_AS_TEXT.code]
