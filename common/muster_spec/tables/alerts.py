"""`[[alert]]`: programs that Pacemaker runs on cluster events."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables.alerts import ALERT_RECIPIENT_INVALID, ALERT_RECIPIENT_TWICE
from muster_common.model.config_diff import PcsCommand
from muster_common.redaction import redact_recipient
from muster_spec.cib.pcs import pairs
from muster_spec.cib.tracked import Fragment, Read, Reading, read_pairs
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.alerts import Alert, Recipient
from muster_spec.spec.sections.values import Scalar
from muster_spec.tables.checks import at, ids_of, validate_each, validate_options
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.table import WholeTable

_OWN = "muster:"
_PROGRAMS = "/usr/libexec/muster/muster-alert-"
_RECIPIENTS = {  # for muster's own programs: accepted recipients, and an example
    "sns": (r"arn:aws[a-z-]*:sns:[a-z0-9-]+:\d{12}:[\w.-]+", "arn:aws:sns:REGION:ACCOUNT:TOPIC"),
    "eventbridge": (
        r"[\w./-]{1,256}|arn:aws[a-z-]*:events:[a-z0-9-]+:\d{12}:event-bus/[\w./-]+",
        "the name or ARN of an event bus, such as default",
    ),
    "webhook": (
        r"https?://[^\s]+|/[^\x00-\x1f]+",
        "a URL, or the path of a file with the URL that user hacluster can read",
    ),
}


class Alerts(WholeTable):
    """Alerts and their recipients."""

    keys = ("alert",)
    kinds = ("alert",)
    path = "alerts/alert"

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of("alert", spec.alert)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return validate_each("alert", spec.alert, _validate)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for alert in spec.alert:
            why = f"[[alert]] {alert.id} of the spec"
            for words in _words(alert):
                yield PcsCommand(("alert", *words), why, self.owner(alert.id))

    def export(self, source: Source) -> Fragment:
        return {"alert": [_exported(each) for each in self.elements(source.root)]}


def _words(alert: Alert) -> Iterator[tuple[str, ...]]:
    yield (
        *("create", f"id={alert.id}", f"path={_program(alert)}"),
        *_values(alert.options, alert.meta),
    )
    for each in alert.recipient:
        values = _values(each.options, each.meta)
        yield ("recipient", "add", alert.id, f"value={each.value}", *values)


def _values(options: Mapping[str, Scalar], meta: Mapping[str, Scalar]) -> Iterator[str]:
    for word, given in (("options", options), ("meta", meta)):
        if given:
            yield from (word, *pairs(given))


def _program(alert: Alert) -> str:
    kind = alert.path.removeprefix(_OWN)
    return f"{_PROGRAMS}{kind}" if kind != alert.path else alert.path


def named(program: str) -> str:
    """Return the spec's name for an alert's program."""
    kind = program.removeprefix(_PROGRAMS)
    return f"{_OWN}{kind}" if kind in _RECIPIENTS else program


def _validate(alert: Alert) -> Iterator[Problem]:
    def options(entry: Alert | Recipient) -> Iterator[Problem]:
        yield from validate_options(f"[[alert]] {alert.id} options", "options", entry.options)
        yield from validate_options(f"[[alert]] {alert.id} meta", "meta", entry.meta)

    yield from options(alert)
    yield from validate_each("recipient", alert.recipient, options)
    yield from at("recipient", *_invalid_recipients(alert))
    for value, count in Counter(each.value for each in alert.recipient).items():
        if count > 1:
            problem = ALERT_RECIPIENT_TWICE(alert=alert.id, recipient=redact_recipient(value))
            yield from at("recipient", problem)


def _invalid_recipients(alert: Alert) -> Iterator[Problem]:
    """Yield a problem for each recipient that muster's own alert program cannot send to."""
    kind = alert.path.removeprefix(_OWN)
    if kind == alert.path:
        return
    pattern, wanted = _RECIPIENTS[kind]
    for value in [each.value for each in alert.recipient] or ["nobody"]:
        if value == "nobody" or not re.fullmatch(pattern, value):
            yield ALERT_RECIPIENT_INVALID(
                alert=alert.id, path=alert.path, recipient=redact_recipient(value), wanted=wanted
            )


def _exported(alert: Element) -> Read:
    reading = Reading()
    recipients = [
        {"value": reading.get(each, "value"), **_exported_values(each)}
        for each in alert.iterfind("recipient")
    ]
    path = named(reading.get(alert, "path"))
    table = {
        "id": alert.get("id", ""),
        "path": path,
        **_exported_values(alert),
        "recipient": recipients,
    }
    return reading.whole(alert, table)


def _exported_values(owner: Element) -> Fragment:
    options, meta = (read_pairs(owner, tag) for tag in ("instance_attributes", "meta_attributes"))
    return {"options": options, "meta": meta}
