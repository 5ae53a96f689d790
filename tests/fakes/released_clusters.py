"""The clusters of each edition, as release 0.6.0 stored them in tests/released/editions."""

import json
from pathlib import Path

from muster_helper.cluster import cib
from muster_spec.spec import agent_sets
from muster_spec.spec.loader import load
from muster_spec.spec.schema import Tags

FOLDER = Path(__file__).resolve().parents[1] / "released/editions"
NAMES = [f"{kind}-{number}" for kind in ("web", "database") for number in range(1, 7)]


def read_cib(name):
    return cib.parse((FOLDER / name / "cib.xml").read_text())


def read_record(name):
    return json.loads((FOLDER / name / "record.json").read_text())["record"]


def read_settings(name, root=None, spec_file=None):
    """Return the settings of a member with this CIB, by default the stored one."""
    loaded = load(Tags(), FOLDER / "none", spec_file or FOLDER / name / "muster.toml")
    return loaded.for_cluster(agent_sets.of_cib(read_cib(name) if root is None else root))
