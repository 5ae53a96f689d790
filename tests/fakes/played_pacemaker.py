"""Fake Pacemaker tools and root helper for the client, as programs on the PATH."""

import json
from pathlib import Path

from muster.cluster import root_helper

CIB = """<cib><configuration>
  <crm_config><cluster_property_set><nvpair name="cluster-name" value="web"/>
  </cluster_property_set></crm_config>
  <nodes><node uname="db1"/><node uname="db2"/><node uname="db3"/></nodes>
  <resources>
    <primitive id="fence-web" class="stonith"><instance_attributes>
      <nvpair name="pcmk_host_map" value="db1:i-01;db2:i-02;db3:i-03;db9:i-09"/>
    </instance_attributes></primitive>
    <primitive id="db9" class="ocf" provider="pacemaker" type="remote"/>
    <group id="web"><primitive id="vip"><instance_attributes>
      <nvpair name="ip" value="10.0.0.100"/><nvpair name="elastic_ip" value="192.0.2.7"/>
    </instance_attributes></primitive></group>
    <clone id="pg-clone"><primitive id="pg"/></clone>
  </resources>
</configuration></cib>"""
SHOWN = """<pacemaker-result><summary><current_dc name="db1"/></summary><nodes>
  <node name="db1" online="true" standby="false" type="member"/>
  <node name="db2" online="true" standby="true" type="member"/>
  <node name="db9" online="false" standby="false" type="remote"/>
  <node name="bundle-0" online="true" type="remote" id_as_resource="c"/>
</nodes><resources><clone id="pg-clone"><resource id="pg" role="Promoted"/></clone></resources>
</pacemaker-result>"""


def program(folder: Path, name: str, script: str) -> Path:
    path = folder / name
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return path


def prints(folder: Path, name: str, text: str) -> Path:
    (folder / f"{name}.out").write_text(text)
    return program(folder, name, f"cat {folder}/{name}.out")


def pacemaker(folder: Path, monkeypatch) -> Path:
    """Put the tools on the PATH; return the file that logs mutating commands, one per line."""
    log = folder / "ran"
    for name in ("pcs", "crm_resource", "crm_attribute"):
        fails = f'[ ! -e {log}.broken ] || {{ echo "no quorum" >&2; exit 1; }}'
        program(folder, name, f'echo {name} "$@" >> {log}\n{fails}')
    prints(folder, "crm_mon", SHOWN)
    (folder / "cibadmin.out").write_text(CIB)
    changes = f'echo cibadmin "$@" >> {log}'
    program(folder, "cibadmin", f'[ "$1" = --query ] && cat {folder}/cibadmin.out || {changes}')
    helper(folder, monkeypatch, {})
    monkeypatch.setenv("PATH", str(folder), prepend=":")
    return log


def helper(folder: Path, monkeypatch, result: object) -> None:
    """Make the root helper return this result for every request."""
    answers = prints(folder, "muster-helper", json.dumps({"ok": True, "result": result}))
    monkeypatch.setattr(root_helper, "PROGRAM", str(answers))
