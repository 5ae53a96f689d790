"""The cluster of Red Hat's guide, built with the guide's commands, as a spec."""

from collections.abc import Mapping
from pathlib import Path
from xml.etree import ElementTree

from muster_common.corosync import corosync_conf
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_helper.cluster import cib
from muster_helper.cluster.agent_operations import described
from muster_helper.system.node import Host
from muster_spec.plan.export import exported
from muster_spec.spec.loader import tables_of
from muster_spec.tables.live import Live
from played_pcs import configure

# Chapter 4 of "Deploying RHEL 8 on AWS": pcs gives no addresses, the device has keys of its own.
GUIDE = """
stonith create clusterfence fence_aws access_key=AKIA secret_key=hush region=us-east-1
 pcmk_host_map=node01:i-1;node02:i-2;node03:i-3 power_timeout=240 pcmk_reboot_timeout=480
 pcmk_reboot_retries=4
resource create privip ocf:heartbeat:awsvip secondary_private_ip=10.0.0.68 --group networking-group
resource create vip ocf:heartbeat:IPaddr2 ip=10.0.0.68 --group networking-group
"""
CONF = "totem {\n cluster_name: new_cluster\n crypto_cipher: aes256\n crypto_hash: sha256\n}\n"
OPTIONS = frozenset({"region", "filter", "power_timeout"})
NODES = {"node01": "10.0.0.11", "node02": "10.0.0.12", "node03": "10.0.0.13"}
EMPTY = "<cib><configuration><crm_config/><nodes/><resources/><constraints/></configuration></cib>"


def live(commands: str, conf: str = CONF, nodes: Mapping[str, str] = NODES) -> Live:
    root = cib.parse(EMPTY)
    for line in commands.replace("\n ", " ").strip().splitlines():
        configure(root, line.split())
    parsed = corosync_conf.parse(conf)
    return Live(root, parsed, nodes, "us-east-1", lambda _: OPTIONS, lambda _: {"monitor": ({},)})


def test_the_guides_cluster_is_a_spec_without_its_keys() -> None:
    spec, unsaid = exported(live(GUIDE))
    assert unsaid == ()
    told = tables_of(spec)
    assert told.pop("cluster") == {"name": "new_cluster", "size": 3}
    assert [(one["id"], one["agent"], one["group"]) for one in told.pop("resource")] == [
        ("privip", "ocf:heartbeat:awsvip", "networking-group"),
        ("vip", "ocf:heartbeat:IPaddr2", "networking-group"),
    ]
    # It has none of muster's own settings, and is to keep it so.
    assert told == {
        "corosync": {"totem": {"token_coefficient": 650}},
        "fencing": {
            "agent": "fence_aws",
            "options": {
                "power_timeout": 240,
                "pcmk_reboot_timeout": 480,
                "pcmk_reboot_retries": 4,
                "stonith-max-attempts": "",
                "stonith-timeout": "",
            },
        },
        "resource-defaults": {"resource-stickiness": "", "migration-threshold": ""},
    }


def test_element_without_a_spec_key_is_exported_as_a_command() -> None:
    found = live(GUIDE)
    text = """<rsc_defaults><meta_attributes id="m"><rule id="x"><expression id="e" attribute="a"
      operation="eq" value="b"/></rule><nvpair id="n" name="c" value="d"/></meta_attributes>
      </rsc_defaults>"""
    found.root[0].append(ElementTree.fromstring(text))
    _, unsaid = exported(found)
    [command] = (one.command for one in unsaid)
    assert command.startswith("cibadmin --modify --scope rsc_defaults --xml-text ")
    assert 'attribute="a"' in command


def test_a_constraint_without_a_key_can_be_made_again() -> None:
    found = live(GUIDE)
    text = '<rsc_colocation id="c" rsc="vip" with-rsc="privip" node-attribute="rack"/>'
    found.root[0][3].append(ElementTree.fromstring(text))
    spec, [unsaid] = exported(found)
    assert spec.constraint == ()
    assert unsaid.command.startswith("cibadmin --modify --scope constraints --xml-text ")


def test_move_constraint_is_not_exported() -> None:
    found = live(GUIDE)
    text = '<rsc_location id="cli-ban-vip-on-node01" rsc="vip" node="node01" score="-INFINITY"/>'
    found.root[0][3].append(ElementTree.fromstring(text))
    spec, unsaid = exported(found)
    assert (spec.constraint, [each.temporary for each in unsaid]) == ((), [True])


METADATA = """warning: something
<resource-agent name="db"><actions>
<action name="start" timeout="20s"/><action name="monitor" timeout="9s" interval="10s"
 role="Master" depth="0"/><action name="meta-data" timeout="5s"/></actions></resource-agent>"""


def test_older_agents_operation_spelling_is_recognized(tmp_path: Path) -> None:
    host = Host(Paths(tmp_path), lambda *_, **__: RunResult(0, METADATA, ""))
    assert described(host, "ocf:x:db")[1] == {
        "start": ({"timeout": "20s"},),
        "monitor": ({"timeout": "9s", "interval": "10s", "role": "Promoted"},),
    }


def test_a_secret_option_that_is_left_out_is_named() -> None:
    found = live(f"{GUIDE}stonith create ipmi fence_ipmilan password=hush")
    pair = '<instance_attributes><nvpair name="api_key" value="hush"/></instance_attributes>'
    alert = f'<alert id="a" path="/bin/true">{pair}<recipient id="r" value="x">{pair}</recipient>'
    found.root[0].append(ElementTree.fromstring(f"<alerts>{alert}</alert></alerts>"))
    spec, unsaid = exported(found)
    assert "hush" not in str(tables_of(spec))
    assert [one.command for one in unsaid] == [
        "pcs stonith update ipmi password=(hidden)",
        "pcs alert update a options api_key=(hidden)",
        "pcs alert recipient update r options api_key=(hidden)",
    ]
