"""The scripts of docs/reference/scripting.md, today's and the last release's, run on members."""

import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from clusters import Cluster
from grown import conductor_of, events, holder_of
from muster_api.constants import Exit
from muster_common.messages.cluster.running import RESOURCE_UNMANAGED
from observe import Document, ids, said, status, until, wait_for
from scripting import Script, playbook, scripts
from vault import ADDRESS, CLUSTER

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

# The user's own programs, which the scripts call.
PROGRAMS = """
cd /usr/local/bin
printf '#!/bin/sh\\necho nightly\\n' > run-the-nightly-job
printf '#!/bin/sh\\necho deployed > /run/deployed\\n' > deploy
chmod 755 run-the-nightly-job deploy
printf '[Service]\\nType=oneshot\\nExecStart=/usr/local/bin/deploy\\n' \\
    > /run/systemd/system/my-deployment.service
"""
NOBODY = ("setpriv", "--reuid=nobody", "--regid=nogroup")
READER = (*NOBODY, "--groups=muster")  # the page promises that this group is enough
UNTIL_EOF = 'setsid sh -c "$0" & read -r; kill -- -$!'


def versions(purpose: str) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("script", scripts(purpose), ids=str)


@pytest.fixture(scope="module", autouse=True)
def programs(web: Cluster) -> None:
    for node in ids(web.nodes):
        web.lab.run(node, "sh", "-euc", PROGRAMS)


def printed(web: Cluster, interpreter: str, script: Script) -> list[str]:
    """Return the lines of a script that succeeds on the oldest member, for a user in the group."""
    done = web.lab.run(web.nodes[0].instance_id, *READER, interpreter, "-c", script.text)
    assert done.stderr == ""
    return done.stdout.splitlines()


def assert_prints(
    web: Cluster, interpreter: str, script: Script, expected: Callable[[Document], list[str]]
) -> None:
    """Compare a script's lines with the status, and repeat if that changed meanwhile.

    The status gains details as musterd learns them, such as who began a state and when.
    """
    while True:
        before = expected(status(web.lab, web.nodes[0].instance_id))
        lines = printed(web, interpreter, script)
        if lines == before:
            return
        assert expected(status(web.lab, web.nodes[0].instance_id)) != before, lines


def deployed(web: Cluster) -> list[str]:
    """Return the instances that have deployed since the last call."""
    removed = {n: web.lab.run(n, "rm", "/run/deployed", check=False) for n in ids(web.nodes)}
    return [node for node, done in removed.items() if done.returncode == 0]


@contextmanager
def running(web: Cluster, script: Script) -> Iterator[Iterator[str]]:
    """Yield the lines of an endless script on the oldest member, as it prints them."""
    line = web.lab.node_command(web.nodes[0].instance_id, ["bash", "-c", UNTIL_EOF, script.text])
    with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as shell:
        yield (each.removesuffix("\n") for each in shell.stdout)


@versions("wait")
def test_shell_deploys_once_the_cluster_is_healthy(web: Cluster, script: Script) -> None:
    node = web.nodes[0].instance_id
    assert web.lab.run(node, "sh", "-c", script.text).stderr == ""
    assert deployed(web) == [node]


@versions("addresses")
def test_shell_names_the_holder(web: Cluster, script: Script) -> None:
    assert printed(web, "sh", script) == [f"{ADDRESS} {holder_of(web, ADDRESS).hostname}"]


@versions("replicas")
def test_shell_names_the_replicas_that_could_take_over(web: Cluster, script: Script) -> None:
    located = said(web.lab, web.nodes[0].instance_id, "crm_resource", "--locate", "-r", "db-clone")
    roles = ("Promoted", "Master")  # the second on RHEL 8
    [primary] = [line.split()[-2] for line in located.splitlines() if line.endswith(roles)]
    others = sorted(node.hostname for node in web.nodes if node.hostname != primary)
    # This member's status may lag behind Pacemaker.
    ready = dict.fromkeys(others, "ready") | {primary: "promoted"}
    node = web.nodes[0].instance_id
    until(web.lab, node, lambda now: {r["node"]: r["state"] for r in now["replicas"]} == ready)
    assert sorted(printed(web, "sh", script)) == others


