"""The health check of another agent's resource. tests/lab/services has the checks of units."""

import json

import pytest

from incidents import MUSTERD, went_down
from kinds.web import TRIO, spec
from observe import status

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(TRIO)]

SERVER, CHECK = "/usr/local/bin/serve", "http://127.0.0.1:83/"
PROGRAM = """#!/usr/bin/python3
from http.server import HTTPServer, SimpleHTTPRequestHandler
HTTPServer(("127.0.0.1", 83), SimpleHTTPRequestHandler).serve_forever()
"""
RESOURCE = f"""[[resource]]
id = "by-agent"
agent = "ocf:heartbeat:anything"
options = {{ binfile = "{SERVER}" }}
health = "{CHECK}"
"""
FIND = f"pgrep -f 'python3 {SERVER}$'"


def test_check_is_shown_and_restarts_a_frozen_resource_without_musterd(cluster):
    cluster.write({SERVER: PROGRAM})
    cluster.configure(spec(more=RESOURCE))
    holder, dc, mark = cluster.holder(), cluster.dc(), cluster.mark()

    def is_shown():
        shown = status(cluster.lab, dc.instance_id)["resources"]
        return [one["health"] for one in shown if one["id"] == "by-agent"] == ["http"]

    def process():
        return "".join(cluster.everywhere(f"{FIND} || true"))

    cluster.until(is_shown, "status shows the check", 60)
    assert json.loads(cluster.run(dc, "muster plan --json"))["differences"] == []
    exported = cluster.run(dc, "muster export")
    assert "ocf:muster" not in exported
    assert f'health = "{CHECK}"' in exported

    before = process()
    cluster.everywhere(f"systemctl stop {MUSTERD}")
    cluster.everywhere(f"{FIND} | xargs -r kill -STOP")
    cluster.until(lambda: process() not in {"", before}, "it is restarted")
    assert (cluster.holder(), went_down(cluster, mark)) == (holder, [])
