"""Orders the deletion of root volumes within the life of the module's Recycle Bin rule.

A dependency cannot: it would also make the first launch wait for the rule.
"""

import time

from muster.aws import Aws
from muster.errors import ClientError, TimedOutError
from muster_common import polling

POLL = 2.0  # seconds, as are the following
UNSEEN = 180.0  # the provider creates the rule meanwhile
ACTIVATION = 3600.0  # as in the module's recycle_bin.tf
DELETION = 1200.0


def await_rule(aws: Aws, cluster: str) -> None:
    """Return once a rule retains the cluster's volumes. Raises ClientError."""
    own = [{"ResourceTagKey": "muster:cluster", "ResourceTagValue": cluster}]
    began = time.monotonic()
    for _ in polling.attempts(began + ACTIVATION, POLL):
        rules = aws.each("rbin", "list_rules", "Rules", ResourceType="EBS_VOLUME", ResourceTags=own)
        states = [aws.call("rbin", "get_rule", Identifier=x["Identifier"])["Status"] for x in rules]
        if "available" in states:
            return
        if not states and time.monotonic() >= began + UNSEEN:
            raise ClientError(
                f"no Recycle Bin rule keeps the volumes of {cluster}",
                fix="correct the error of aws_rbin_rule.volumes",
            )
    raise TimedOutError(f"the Recycle Bin rule of {cluster} is still pending", fix="wait")


def await_deletions(aws: Aws, cluster: str) -> None:
    """Return once the volumes that go with the cluster's instances are gone. Raises ClientError."""
    own = [{"Name": "tag:muster:cluster", "Values": [cluster]}]
    doomed: set[str] = set()
    for _ in polling.attempts(time.monotonic() + DELETION, POLL):
        # EC2 detaches such a volume before it deletes it.
        doomed = {
            volume["VolumeId"]
            for volume in aws.each("ec2", "describe_volumes", "Volumes", Filters=own)
            if volume["State"] != "deleted"
            if volume["VolumeId"] in doomed
            or any(each.get("DeleteOnTermination") for each in volume.get("Attachments", []))
        }
        if not doomed:
            return
    raise TimedOutError(
        f"the Recycle Bin rule stays, because it must keep {', '.join(sorted(doomed))}",
        why="their instances have not been terminated",
        fix="correct that, and destroy again. To delete the rule anyway, run `tofu state rm` with"
        " the address of terraform_data.rule_in_use",
    )
