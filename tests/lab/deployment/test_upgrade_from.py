"""Clusters of the last release are upgraded under a client, with real timers, and then migrate."""

import subprocess
import time
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from xml.etree.ElementTree import XML

import pytest

from clusters import found
from guides import fill, read_recipe
from kinds.databases import ARCHIVE, EXAMPLE, database_kind
from kinds.web import SERVICE, TRIO, spec
from metadata_access import (
    APPLICATION_USER,
    assert_application_was_never_refused,
    has_role,
    start_application,
)
from muster_bench.commits import committing
from muster_cli import SAME, doctor, plan
from muster_common.pacemaker.cib_reader import pairs
from muster_lab.client import CHECKOUT
from muster_lab.image import newest_package
from observe import configuration, ids, status
from postgresql import RESOURCE, Database, journal
from releases import last_package
from replication import COPIED
from spec_changes import FILE, push
from typed import type_on

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1500)]

UPLOAD, PRESIGN, DOWNLOAD, INSTALL, STATUS = read_recipe("upgrading", "Upgrade the nodes")
STARTED = "systemctl show --property=Id,ActiveEnterTimestampMonotonic,MainPID"
FILES = "md5sum /var/lib/dpkg/info/muster.md5sums"
MIGRATION = 150  # seconds from the last upgrade
MARK = "muster-edition"
# The owner has limited the database's port to the VPC.
LIMIT_SOURCES = """
firewall-offline-cmd --add-service=high-availability
firewall-offline-cmd --add-port=7224/tcp
firewall-offline-cmd --add-rich-rule='rule family=ipv4 source address=10.0.0.0/16 \
    port port=5432 protocol=tcp accept'
systemctl enable --now firewalld
"""
FIREWALL = "firewall-cmd --list-all; firewall-cmd --permanent --list-all"
# Before PostgreSQL 16, the owner creates roles through muster's functions.
MAY_CREATE_ROLES = """select rolcreaterole, has_schema_privilege(r.oid, n.oid, 'usage')
from pg_roles r, pg_namespace n where rolname = '{user}' and nspname = 'muster'"""
# Under a job's lock no run of the former release is left, so the new one writes the next stamp.
RUN = "cd /run/muster-postgresql/db"
FORGET_RUNS = (
    f"{RUN}; flock --shared tune.lock rm -f tuned; flock --shared upkeep.lock rm -f upkept"
)
HAVE_RUN = f"{RUN}; test -e tuned && test -e upkept && echo yes || true"
OPEN_ROLE, OPTIONAL_TLS = "role-open-to-all", "postgresql-tls-optional"


def test_database_of_edition_5_keeps_every_row_and_gets_the_commit_fence():
    """Its application uses the nodes' role, and connects without TLS."""
    kind = database_kind("updb", database_spec(), suite="bookworm", scaled=False)
    with found(kind, package=last_package()) as cluster:
        lab, db = cluster.lab, Database.of(cluster)
        cluster.everywhere(LIMIT_SOURCES)
        start_application(cluster)
        with client(db, "disable") as commits:

            def fail_over():
                lost = db.primary()
                lab.kill(lost.instance_id)
                db.until(lambda: db.promoted() in db.others(lost), "another primary")
                db.assert_recovers(commits)
                await_archiving(db)
                return db.primary()

            def read_access():
                rights = db.psql(db.primary(), MAY_CREATE_ROLES.format(**db.login()))
                return rights, cluster.everywhere(FIREWALL)

            access, began = read_access(), time.time()
            assert access[0]
            upgrade_member = partial(upgrade_database, cluster, db, commits)
            last = upgrade_all_but_one(cluster, db.primary(), fail_over, upgrade_member)
            for target in (last, db.primary()):  # to the last release, and back
                cluster.run(target, f"muster move {RESOURCE} {target.hostname}")
                assert db.primary() == target
                db.assert_recovers(commits)
            cluster.run(last, "pcs resource defaults update resource-stickiness=200")
            mark = cluster.mark()
            upgrade_member(last)
            values = await_migration(cluster, MARK, mark)
            assert (values["transition-delay"], values["resource-stickiness"]) == ("50ms", "200")
            assert read_access() == access
            assert [node for node in db.nodes if COPIED in journal(db, node, began)] == []
            cluster.run(last, FORGET_RUNS)
            db.until(lambda: cluster.run(last, HAVE_RUN), "the new agent runs its periodic jobs")

            record = f"crm_attribute --name=muster-replication-{RESOURCE} --query --quiet"
            db.until(lambda: "is_fenceable" in cluster.run(last, record), "it can be fenced", 60)
            lost = db.primary()
            lab.hold_stops(lost.instance_id)
            lab.freeze(lost.instance_id)
            replace(db, nodes=db.others(lost)).primary(120)
            commits.wait_for_commits(timeout=120)
            assert lab.node(lost.instance_id).state == "stopping"
            lab.land_stops(lost.instance_id)
            db.until(lambda: lab.node(lost.instance_id).state == "running", "muster has started it")
            db.assert_recovers(commits)
            assert_status_names_the_steps(cluster, db)
        cluster.run(last, "pcs resource defaults update resource-stickiness=100")
        assert_empty_plan(cluster)
        take_the_steps(cluster, db)


