"""The cluster of `kinds.web` with monitoring, backups and most other tables of the spec."""

from clusters import Kind
from kinds import web

BUCKET, ALERTS = "example-backups", "/var/log/lab/alerts"
OPERATIONS = f"""
[scheduled-events]
mode = "standby"
[backup]
bucket = "{BUCKET}"
prefix = "prod"
[monitoring]
cloudwatch = true
[[alert]]
id = "log"
path = "/usr/local/bin/log-alert"
options = {{ kinds = "finding resolved repair" }}
recipient = [{{ value = "{ALERTS}" }}]
"""
TABLES = """
[corosync]
totem = { join = 60, token_retransmits_before_loss_const = 6 }
transport = { link_mode = "passive" }
compression = { model = "zlib", threshold = 500 }
crypto = { cipher = "aes128", hash = "sha512" }
[property]
enable-acl = true
[resource-op-defaults]
timeout = "77s"
[[node]]
tag = "muster:cluster=demo"
attributes = { site = "main" }
utilization = { cpu = 2 }
[[resource]]
id = "app"
agent = "ocf:pacemaker:Dummy"
group = "apps"
operations = { monitor = { interval = "17s", timeout = "19s" } }
meta = { migration-threshold = 5 }
[[group]]
id = "apps"
clone = { interleave = true }
meta = { priority = 5 }
[[resource]]
id = "later"
agent = "ocf:pacemaker:Dummy"
meta = { target-role = "Stopped" }
[[constraint]]
type = "location"
resource = "later"
rule = "defined zone and site eq main"
[[acl_role]]
id = "operator"
permission = [{ kind = "read", xpath = "/cib" }, { kind = "write", id = "later" }]
[[acl_user]]
id = "anna"
roles = ["operator"]
[[tag]]
id = "shop"
resources = ["later"]
"""
_LOG_ALERT = """#!/bin/sh
[ -z "$CRM_alert_code" ] || echo "$CRM_alert_kind $CRM_alert_code" >> "$CRM_alert_recipient"
"""


def _launch(lab):
    lab.aws("s3", "mb", f"s3://{BUCKET}")
    lab.launch(FEATURES.size, **FEATURES.options)


FEATURES = Kind(
    "features",
    web.spec(more=OPERATIONS + TABLES),
    suite="trixie",
    files={"/usr/local/bin/log-alert": _LOG_ALERT},
    launch=_launch,
)
