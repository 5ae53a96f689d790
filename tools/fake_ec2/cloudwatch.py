"""CloudWatch metrics: PutMetricData and GetMetricStatistics in the query protocol.

Source: CloudWatch API reference. Data is kept as it arrives, so any period works.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import count, takewhile
from uuid import uuid4

from aiohttp import web

from .errors import AwsError
from .imds_tree import timestamp

ACTIONS = ("PutMetricData", "GetMetricStatistics")
_STATISTICS: dict[str, Callable[[list[float]], float]] = {
    "Minimum": min,
    "Maximum": max,
    "Sum": sum,
    "SampleCount": len,
    "Average": lambda values: sum(values) / len(values),
}


@dataclass(frozen=True)
class Datum:
    """One value; `at` is its arrival as Unix time."""

    namespace: str
    name: str
    dimensions: Mapping[str, str]
    value: float
    at: float


class Metrics:
    """The region's custom metrics."""

    def __init__(self, clock: Callable[[], datetime]) -> None:
        self._clock = clock
        self.data: list[Datum] = []

    def answer(self, action: str, form: Mapping[str, str]) -> web.Response:
        """Handle one of `ACTIONS`. Raises AwsError."""
        try:
            result = self._put(form) if action == "PutMetricData" else self._statistics(form)
        except KeyError as error:
            raise AwsError("MissingParameter", f"The parameter {error} is required") from None
        except ValueError as error:
            raise AwsError("InvalidParameterValue", str(error)) from None
        xml = (
            f'<{action}Response xmlns="http://monitoring.amazonaws.com/doc/2010-08-01/">{result}'
            f"<ResponseMetadata><RequestId>{uuid4()}</RequestId></ResponseMetadata>"
            f"</{action}Response>"
        )
        return web.Response(text=xml, content_type="text/xml")

    def _put(self, form: Mapping[str, str]) -> str:
        self.data += [
            Datum(
                form["Namespace"],
                form[f"{datum}.MetricName"],
                _dimensions(form, f"{datum}."),
                float(form[f"{datum}.Value"]),
                self._clock().timestamp(),
            )
            for datum in _members(form, "MetricData") or ["MetricData.member.1"]
        ]
        return ""

    def _statistics(self, form: Mapping[str, str]) -> str:
        series = form["Namespace"], form["MetricName"], _dimensions(form, "")
        start, end = (datetime.fromisoformat(form[k]).timestamp() for k in ("StartTime", "EndTime"))
        period = int(form["Period"])
        periods: dict[float, list[float]] = {}
        for one in self.data:
            if (one.namespace, one.name, one.dimensions) == series and start <= one.at < end:
                periods.setdefault(one.at - one.at % period, []).append(one.value)
        wanted = [form[key] for key in _members(form, "Statistics")]
        points = "".join(
            f"<member><Timestamp>{timestamp(datetime.fromtimestamp(at, UTC))}</Timestamp>"
            + "".join(f"<{name}>{_STATISTICS[name](values)}</{name}>" for name in wanted)
            + "</member>"
            for at, values in periods.items()
        )
        tag = "GetMetricStatisticsResult"
        return f"<{tag}><Datapoints>{points}</Datapoints></{tag}>"


def _members(form: Mapping[str, str], name: str) -> list[str]:
    """Return the keys, or key prefixes, of a list's members."""
    keys = (f"{name}.member.{index}" for index in count(1))
    return list(takewhile(lambda key: any(f"{k}.".startswith(f"{key}.") for k in form), keys))


def _dimensions(form: Mapping[str, str], prefix: str) -> dict[str, str]:
    members = _members(form, f"{prefix}Dimensions")
    return {form[f"{one}.Name"]: form[f"{one}.Value"] for one in members}