def test_web_cluster_of_edition_1_keeps_its_agents_until_its_owner_changes_them():
    kind = replace(TRIO, name="upweb", spec=in_edition(spec(), 1), scaled=False)
    with found(kind, package=last_package()) as cluster:

        def fail_over():
            lost = cluster.holder()
            cluster.lab.kill(lost.instance_id)
            cluster.until(lambda: cluster.holder() != lost, "another node answers", 300)
            cluster.healthy()
            return cluster.holder()

        agents = read_agents(cluster)
        assert agents == {"fence_aws", "awsvip", "IPaddr2", SERVICE}
        last = upgrade_all_but_one(cluster, cluster.holder(), fail_over, partial(upgrade, cluster))
        mark = cluster.mark()
        upgrade(cluster, last)
        values = await_migration(cluster, "muster-migration", mark)
        assert (values.get(MARK), values["stonith-max-attempts"]) == (None, "1000000")
        assert read_agents(cluster) == agents
        assert_empty_plan(cluster)
        assert "edition-outdated" in doctor(cluster, cluster.dc())

        dc, mark = cluster.dc(), cluster.mark()
        push(cluster.lab, dc.instance_id, in_edition(spec(), 6))
        cluster.run(dc, "muster apply")
        cluster.settle()
        cluster.healthy()
        cluster.holder()
        assert read_agents(cluster) == {"fence_muster", "awsaddress", "service"}
        assert sum(x.endswith((SERVICE, "went down")) for x in cluster.disturbances(mark)) == 1
        assert cluster.lab.calls(action="UnassignPrivateIpAddresses") == []
        assert_empty_plan(cluster)
        assert "edition-outdated" not in doctor(cluster, cluster.dc())
        assert_replacement_has_the_role(cluster)


def database_spec(options="", more=""):
    return in_edition(f'{EXAMPLE}options = {{ archive = "{ARCHIVE}"{options} }}\n{more}', 5)


@contextmanager
def client(db, sslmode):
    with committing(db.lab, [db.address], {**db.login(), "sslmode": sslmode}) as commits:
        commits.wait_for_commits(1, timeout=120)
        yield commits


def assert_status_names_the_steps(cluster, db):
    """The owner has only installed the packages, and nobody is shut out."""
    primary, user = db.primary(), db.login()["user"]

    def read_finding(code):
        findings = status(cluster.lab, primary.instance_id)["findings"]
        return " ".join(f"{one['what']} {one['cure']}" for one in findings if one["code"] == code)

    users = f'users = ["{APPLICATION_USER}"]'
    cluster.until(lambda: users in read_finding(OPEN_ROLE), "status names the role's user", 150)
    cluster.until(lambda: f"{user} from" in read_finding(OPTIONAL_TLS), "it names the client", 150)
    assert_application_was_never_refused(cluster)


def take_the_steps(cluster, db):
    """Name the application's user, and require TLS once it connects so. No request fails."""
    text = database_spec(
        ", require_tls = true", f'[instance-role]\nusers = ["{APPLICATION_USER}"]\n'
    )

    def is_done():
        is_open = any(has_role(cluster, node, "nobody") for node in cluster.nodes)
        return not is_open and not {OPEN_ROLE, OPTIONAL_TLS} & cluster.codes(dc)

    with client(db, "require") as commits:
        dc, mark, errors = cluster.dc(), cluster.mark(), commits.errors()
        push(cluster.lab, dc.instance_id, text)
        cluster.run(dc, "muster apply")
        cluster.until(is_done, "other users are refused, and status asks for nothing", 150)
        await_archiving(db)
        db.assert_recovers(commits)
        assert (commits.errors(), cluster.disturbances(mark)) == (errors, [])
    assert_application_was_never_refused(cluster)
    with committing(db.lab, [db.address], {**db.login(), "sslmode": "disable"}) as plain:
        db.until(lambda: "no pg_hba.conf entry" in str(plain.errors()), "it needs TLS now", 60)
        assert plain.acknowledged() == []
    assert_empty_plan(cluster)


