"""The rehearsal's steps: create a cluster with the module, drill, measure, replace, restore."""

import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from muster.aws import Aws
from muster.errors import ClientError
from muster.image.remote import Nodes
from muster.workstation import instances
from muster_api.json_fields import Document, decode, rows, text
from muster_common.process import Result
from muster_rehearsal import deployment, nodes, overlay, programs, resources, with_disk
from muster_rehearsal.clock import Clock
from muster_rehearsal.deployment import DATABASE, DISK, DISK_GIB, EFS, SIZE, Site
from muster_rehearsal.ownership import Owner
from muster_rehearsal.probe import Placement, Probe
from muster_rehearsal.removal import Removal
from muster_rehearsal.report import Report, say

KINDS = tuple(resources.KINDS)


class Rehearsal:
    """One run.

    Args:
        connect: returns a new connection; each thread needs its own.
        site: where it runs.
        owner: its name and tag.
        report: collects its results.
        timeout: seconds for each step.
    """

    def __init__(
        self, connect: Callable[[], Aws], site: Site, owner: Owner, report: Report, timeout: float
    ) -> None:
        self._connect, self._aws = connect, connect()
        self._site, self._owner, self._report, self._timeout = site, owner, report, timeout

    def run(self) -> None:
        """Run every step except the removal. Raises ClientError."""
        site, step = self._site, self._report.step
        with step("launch"):
            outputs = self._launch(has_disk=False)
        image, group = outputs["image_id"], outputs["security_group_id"]
        self._report.facts["image_id"] = image
        clock = Clock()
        probe = Probe(self._connect(), self._owner, self._report.results, clock)
        placement = Placement(image, site.instance_type, site.subnet_ids[0], group)
        # The probe mostly waits, so it runs beside the cluster's steps. It ends before the removal.
        with ThreadPoolExecutor(1) as pool:
            try:
                probing = pool.submit(probe.measure, placement)
                self._test_cluster(outputs, probe)
                with step("probe"):
                    probing.result()
            finally:
                clock.cancel()
        with step("replaced"):
            self._replace_node()
        with step("cleared"):  # the second cluster needs the name, and the quota of processors
            Removal(self._aws, self._owner, KINDS, say).run(Clock(), self._timeout)
        self.run_with_disk()

    def run_with_disk(self) -> None:
        """Create a cluster with data, and restore and grow that. Raises ClientError."""
        site, owner, step = self._site, self._owner, self._report.step
        with step("disk"):
            address = overlay.reserve(self._aws, owner, site.vpc_id, site.subnet_ids[0])
            site = self._site = replace(site, overlay=address)
            outputs = self._launch(has_disk=True)
            self._wait_until_healthy()
        if address:
            with step("overlay"):  # healthy means that the route leads to the holder
                self._run_doctor("doctor_with_overlay")
                _check(self._muster("move", overlay.GROUP))
                self._wait_until_healthy()
        data = with_disk.DataSteps(
            self._aws, owner.cluster, lambda *words: _check(self._muster(*words)), self._timeout
        )
        if site.has_efs:
            with step("efs"):
                data.restore_efs(
                    outputs["efs_ids"][EFS], outputs["efs_vault"], outputs["efs_backup_role"]
                )
        with step("restored"):
            data.restore_disk()
            self._wait_until_healthy()
        with step("grown"):
            data.grow_disk(deployment.data_spec(site, owner, DISK_GIB + 1))
            self._wait_until_healthy()
        if site.has_archive:
            with step("archive"):
                data.restore_database()
                self._wait_until_healthy()
        with step("watched"):
            data.await_backups(DISK, *[EFS] * site.has_efs, *[DATABASE] * site.has_archive)

    def _launch(self, *, has_disk: bool) -> dict[str, Any]:
        with tempfile.TemporaryDirectory(prefix="muster-rehearsal-") as folder:
            where = (self._site, self._owner, Path(folder))
            return deployment.create(
                *where, self._timeout, self._follow_terraform, has_disk=has_disk
            )

    def _test_cluster(self, outputs: dict[str, Any], probe: Probe) -> None:
        step = self._report.step
        with step("healthy"):
            self._wait_until_healthy()
        with step("doctor"):
            self._run_doctor()
        with step("drill"):
            self._run_drill()
        with step("measured"):
            self._wait_until_healthy()
            measurements = nodes.Measurements(
                Nodes(self._aws), self._members(), self._report.results
            )
            measurements.list_watchdogs()
            measurements.try_other_instance(probe.instance_id)
            measurements.try_source_check()
            measurements.time_balancer(outputs["load_balancer"]["dns_name"])

    def _wait_until_healthy(self) -> None:
        try:
            _check(self._muster("wait", "--for=healthy", f"--timeout={self._timeout:.0f}"))
        except ClientError:
            self._save_consoles()
            raise

    def _run_doctor(self, key: str = "doctor") -> None:
        done = self._muster("doctor", "--json")
        document = _document(done)
        nodes.record_permissions(document, self._report.results)
        found = [each for each in rows(document, "checks") if text(each, "outcome") != "ok"]
        self._report.facts[key] = found
        failed = [text(each, "what") for each in found if text(each, "outcome") == "error"]
        _check(done, "; ".join(failed))

    def _run_drill(self) -> None:
        done = self._muster("drill", "--yes", "--json", f"--output={self._report.folder}")
        document = _document(done)
        self._report.facts["drill"] = {key: document[key] for key in document if key != "user"}
        _check(done, text(document, "summary"))

    def _replace_node(self) -> None:
        """Terminate a node, and leave the rest to the cluster and its Auto Scaling group."""
        self._wait_until_healthy()
        lost = self._members()[0]
        attached = [{"Name": "attachment.instance-id", "Values": [lost]}]
        [root] = self._aws.each("ec2", "describe_volumes", "Volumes", Filters=attached)
        self._aws.change(f"terminate {lost}", "ec2", "terminate_instances", InstanceIds=[lost])

        def is_replaced() -> bool:
            members = self._members()
            return len(members) == SIZE and lost not in members

        try:
            Clock().wait("the replacement", is_replaced, self._timeout)
        except ClientError:
            self._save_consoles()
            raise
        self._wait_until_healthy()
        self._recover_volume(root["VolumeId"])

    def _recover_volume(self, volume_id: str) -> None:
        """Take a volume out of the Recycle Bin. The removal then deletes it for good."""

        def is_retained() -> bool:
            listed = self._aws.call("ec2", "list_volumes_in_recycle_bin")["Volumes"]
            return any(each["VolumeId"] == volume_id for each in listed)

        Clock().wait(f"{volume_id} in the Recycle Bin", is_retained, self._timeout)
        self._aws.call("ec2", "restore_volume_from_recycle_bin", VolumeId=volume_id)

    def _members(self) -> list[str]:
        """Return the group's instances that have joined the cluster. Raises ClientError."""
        name = resources.group_name(self._owner.cluster)

        def in_service() -> list[str]:
            asked = {"AutoScalingGroupNames": [name]}
            answer = self._aws.call("autoscaling", "describe_auto_scaling_groups", **asked)
            listed = (one for group in answer["AutoScalingGroups"] for one in group["Instances"])
            return [one["InstanceId"] for one in listed if one["LifecycleState"] == "InService"]

        return Clock().wait("an instance in service", in_service, self._timeout)

    def _save_consoles(self) -> None:
        """Keep what explains a failed boot; the instances are about to be removed."""
        with suppress(ClientError):
            for name in instances.running(instances.tagged(self._aws, self._owner.cluster)):
                answer = self._aws.call("ec2", "get_console_output", InstanceId=name, Latest=True)
                self._report.log(f"console-{name}", answer.get("Output", ""))

    def _muster(self, verb: str, *words: str) -> Result:
        where = (f"--cluster={self._owner.cluster}", f"--region={self._site.region}")
        # A minute more, so that the command itself can say what it was waiting for.
        return programs.run(
            [*deployment.MUSTER, verb, *words, *where],
            self._timeout + 60,
            self._follow_muster,
        )

    def _follow_muster(self, line: str) -> None:
        self._report.log("muster", line)
        if line.startswith("muster: "):  # such as a failed launch
            say(f"  {line}")

    def _follow_terraform(self, line: str) -> None:
        self._report.log("terraform", line)
        if ": Creation complete" in line:
            say(f"  created {line.partition(':')[0].removeprefix('module.cluster.')}")


def _document(done: Result) -> Document:
    return decode(done.stdout.encode()) or {}


def _check(done: Result, why: str = "") -> None:
    if done.returncode != 0:
        verb = done.args[len(deployment.MUSTER)]
        why = why or " ".join(done.stderr.split())[-2000:]
        raise ClientError(f"muster {verb} ended with exit code {done.returncode}", why=why)
