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
_FILES = mariadb.FILES | MODPROBE
DATA = Kind("data", SPEC, packages=mariadb.PACKAGES, files=_FILES, address=None)
# As `muster init` writes it: the address starts before the store is mounted.
_IN_ONE_GROUP = SPEC.replace('with = "db"\n', "") + 'group = "front"\n'
GROUPED = Kind("grouped", _IN_ONE_GROUP, packages=mariadb.PACKAGES, files=_FILES, address=None)