@versions("nightly")
def test_shell_runs_a_job_on_one_node_only(web: Cluster, script: Script) -> None:
    ran = {n: web.lab.run(n, "sh", "-c", script.text, check=False) for n in ids(web.nodes)}
    output = {node: text for node, done in ran.items() if (text := done.stdout + done.stderr)}
    assert output == {conductor_of(web): "nightly\n"}


@versions("follow-incidents")
def test_shell_follows_the_crash_and_the_failover(web: Cluster, script: Script) -> None:
    kinds = {"lost", "fenced", "failover"}
    wanted = [each for each in events(web, web.nodes[0]) if each["kind"] in {*kinds, "repair"}]
    assert kinds <= {each["kind"] for each in wanted}
    with running(web, script) as lines:
        assert [next(lines) for _ in wanted] == [each["message"] for each in wanted]


@versions("python-status")
def test_python_lists_the_members(web: Cluster, script: Script) -> None:
    members = {n.hostname: f"{n.hostname} {n.instance_id} online" for n in web.nodes}

    def expected(now: Document) -> list[str]:
        names = [node["name"] for node in now["nodes"]]
        assert sorted(names) == sorted(members)
        return [f"{CLUSTER} formed since {now['since']}", *(members[name] for name in names)]

    assert_prints(web, "python3", script, expected)


@versions("python-wait")
def test_python_waits_and_names_the_holder(web: Cluster, script: Script) -> None:
    [line] = printed(web, "python3", script)
    assert line.split()[-1] == holder_of(web, ADDRESS).hostname


@versions("python-wait")
def test_python_reports_an_error_as_the_command_does(web: Cluster, script: Script) -> None:
    stranger = (web.nodes[0].instance_id, *NOBODY, "--clear-groups")
    done = web.lab.run(*stranger, "python3", "-c", script.text, check=False)
    command = web.lab.run(*stranger, "muster", "wait", "--for", "healthy", check=False)
    assert done.returncode == command.returncode != Exit.OK
    assert (done.stdout, done.stderr) == ("", command.stderr)


@versions("deploy")
def test_ansible_deploys_on_the_holder_only(web: Cluster, script: Script, tmp_path: Path) -> None:
    for node in ids(web.nodes):
        until(web.lab, node, lambda now: not now["findings"])
    playbook(web.lab, web.nodes, script.text, tmp_path)
    assert deployed(web) == [holder_of(web, ADDRESS).instance_id]


class TestWithAProblem:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def problem(cls, web: Cluster) -> Iterator[None]:
        """The only finding, while the site is unmanaged."""
        lab, node, wanted = web.lab, web.nodes[0].instance_id, [RESOURCE_UNMANAGED.code]
        lab.run(node, "pcs", "resource", "unmanage", "site")
        until(lab, node, lambda now: [each["code"] for each in now["findings"]] == wanted)
        yield
        lab.run(node, "pcs", "resource", "manage", "site")
        until(lab, node, lambda now: not now["findings"])
        wait_for(lab, "healthy", ids(web.nodes))

    @versions("banner")
    def test_shell_prints_it(self, web: Cluster, script: Script) -> None:
        def expected(now: Document) -> list[str]:
            [problem] = now["findings"]
            return [f"{problem['severity']}: {problem['what']}"]

        assert_prints(web, "sh", script, expected)

    @versions("python-problems")
    def test_python_prints_its_fix(self, web: Cluster, script: Script) -> None:
        def expected(now: Document) -> list[str]:
            [problem] = now["findings"]
            return [
                f"{problem['severity']} {RESOURCE_UNMANAGED.code} {problem['what']}",
                f"  fix: {problem['cure']}",
            ]

        assert_prints(web, "python3", script, expected)
