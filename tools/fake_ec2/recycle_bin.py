"""The Recycle Bin for volumes, with rules by tag. A root volume's files are not kept.

Sources: Recycle Bin API reference; EBS user guide, "Considerations for Recycle Bin".
"""

import json
import secrets
from collections.abc import Callable
from datetime import datetime, timedelta
from http import HTTPStatus
from typing import Any, NamedTuple

from aiohttp import web

from .errors import AwsError
from .model import ACCOUNT, Volume

_MOST_DAYS = 7


class Retained(NamedTuple):
    """A deleted volume, with the times at which it entered the bin and will leave it."""

    volume: Volume
    entered: datetime
    exits: datetime


class RecycleBin:
    """The region's rules, and the volumes that they have retained; both by id.

    Attributes:
        pending_seconds: from the account's first rule until rules work; on AWS, up to 30 minutes.
        listings: the number of ListRules calls.
    """

    def __init__(self, region: str, clock: Callable[[], datetime]) -> None:
        self._region, self._clock = region, clock
        self.rules: dict[str, dict[str, Any]] = {}
        self.retained: dict[str, Retained] = {}
        self.pending_seconds = 2.0
        self.listings = 0
        self._first_rule: datetime | None = None

    @property
    def is_active(self) -> bool:
        """Whether rules retain anything yet."""
        delay = timedelta(seconds=self.pending_seconds)
        return self._first_rule is not None and self._clock() >= self._first_rule + delay

    def answer(self, request: web.Request, body: bytes) -> web.Response:
        """Handle one request below /rules, /list-rules or /tags. Raises AwsError."""
        given, name = json.loads(body or b"{}"), request.path.rpartition("/")[2]
        if not 1 <= given.get("RetentionPeriod", {}).get("RetentionPeriodValue", 1) <= _MOST_DAYS:
            raise AwsError("ValidationException", "Volumes are retained for 1 to 7 days")
        if request.path == "/list-rules":
            self.listings += 1
            return web.json_response({"Rules": self._list(given)})
        if (request.method, request.path) == ("POST", "/rules"):
            self._first_rule = self._first_rule or self._clock()
            name = secrets.token_hex(6)[:11]
            arn = f"arn:aws:rbin:{self._region}:{ACCOUNT}:rule/{name}"
            self.rules[name] = {"Identifier": name, "RuleArn": arn}
        if name not in self.rules:
            raise AwsError("ResourceNotFoundException", "No such rule", HTTPStatus.NOT_FOUND)
        rule = self.rules[name]
        tags = {each["Key"]: each for each in (*rule.get("Tags", ()), *given.get("Tags", ()))}
        removed = request.query.getall("tagKeys", ())
        rule |= given | {"Tags": [each for key, each in tags.items() if key not in removed]}
        if (request.method, request.path) == ("DELETE", f"/rules/{name}"):
            del self.rules[name]
        return web.json_response(rule | {"Status": "available" if self.is_active else "pending"})

    def _list(self, asked: dict[str, Any]) -> list[dict[str, Any]]:
        return [
            {key: rule[key] for key in ("Identifier", "RetentionPeriod", "RuleArn")}
            for rule in self.rules.values()
            if rule["ResourceType"] == asked["ResourceType"]
            if all(tag in rule.get("ResourceTags", ()) for tag in asked.get("ResourceTags", ()))
        ]

    def offer(self, volume: Volume) -> None:
        """Retain a deleted volume for the longest period of the rules that match it."""
        periods = [
            timedelta(days=rule["RetentionPeriod"]["RetentionPeriodValue"])
            for rule in self.rules.values()
            if rule["ResourceType"] == "EBS_VOLUME"
            for tag in rule.get("ResourceTags", ())
            if (tag["ResourceTagKey"], tag.get("ResourceTagValue")) in volume.tags.items()
        ]
        if periods and self.is_active:
            now = self._clock()
            self.retained[volume.volume_id] = Retained(volume, now, now + max(periods))

    def list_unexpired(self) -> list[Retained]:
        """Return the volumes that can be restored."""
        return [each for each in self.retained.values() if each.exits > self._clock()]

    def take(self, volume_id: str) -> Volume:
        """Remove a volume from the bin, and return it. Raises AwsError."""
        if self.retained.get(volume_id) not in self.list_unexpired():
            raise AwsError("InvalidVolume.NotFound", f"The volume '{volume_id}' does not exist.")
        return self.retained.pop(volume_id).volume
