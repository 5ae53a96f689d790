"""What must not hold up a switchover, and where the server's processes run."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from host_limits import needs_cap_sys_resource
from kinds.databases import POSTGRESQL
from muster_bench.commits import longest_pause
from observe import said
from postgresql import DIRECTORY, RESOURCE, journal, sh
from repairs import history

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.kind(POSTGRESQL)]

POSTMASTER = f"$(head -1 {DIRECTORY}/data/postmaster.pid)"


def pid_of(db, node, condition):
    return db.psql(node, f"select pid from pg_stat_activity where {condition} limit 1")


@needs_cap_sys_resource("lowering an OOM score")
def test_postmaster_is_protected_from_the_oom_killer(db):
    assert sh(db, db.primary(), f"cat /proc/{POSTMASTER}/oom_score_adj") == "-900"


def test_server_runs_outside_pacemaker_and_survives_a_killed_backend(db, commits):
    primary = db.primary()
    for node in db.nodes:
        unit = sh(db, node, f"ps -o unit= -p {POSTMASTER}")
        assert unit.startswith(f"muster-postgresql-{RESOURCE}-")
        for each in (unit, "pacemaker"):
            assert sh(db, node, f"systemctl show --value -p OOMPolicy {each}") == "continue"
    before = sh(db, primary, f"echo {POSTMASTER}; systemctl show -p InvocationID pacemaker")
    backend = pid_of(db, primary, f"usename = '{db.login()['user']}'")
    assert sh(db, primary, f"cat /proc/{backend}/oom_score_adj") == "0"
    sh(db, primary, f"kill -KILL {backend}")
    db.assert_recovers(commits)
    assert sh(db, primary, f"echo {POSTMASTER}; systemctl show -p InvocationID pacemaker") == before


def test_clients_commit_during_the_checkpoint_of_a_switchover(cluster, db, commits):
    former, began = db.primary(), time.time()
    target = db.others(former)[0]
    checkpointer = pid_of(db, former, "backend_type = 'checkpointer'")
    cluster.defer(sh, db, former, f"kill -CONT {checkpointer} || true")
    # A program of the server's, as COPY starts one; it must end with the server.
    db.psql(former, "copy (select) to program 'setsid sleep 4321 <&- >&- 2>&- & cat >/dev/null'")
    sh(db, former, f"kill -STOP {checkpointer}")
    with ThreadPoolExecutor() as pool:
        move = ("muster", "move", RESOURCE, target.hostname)
        moving = pool.submit(said, db.lab, former.instance_id, *move)
        waits = "query = 'CHECKPOINT' and wait_event = 'CheckpointStart'"
        db.until(lambda: sh(db, former, "pgrep -f 'awsaddress sto[p]'", check=False), "it begins")
        db.until(lambda: pid_of(db, former, waits), "a checkpoint is requested")
        commits.wait_for_commits(200, timeout=60)
        assert db.psql(former, "select pg_is_in_recovery()") == "f"
        sh(db, former, f"kill -CONT {checkpointer}")
        moving.result()
    done = time.time()
    assert db.primary() == target
    db.assert_recovers(commits)
    stopped, resumed = longest_pause(commits.acknowledged(), began)
    [address] = history(db.lab, target, "moved", began)[-1]["started"]
    print(f"pause {resumed - stopped:.1f}, history {address['outage']}, done {done - resumed:+.1f}")
    assert address["outage"] == pytest.approx(resumed - stopped, abs=3.0)
    assert not sh(db, former, "pgrep -fx 'sleep 4321'", check=False)
    assert "killing the server" not in journal(db, former, began)
    assert "rewinding" not in journal(db, former, began)
