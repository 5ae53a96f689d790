"""Waits and assertions for the tests of automatic repairs."""

import json
import time

from observe import said, status

LOOKS = 3  # repair passes by root, after which a wait counts as persistent


def codes(lab, node):
    """Return the codes of a node's findings."""
    return {finding["code"] for finding in status(lab, node.instance_id).get("findings", ())}


def is_quorate(lab, node):
    """Return True if Corosync itself reports quorum."""
    shown = lab.run(node.instance_id, "corosync-quorumtool", "-s", check=False).stdout
    return "Quorate: Yes" in " ".join(shown.split())


def finding(lab, node, message):
    """Return a node's finding with this message's code; empty if it has none."""
    found = status(lab, node.instance_id).get("findings", ())
    return next((one for one in found if one["code"] == message.code), {})


def reported(cluster, code, nodes=None, timeout=90):
    """Wait until each of the nodes (default: all) has reported a finding."""
    for node in nodes or cluster.nodes:
        what = f"{node.hostname} reports {code}"
        cluster.until(lambda node=node: code in cluster.codes(node), what, timeout)


def history(lab, node, kind, since=None):
    """Return the entries of one kind in `muster history`."""
    start = ("--since", time.strftime("%FT%T", time.gmtime(since))) if since else ()
    told = json.loads(said(lab, node.instance_id, "muster", "history", "--json", *start))
    return [entry for entry in told["happenings"] if entry["kind"] == kind]


def await_failover(cluster, node, lost, since):
    """Return a failover from `muster history`. musterd records it after clients are served."""

    def find():
        entries = history(cluster.lab, node, "failover", since - 30)  # dated from the last answer
        return [entry for entry in entries[-1:] if entry["node"] == lost.hostname]

    cluster.until(find, "the history has the failover", 60)
    return find()[0]


def repairs(lab, node, since=None):
    """Return the codes of the repairs in `muster history`."""
    return [entry["cause"] for entry in history(lab, node, "repair", since)]


def repaired(cluster, node, code, since, timeout=90):
    """Wait until a node's history has this repair."""

    def is_listed():
        return code in repairs(cluster.lab, node, since) or time.sleep(2)  # the command is costly

    cluster.until(is_listed, f"{node.hostname} has {code} in its history", timeout)


def looks(lab, node):
    """Return how often root has applied the rules in this boot."""
    unit = ("--unit=muster-helper@*", "--output=cat")
    return said(lab, node.instance_id, "journalctl", "--boot", *unit).count("repair: done")


def keeps_waiting(until, lab, node, message):
    """Assert that a node reports this wait, and still lacks quorum after several repair passes."""
    until(lambda: message.code in codes(lab, node), f"{node.hostname} reports {message.code}")
    before = looks(lab, node)
    until(lambda: looks(lab, node) >= before + LOOKS, "root looks again")
    assert message.code in codes(lab, node)
    assert not is_quorate(lab, node)
