"""Clusters with PostgreSQL, under the policy that `muster policy` prints."""

import application
import archives
from clusters import Kind
from muster_lab.client import CHECKOUT
from postgresql import PACKAGES, Database

ARCHIVE = f"s3://{archives.BUCKET}/db"
_EXAMPLE = (CHECKOUT / "packaging/examples/postgresql.toml").read_text("utf-8")
EXAMPLE = _EXAMPLE.partition("options = ")[0]  # without its placeholder for a bucket


def database_kind(name, spec, **options):
    """Return a kind whose nodes have PostgreSQL and a data disk."""

    def launch(lab):
        archives.create_bucket(lab)
        Database(lab, None, spec, kind.options).launch(kind.size)

    usual = {"suite": "trixie", "launch": launch, "restore": _unblock}
    kind = Kind(name, spec, packages=PACKAGES, data_disk=True, address=None, **usual | options)
    return kind


def _unblock(cluster):
    cluster.everywhere("iptables -F INPUT")


POSTGRESQL = database_kind("postgresql", f'{EXAMPLE}options = {{ archive = "{ARCHIVE}" }}\n')
# On the release that SUITE= selects, so that CI needs no second package and base image.
POSTGRESQL_IN_CI = database_kind("pg-ci", POSTGRESQL.spec, suite=None)
# The database beside an application, also on the release that SUITE= selects.
TWO_TIERS = database_kind(
    "two-tiers",
    f'{EXAMPLE}options = {{ archive = "none" }}\n{application.SPEC}',
    suite=None,
    launch=None,
    files=application.FILES,
)
