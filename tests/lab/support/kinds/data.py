"""Debian's MariaDB, enabled as its package leaves it, with its directory on a shared disk."""

import mariadb
from clusters import MODPROBE, Kind
from muster_demo.cluster import PRIVATE

SPEC = f"""[cluster]
name = "data"
size = 3

[[shared_disk]]
name = "data"
create = {{ size = 4, iops = 100, format = "xfs" }}

[[address]]
private_ip = "{PRIVATE}"
group = "front"
with = "db"

[[resource]]
id = "db"
agent = "systemd:mariadb"
health = "{mariadb.HEALTH}"
data = {{ directory = "{mariadb.DIRECTORY}", on = "data" }}
"""
DATA = Kind("data", SPEC, packages=mariadb.PACKAGES, files=mariadb.FILES | MODPROBE, address=None)
