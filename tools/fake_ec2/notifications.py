"""Pending subscriptions of SNS, which moto confirms at once.

Source: SNS API reference, Subscribe and ListSubscriptionsByTopic. No message is sent, so the token
of ConfirmSubscription is the subscription's endpoint.
"""

from collections.abc import Mapping
from typing import Any

from aiohttp import web

_PENDING = "PendingConfirmation"
_ASKED = {"email", "email-json", "http", "https"}


def follow(backend: Any, form: Mapping[str, str], response: web.Response) -> None:
    """Update moto's subscriptions after a successful request, and correct its response."""
    action, topic = form.get("Action", ""), form.get("TopicArn")
    for one in backend.subscriptions.values():
        if (action, topic, form.get("Token")) == (
            "ConfirmSubscription",
            one.topic.arn,
            one.endpoint,
        ):
            one.confirmed = True
        is_pending = one.protocol in _ASKED and not one.confirmed
        one.attributes[_PENDING] = is_pending
        if is_pending and action.startswith("ListSubscriptions"):
            response.text = (response.text or "").replace(one.arn, _PENDING)
