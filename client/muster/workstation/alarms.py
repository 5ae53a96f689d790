"""Whether a cluster's CloudWatch alarms reach anybody. The nodes' role cannot see that."""

from collections.abc import Iterator, Sequence

from muster.aws import Answer, Aws, RefusedByAwsError, tag
from muster.errors import ClientError
from muster_common.messages import monitoring as messages
from muster_common.messages.message import Problem, abbreviate

_METRIC = {"Namespace": "Muster", "MetricName": "Healthy"}
_PENDING = "PendingConfirmation"


def check(aws: Aws, cluster: str) -> Problem | None:
    """Return who hears of the alarm on the cluster's health, or None if it has no such alarm."""
    dimensions = [{"Name": "Cluster", "Value": cluster}]
    try:
        # By its metric: a stack's alarm and topic have generated names.
        found = aws.call_once(
            "cloudwatch", "describe_alarms_for_metric", **_METRIC, Dimensions=dimensions
        )
        alarms = [x for x in found.get("MetricAlarms", []) if x.get("Dimensions") == dimensions]
        return _judge(aws, alarms) if alarms else None
    except ClientError as error:
        return messages.ALARMS_UNCHECKED(why=error.what, fix=error.fix)


def _judge(aws: Aws, alarms: Sequence[Answer]) -> Problem:
    enabled = (each for each in alarms if each.get("ActionsEnabled", True))
    actions = sorted({arn for each in enabled for arn in each.get("AlarmActions", [])})
    if not actions:
        return messages.ALARMS_DISABLED(alarm=alarms[0]["AlarmName"])
    # Another kind of action, such as a function or an incident, needs no confirmation.
    confirmed = [_name(arn) for arn in actions if ":sns:" not in arn]
    pending: list[str] = []
    topics, refusals = [], []
    for topic in (arn for arn in actions if ":sns:" in arn):
        try:
            found = list(_subscriptions(aws, topic))
        except RefusedByAwsError as refusal:
            refusals += [] if refusal.code == "NotFound" else [refusal]
            continue
        topics.append(topic)
        # SNS lists a cancelled subscription as "Deleted" for some days.
        confirmed += (_recipient(x) for x in found if x["SubscriptionArn"].startswith("arn:"))
        pending += (_recipient(x) for x in found if x["SubscriptionArn"] == _PENDING)
    if confirmed:
        return messages.ALARMS_DELIVERED(recipients=abbreviate(confirmed))
    if refusals:
        raise refusals[0]
    if not topics:
        return messages.ALARMS_TOPIC_MISSING(topics=", ".join(map(_name, actions)))
    if all(_is_declined(aws, topic) for topic in topics):
        return messages.ALARMS_DECLINED()
    if pending:
        return messages.ALARMS_UNCONFIRMED(recipients=", ".join(pending))
    return messages.ALARMS_WITHOUT_RECIPIENT(topics=", ".join(map(_name, topics)))


def _subscriptions(aws: Aws, topic: str) -> Iterator[Answer]:
    """Yield a topic's subscriptions. `Aws.each` would keep trying where SNS is out of reach."""
    more: dict[str, str] = {}
    while True:
        page = aws.call_once("sns", "list_subscriptions_by_topic", TopicArn=topic, **more)
        yield from page.get("Subscriptions", [])
        if not page.get("NextToken"):
            return
        more = {"NextToken": page["NextToken"]}


def _is_declined(aws: Aws, topic: str) -> bool:
    tags = aws.call_once("sns", "list_tags_for_resource", ResourceArn=topic)
    return tag(tags, "alarm-emails") == "none"


def _recipient(subscription: Answer) -> str:
    """Return an email address, or only the kind of another endpoint: a pager's URL is a secret."""
    protocol = str(subscription["Protocol"])
    return (
        subscription["Endpoint"] if protocol.startswith("email") else f"a subscriber by {protocol}"
    )


def _name(arn: str) -> str:
    return arn.rpartition(":")[2]
