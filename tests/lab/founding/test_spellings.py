"""Hand-written specs: a mistake stops the founding early, and variant spellings build correctly."""

from base64 import b64encode

import pytest

from observe import own_lab, said, status, tags, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]

USER_DATA = """#cloud-config
Muster:
  property: {enable_acl: True}
  fencing: {options: {stonith_timeout: 10 minutes, power-timeout: 1min}}
  resource:
    - id: app
      agent: ocf::heartbeat:Dummy
      operations: {monitor: {interval: 10s, on-fail: reboot}}
"""
SPEC = """```toml
[[resource]]
id = \u201capp\u201d
agent =\xa0"ocf::heartbeat:Dummy"
clone = { clone_max = 1 }
operations = { monitor = { interval = "1d", timeout = "PT2M" } }

[[constraint]]
type = "Location"
resource = "app"
node = "NODE"
score = "-inf"
```
"""
INSTALL = "base64 -d | install -o root -g musterd -m 0640 /dev/stdin /etc/muster/muster.toml"


def test_a_mistake_is_refused_before_the_founding_and_spellings_are_built_as_meant():
    with own_lab("spelled") as lab:
        launched = lab.launch(2, tags=tags("web", 2), user_data=USER_DATA.encode("utf-16"))
        first, second = nodes = [each.instance_id for each in launched]
        for node in nodes:
            told = until(lab, node, lambda now: now["code"] == "spec-value-invalid", 180)
            assert told["cluster"]["uuid"] == ""
        spec = b64encode(SPEC.replace("NODE", first).encode("utf-16")).decode()
        for node in nodes:
            lab.run(node, "sh", "-c", INSTALL, stdin=spec)
            lab.run(node, "muster", "join")
        wait_for(lab, "formed", nodes)
        cib = said(lab, first, "cibadmin", "--query", "--scope", "configuration")
        for pair in ('interval="86400s"', 'timeout="120s"', 'name="clone-max" value="1"'):
            assert pair in cib
        assert 'name="power_timeout" value="60"' in cib
        running = said(lab, first, "crm_resource", "--locate", "--resource", "app-clone")
        assert running.split()[-1] == status(lab, second)["self"]["name"]
        said(lab, first, "muster", "plan")
