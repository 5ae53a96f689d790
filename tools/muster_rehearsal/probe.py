"""Measures EC2 with one instance outside the cluster, which has no role and needs no network."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from pathlib import Path
from typing import Any

from muster.aws import Answer, Aws, RefusedByAwsError
from muster.errors import ClientError, TimedOutError
from muster.workstation.ssm import is_transient
from muster_agent.fence.power import STOP_DATE
from muster_common.aws.aws_errors import DENIED, IDENTITY
from muster_rehearsal.assumptions import ACCEPTED, ASSUMPTIONS, NO, OF_EC2, YES
from muster_rehearsal.clock import Clock
from muster_rehearsal.ownership import Owner
from muster_rehearsal.resources import secret_name
from muster_rehearsal.results import HOLDS, Results

POLL = 1.0  # seconds; the resolution of the measured times
PATIENCE = 900.0  # seconds for any change of state
_HALTING = 5.0  # seconds from the console's line until the kernel has halted
_UNKNOWN_ID = "1a2b3c4d"  # short: EC2 rejects most invented long ids as malformed


@dataclass(frozen=True)
class Placement:
    """What the probe is launched from, and where."""

    image_id: str
    instance_type: str
    subnet_id: str
    security_group_id: str


class Probe:
    """One instance, from its launch through two hangs and a poweroff to its termination.

    Attributes:
        instance_id: "" until it is launched.
    """

    def __init__(self, aws: Aws, owner: Owner, results: Results, clock: Clock) -> None:
        self.instance_id = ""
        self._aws, self._owner, self._results, self._clock = aws, owner, results, clock
        self._lags: dict[str, float] = {}
        self._date = datetime.min.replace(tzinfo=UTC)  # of the last read, by EC2's clock

    def measure(self, placement: Placement) -> None:
        """Measure all of OF_EC2; after an error the rest is unmeasured. Raises CancelledError."""
        with self._results.attempt(*(each.name for each in OF_EC2)):
            self._ask_for_unknown_resources()
            launch = self._request(placement)
            launched = self._launch(launch)
            self._wait_for_hang(boot=1)
            self._time_status_check()
            self._assign_address(launched)
            self._record_code("error-dry-run", "ec2", "stop_instances", **self._own, DryRun=True)
            stopped = self._stop_with_skip()
            self._start(stopped)
            self._wait_for_hang(boot=2)
            self._power_off(self._stop_with_force())
            self._terminate(launch)

    def _ask_for_unknown_resources(self) -> None:
        ask, name = self._record_code, f"muster-{self._owner.run_id}"
        ask("error-no-instance", "ec2", "describe_instances", InstanceIds=[f"i-{_UNKNOWN_ID}"])
        tables = [f"rtb-{_UNKNOWN_ID}"]
        ask("error-no-route-table", "ec2", "describe_route_tables", RouteTableIds=tables)
        ask("error-no-target-group", "elbv2", "describe_target_groups", Names=[name])
        secret = secret_name(f"rehearsal-{self._owner.run_id}")
        ask("error-no-secret", "secretsmanager", "get_secret_value", SecretId=secret)

    def _request(self, placement: Placement) -> Answer:
        [image] = self._aws.call("ec2", "describe_images", ImageIds=[placement.image_id])["Images"]
        script = Path(__file__).with_name("probe.sh").read_text(encoding="utf-8")
        tags = self._owner.tag_list(Name=f"{self._owner.cluster}-probe")
        root = {"VolumeType": "gp3", "Encrypted": True, "DeleteOnTermination": True}
        return {
            "ImageId": placement.image_id,
            "InstanceType": placement.instance_type,
            "SubnetId": placement.subnet_id,
            "SecurityGroupIds": [placement.security_group_id],
            "MinCount": 1,
            "MaxCount": 1,
            "ClientToken": f"muster-rehearsal-{self._owner.run_id}",
            "UserData": "#cloud-config\n" + json.dumps({"bootcmd": [["sh", "-c", script]]}),
            "InstanceInitiatedShutdownBehavior": "stop",
            "MaintenanceOptions": {"AutoRecovery": "disabled"},
            "MetadataOptions": {"HttpTokens": "required"},
            "BlockDeviceMappings": [{"DeviceName": image["RootDeviceName"], "Ebs": root}],
            "TagSpecifications": [
                {"ResourceType": kind, "Tags": tags}
                for kind in ("instance", "network-interface", "volume")
            ],
        }

    def _launch(self, launch: Answer) -> Answer:
        [made] = self._aws.call("ec2", "run_instances", **launch)["Instances"]
        self.instance_id = made["InstanceId"]
        self._time_lag("launch", self._describe)
        return self._wait_for_state("running")

    def _wait_for_hang(self, boot: int) -> None:
        def has_booted() -> bool:
            asked = {"InstanceId": self.instance_id, "Latest": True}
            output = self._aws.call("ec2", "get_console_output", **asked).get("Output", "")
            return f"muster-rehearsal boot {boot}" in output

        self._clock.wait("the probe's line on its console", has_booted, PATIENCE)
        self._clock.sleep(_HALTING)

    def _time_status_check(self) -> None:
        def is_impaired() -> bool:
            found = self._call("describe_instance_status")["InstanceStatuses"]
            return any(each["InstanceStatus"]["Status"] == "impaired" for each in found)

        limit = float(ASSUMPTIONS["status-check"].expected)
        impaired, seconds = self._clock.watch(is_impaired, limit + POLL, 5 * POLL)
        self._results.record("status-check", seconds, "" if impaired else "still not impaired")

    def _assign_address(self, instance: Answer) -> None:
        interface = instance["NetworkInterfaces"][0]["NetworkInterfaceId"]
        asked = {"NetworkInterfaceId": interface, "SecondaryPrivateIpAddressCount": 1}
        self._aws.call("ec2", "assign_private_ip_addresses", **asked)

        def is_shown() -> bool:
            found = self._describe()
            return bool(found and len(found["NetworkInterfaces"][0]["PrivateIpAddresses"]) > 1)

        self._time_lag("address", is_shown)

    def _stop_with_skip(self) -> Answer:
        before, results = self._date, self._results
        flags = {"Force": True, "SkipOsShutdown": True}
        self._record_code("skip-os-shutdown", "ec2", "stop_instances", **self._own, **flags)
        if results.verdict("skip-os-shutdown") == HOLDS:
            stopped = self._time_stop("stop-hung-skip")
        else:
            stopped = self._stop_with_force()
        results.record("reason-api-stop", _reason(stopped))
        text = stopped.get("StateTransitionReason", "")
        dated = STOP_DATE.search(text)
        is_recent = dated is not None and datetime.fromisoformat(f"{dated[1]}Z") >= before
        results.record("stop-date", YES if is_recent else NO, text)
        [again] = self._call("stop_instances", Force=True)["StoppingInstances"]
        results.record("stop-again", again["CurrentState"]["Name"])
        command = {"DocumentName": "AWS-RunShellScript", "Parameters": {"commands": ["true"]}}
        self._record_code("error-no-agent", "ssm", "send_command", **self._own, **command)
        return stopped

    def _stop_with_force(self) -> Answer:
        self._call("stop_instances", Force=True)
        return self._time_stop("stop-hung-force")

    def _time_stop(self, assumption: str) -> Answer:
        """Time a stop from the first read that shows it, so that late reads do not count twice."""
        self._time_lag("stop", lambda: self._state() not in {"", "running"})
        stopped, seconds = self._clock.watch(lambda: self._in_state("stopped"), PATIENCE, POLL)
        self._results.record(assumption, seconds, "" if stopped else "still not stopped")
        if stopped is None:
            raise TimedOutError(f"the probe's stop took longer than {PATIENCE:.0f} s")
        return stopped

    def _start(self, stopped: Answer) -> None:
        def has_second_passed() -> bool:  # EC2's times are whole seconds
            return bool(self._describe() and self._date > stopped["LaunchTime"])

        self._clock.wait("EC2's next second", has_second_passed, PATIENCE, 5 * POLL)
        self._call("start_instances")
        self._time_lag("start", lambda: self._state() not in {"", "stopped"})
        started = self._wait_for_state("running")
        is_later = started["LaunchTime"] > stopped["LaunchTime"]
        self._results.record("launch-time", YES if is_later else NO)
        is_kept = _attach_time(started) == _attach_time(stopped)
        self._results.record("attach-time", YES if is_kept else NO)

    def _power_off(self, stopped: Answer) -> None:
        def marks(instance: Answer) -> tuple[object, ...]:
            return instance["LaunchTime"], instance.get("StateTransitionReason"), _reason(instance)

        def stopped_again() -> Answer | None:
            found = self._in_state("stopped")
            return found if found and marks(found) != marks(stopped) else None

        self._call("start_instances")
        found = self._clock.wait("the probe's poweroff", stopped_again, PATIENCE)
        self._results.record("reason-guest-stop", _reason(found))

    def _terminate(self, launch: Answer) -> None:
        self._call("terminate_instances")
        self._clock.wait(
            "the probe's termination", lambda: self._state() in {"", "terminated"}, PATIENCE
        )
        listed, _ = self._clock.watch(lambda: self._in_state("terminated"), 30 * POLL, 5 * POLL)
        self._results.record("terminated-listed", YES if listed else NO)
        self._record_code("error-wrong-state", "ec2", "start_instances", **self._own)
        # Should this launch an instance, it has the run's tag and is removed with the rest.
        self._record_code("error-client-token", "ec2", "run_instances", **launch)

    def _time_lag(self, change: str, is_shown: Callable[[], object]) -> None:
        shown, seconds = self._clock.watch(is_shown, PATIENCE, POLL / 2)
        self._lags[change] = max(seconds, self._lags.get(change, 0.0))
        detail = ", ".join(f"{name} {lag:.1f} s" for name, lag in self._lags.items())
        self._results.record("read-lag", max(self._lags.values()), detail)
        if not shown:
            raise ClientError(f"no read shows the probe's {change} after {PATIENCE:.0f} s")

    def _wait_for_state(self, state: str) -> Answer:
        return self._clock.wait(f"the state {state}", lambda: self._in_state(state), PATIENCE, POLL)

    def _in_state(self, state: str) -> Answer | None:
        found = self._describe()
        return found if found and found["State"]["Name"] == state else None

    def _state(self) -> str:
        found = self._describe()
        return str(found["State"]["Name"]) if found else ""

    def _describe(self) -> Answer | None:
        own = [{"Name": "instance-id", "Values": [self.instance_id]}]
        answer = self._aws.call("ec2", "describe_instances", Filters=own)
        self._date = parsedate_to_datetime(answer["ResponseMetadata"]["HTTPHeaders"]["date"])
        return next((one for each in answer["Reservations"] for one in each["Instances"]), None)

    @property
    def _own(self) -> Answer:
        return {"InstanceIds": [self.instance_id]}

    def _call(self, operation: str, **params: Any) -> Answer:
        return self._aws.call("ec2", operation, **self._own, **params)

    def _record_code(self, name: str, service: str, operation: str, **params: Any) -> None:
        """Record the code with which AWS rejects a call, or that it accepts it."""
        with self._results.attempt(name):
            try:
                self._aws.call(service, operation, **params)
                self._results.record(name, ACCEPTED)
            except RefusedByAwsError as refused:
                if is_transient(refused) or refused.code in DENIED | IDENTITY:
                    raise  # it says nothing about the assumption
                self._results.record(name, refused.code)


def _reason(instance: Answer) -> str:
    return str(instance.get("StateReason", {}).get("Code", ""))


def _attach_time(instance: Answer) -> object:
    return instance["NetworkInterfaces"][0]["Attachment"]["AttachTime"]
