"""On real nodes: a plan writes only the values that changed in the spec, on any node."""

import json

import pytest

from observe import ids, own_lab, said, spec_as_user_data, status, tags, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

ENTRY = '[[resource]]\nid = "{}"\nagent = "ocf:pacemaker:Dummy"\ngroup = "g"\noptions.fake = "{}"\n'


def spec(rack, **resources):
    entries = "".join(ENTRY.format(*each) for each in resources.items())
    node = f"[[node]]\nattributes = {{ score = 10, rack = {rack} }}\n"
    return f'[cluster]\nname = "web"\nsize = 2\n{entries}{node}'


def test_apply_keeps_manual_values_and_puts_members_in_order():
    with own_lab("values") as lab:
        user_data = spec_as_user_data(spec(1, a="old", b="old"))
        nodes = ids(lab.launch(2, tags=tags("web", 2), user_data=user_data))
        wait_for(lab, "healthy", nodes)
        dc = next(node for node in nodes if status(lab, node)["self"]["conductor"])
        name = said(lab, dc, "uname", "-n").strip()
        said(lab, dc, "pcs", "resource", "update", "a", "fake=manual")
        said(lab, dc, "pcs", "node", "attribute", name, "score=5")
        changed = spec(2, b="new", z="new", a="old")
        for node in nodes:
            said(lab, node, "sh", "-c", f"cat > /etc/muster/muster.toml <<'END'\n{changed}\nEND")

        def plan(node):
            return json.loads(lab.run(node, "muster", "plan", "--json", check=False).stdout)

        first, second = map(plan, nodes)
        assert first["commands"] == second["commands"]
        said(lab, dc, "muster", "apply")
        left = plan(dc)
        assert left["commands"] == []
        assert sorted(each["live"] for each in left["differences"]) == ["5", "manual"]
