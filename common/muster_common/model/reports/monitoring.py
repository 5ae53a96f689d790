"""muster-monitor's status report, in a file that exists while the monitor has work to do."""

from dataclasses import dataclass, field

REPORT_FILE = "/run/muster-monitor/report.json"


@dataclass(frozen=True)
class MonitorReport:
    """The report.

    Attributes:
        published: the latest call to CloudWatch succeeded.
        unpublished: why it failed, "" if it did not.
        alerts: the spec has an alert that the monitor sends to.
        undelivered: alert id -> why its latest delivery failed.
    """

    published: bool = False
    unpublished: str = ""
    alerts: bool = False
    undelivered: dict[str, str] = field(default_factory=dict)
