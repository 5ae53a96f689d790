"""What the releases have stored, in tests/released. Never regenerate a sample.

0.2.0: from a lab cluster of three whose last member was launched with other user data, and whose
    webhook could not be delivered. record-unfenced.json is from another cluster.
0.3.0: from a lab cluster with PostgreSQL, a balancer and the watchdog fallback, after a drill had
    crashed the primary.
0.4.0: from a lab cluster with MariaDB on a shared disk, after a drill, and from a standby of
    PostgreSQL. The agent's code wrote `database` outside a node.
0.5.0: from MariaDB on a shared disk after a restore and its undo, after a fresh start, and with a
    wrong directory; and from PostgreSQL's primary during and after a restore. The drill is of
    MariaDB. The archive and the ring number are from the release's code without nodes; only the
    archive's two indexes are kept.
0.6.0: from the release's code without nodes: the restore and the drill with played servers, the
    state against the fake region, and the rest through each format's writer. The events, tags.json
    and the folder `proof` are transcribed from its source. The CIB has only the parts under test.

tests/terraform/test_released_state.py plans the Terraform states.
"""

import json
from pathlib import Path
from xml.etree import ElementTree

from muster_common.pacemaker.cib_reader import pairs
from muster_common.records.snapshot import Snapshot
from muster_helper.cluster import cib

V0_2, V0_3, V0_4, V0_5, V0_6 = (
    Path(__file__).parents[1] / f"released/0.{minor}.0" for minor in range(2, 7)
)
CIB = ElementTree.parse(V0_6 / "cib.xml").getroot()
TRANSIENT = pairs(CIB.find("status/node_state"), "transient_attributes/*")


def read_json(file):
    return json.loads(file.read_text())


def read_cib(file):
    return cib.parse(file.read_text())


def read_values(name):
    """Return the values of one of the records in `CIB`."""
    return Snapshot.of(CIB).get(name).values


def is_contained(old, new):
    """A later release may add keys, and nothing else."""
    if isinstance(old, dict):
        return all(key in new and is_contained(value, new[key]) for key, value in old.items())
    if isinstance(old, list):
        return len(old) == len(new) and all(map(is_contained, old, new))
    return old == new
