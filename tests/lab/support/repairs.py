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


def repairs(lab, node):
    """Return the codes of the repairs in `muster history`."""
    told = json.loads(said(lab, node.instance_id, "muster", "history", "--json"))
    return [entry["cause"] for entry in told["happenings"] if entry["kind"] == "repair"]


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


def served_after(day, since, timeout):
    """Wait for the next response; return the seconds from `since` until it arrived."""
    now = time.time()

    def answers():
        return [at for at, _ in day.visits.answers() if at > now + 1]

    day.until(answers, "the service is back", timeout)
    return answers()[0] - since


def forget(day, *nodes):
    """Exclude nodes from those that `day.healthy` waits for."""
    day.nodes = day.others(*nodes)