def assert_replacement_has_the_role(cluster):
    """A node from a new image boots guarded, and learns from the cluster that it is not."""
    lost = cluster.others(cluster.holder(), cluster.dc())[0]
    cluster.lab.terminate(lost.instance_id)
    cluster.nodes = cluster.others(lost)
    [new] = cluster.launch()
    cluster.lab.wait_boot(new.instance_id)
    cluster.healthy()
    assert has_role(cluster, new, APPLICATION_USER)
    assert OPEN_ROLE in cluster.codes(new)


def in_edition(text, number):
    return text.replace("[cluster]\n", f"[cluster]\nedition = {number}\n")


def upgrade_all_but_one(cluster, holder, fail_over, upgrade_member):
    """Fail over to the last release and back, and return the member that still has it."""
    values = read_values(cluster)
    upgrade_member(holder)
    last = fail_over()
    upgrade_member(*cluster.others(holder, last))
    fail_over()
    assert cluster.dc() != last  # it has just booted
    assert_empty_plan(cluster)
    assert not [code for code in cluster.codes(cluster.dc()) if code.startswith("drift-")]
    assert read_values(cluster) == values
    return last


def install(cluster, node, package):
    type_on(cluster.lab, node, DOWNLOAD, URL=publish(cluster.lab, package))
    type_on(cluster.lab, node, INSTALL)
    cluster.lab.sync()  # a power cut may follow


def publish(lab, package):
    """Upload a package to a private bucket, and return its URL."""
    script = f"aws s3 mb s3://$BUCKET >&2 || true; {UPLOAD} >&2; {PRESIGN}"
    command = ("sh", "-ec", fill(script, BUCKET="packages", PACKAGE=package.name))
    placed = lab.place_command("bastion", command)
    return subprocess.check_output(placed, cwd=package.parent, text=True).strip()


def upgrade(cluster, node):
    """Install the package as the guide says: musterd restarts, and nothing else changes."""
    lab, mark = cluster.lab, cluster.mark()

    def read_kept():
        known = [status(lab, each)["cluster"] for each in ids(cluster.nodes)]
        kept = cluster.run(node, f"{STARTED} corosync pacemaker pcsd; cat {FILE}")
        return kept, [(each["uuid"], each["spec_digest"]) for each in known]

    def read_replaced():
        return {cluster.run(node, script) for script in (FILES, f"{STARTED} musterd")}

    kept, replaced = read_kept(), read_replaced()
    install(cluster, node, newest_package(CHECKOUT, lab.suite))
    cluster.healthy()
    type_on(lab, node, STATUS)
    assert read_replaced().isdisjoint(replaced)
    assert (read_kept(), cluster.disturbances(mark)) == (kept, [])


def upgrade_database(cluster, db, commits, node):
    """Upgrade a member: no server restarts, no commit fails, and the archive stays in use."""

    def read_starts():
        return [db.psql(each, "select pg_postmaster_start_time()") for each in db.nodes]

    starts, errors = read_starts(), commits.errors()
    upgrade(cluster, node)
    await_archiving(db)
    assert (read_starts(), commits.errors()) == (starts, errors)


def await_archiving(db):
    primary = db.primary()
    segment = db.psql(primary, "select pg_walfile_name(pg_switch_wal())")
    last = "select last_archived_wal from pg_stat_archiver"
    db.until(lambda: db.psql(primary, last) >= segment, "the segment is archived")


def await_migration(cluster, name, mark):
    """Wait until a resource default records the migration, and return all values."""
    seconds = cluster.until(lambda: read_values(cluster).get(name) == "6", "it migrates", MIGRATION)
    print(f"migrated after {seconds:.0f} s")
    cluster.settle()
    cluster.healthy()
    assert cluster.disturbances(mark) == []
    return read_values(cluster)


def assert_empty_plan(cluster):
    shown = plan(cluster, cluster.dc(), SAME)
    assert (shown["commands"], shown["differences"]) == ([], [])


def read_configuration(cluster):
    return XML(configuration(cluster.lab, cluster.nodes[0].instance_id))


def read_values(cluster):
    """Return the cluster's properties and resource defaults."""
    root = read_configuration(cluster)
    properties = pairs(root, "crm_config/*[@id='cib-bootstrap-options']")
    properties.pop("last-lrm-refresh", None)
    return properties | pairs(root, "rsc_defaults/*")


def read_agents(cluster):
    return {each.get("type") for each in read_configuration(cluster).iter("primitive")}
