"""Measures the policy, the watchdog devices and the balancer on a healthy cluster."""

import json
import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from muster.errors import ClientError
from muster.image.remote import Nodes
from muster_api.json_fields import Document, rows, text
from muster_packages.tree import APPLICATION
from muster_rehearsal.assumptions import NO, NONE, YES
from muster_rehearsal.deployment import GROUP, PORT
from muster_rehearsal.results import Results

_SOFTDOG = "Software Watchdog"


def script(function: str, *arguments: object) -> str:
    """Return a shell script that calls a function of `on_node`, and prints its result as JSON."""
    source = Path(__file__).with_name("on_node.py").read_text(encoding="utf-8")
    program = f"import sys; sys.path.insert(0, {APPLICATION!r})\n{source}"
    words = shlex.join(["-c", program, function, json.dumps(arguments)])
    return f"$(sed -n '1s/^#!//p' /usr/bin/muster) {words}"


def record_permissions(doctor: Document, results: Results) -> None:
    """Judge the printed policy by the dry runs of `muster doctor`."""
    checks = [each for each in rows(doctor, "checks") if text(each, "check") == "permissions"]
    denied = [
        text(each, "what") for each in checks if text(each, "outcome") in {"error", "warning"}
    ]
    allowed = sum(text(each, "outcome") == "ok" for each in checks)
    if denied or allowed:
        results.record("policy-allows", "; ".join(denied) or NONE, f"{allowed} calls are allowed")


class Measurements:
    """Each method leaves its assumptions unmeasured if the node does not answer."""

    def __init__(self, nodes: Nodes, instance_ids: Sequence[str], results: Results) -> None:
        self._nodes, self._instance_ids, self._results = nodes, instance_ids, results

    def list_watchdogs(self) -> None:
        """Read the kernel's list of devices."""
        with self._results.attempt("watchdog-softdog", "watchdog-devices"):
            found = self._call(self._instance_ids, "list_watchdogs")
            others = [each for each in found["devices"] if each != _SOFTDOG]
            self._results.record("watchdog-softdog", YES if found["has_softdog"] else NO)
            self._results.record("watchdog-devices", ", ".join(others) or NONE)

    def try_other_instance(self, instance_id: str) -> None:
        """Make dry runs on an instance outside the cluster."""
        with self._results.attempt("policy-denies"):
            if not instance_id:
                raise ClientError("the probe was not launched")
            codes = self._call(self._instance_ids, "try_other_instance", instance_id)
            self._results.record("policy-denies", ", ".join(dict.fromkeys(codes)))

    def try_source_check(self) -> None:
        """Make a dry run of turning off a node's source/destination check."""
        with self._results.attempt("policy-source-check"):
            code = self._call(self._instance_ids, "try_source_check")
            self._results.record("policy-source-check", code)

    def time_balancer(self, dns_name: str) -> None:
        """Move the service to another node, which times the balancer."""
        with self._results.attempt("balancer-delay"):
            status = self._nodes.status(self._instance_ids)
            holders = {text(each, "node") for each in rows(status, "balancers")}
            others = [each for each in rows(status, "nodes") if text(each, "name") not in holders]
            if not others:
                raise ClientError("the status lists no standby")
            instance_id, name = text(others[0], "instance_id"), text(others[0], "name")
            seconds = self._call([instance_id], "time_balancer", dns_name, PORT, GROUP, name)
            self._results.record("balancer-delay", seconds)

    def _call(self, instance_ids: Sequence[str], function: str, *arguments: object) -> Any:
        output = self._nodes.run(instance_ids, script(function, *arguments))
        try:
            return json.loads(output)
        except ValueError:
            raise ClientError("the node's answer is not JSON", why=output[:200]) from None
