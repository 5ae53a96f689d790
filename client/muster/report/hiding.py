"""Hides more than muster's other output does, because a report is passed on.

Whatever is in a place that often holds a secret is hidden, however harmless it looks: the rest of a
URL after its host, a command's arguments, and an alert's options.
"""

import re
from functools import partial
from html import escape, unescape
from typing import Any

from muster_api.json_fields import Document, rows, text
from muster_common import redaction

_PUBLIC_HOSTS = {"www.w3.org", "docs.aws.amazon.com", "169.254.169.254"}
# Options that are a command or its arguments: muster's own, and those of agents such as podman.
_COMMAND = re.compile(r"health|check|cmdline_options|(.*[_-])?(cmd|command|opts|args)")
_TAG = re.compile(r"<(?P<end>/?)(?P<kind>alert|recipient|nvpair)(?![\w-])[^<>]*>")
_NAME, _VALUE = (re.compile(rf'(?<= {name}=")[^"]*') for name in ("name", "value"))
# An option in a plan's description of an element, and in Pacemaker's log of a change.
_DESCRIBED = re.compile(
    r"\(nvpair name=(?P<name>\S+) value=(?P<value>.*?)"
    r"(?=\)+(?: \((?:nvpair|recipient|operations|\w+_attributes) |$))"
)
_DESCRIBED_RECIPIENT = re.compile(r"(?<=\(recipient value=)(?:\(hidden\)|[^\s()])+")
_CHANGED = re.compile(
    r"(?P<start>(?P<alert>/alerts/\S{0,512})?-(?P<name>\w{1,64})'\]: +@value=)(?P<value>.*)"
)


class Hider:
    """Hides secrets, and remembers them: a log may quote one out of its place."""

    def __init__(self) -> None:
        self._known: set[str] = set()

    def hide_text(self, content: str) -> str:
        """Return a program's output or a file's content."""
        content = _CHANGED.sub(self._change, self._hide_xml(content))
        content = redaction.redact_alert_commands(content, partial(self._hide_value, in_alert=True))
        content = redaction.redact_urls(content, _PUBLIC_HOSTS, only_web=True)
        return redaction.redact_output(content)

    def hide_document(self, document: Document) -> Document:
        """Return one of musterd's documents."""
        found = dict(document)
        if "spec" in found:
            found["spec"] = self._hide_spec(found["spec"])
        if differences := rows(found, "differences"):
            found["differences"] = list(map(self._hide_difference, differences))
        hidden: Document = self._hide_strings(redaction.tree(found))
        return hidden

    def hide_echoes(self, content: str) -> str:
        """Return a text without the random words of what the other methods have hidden."""
        return redaction.redact_echo(content, *self._known)

    def _hide_value(self, name: str, value: str, *, in_alert: bool) -> str:
        if in_alert:
            shown = redaction.redact_alert_value(name, value)
        elif _COMMAND.fullmatch(name):
            shown = redaction.redact_urls(redaction.redact_check(value), only_web=True)
        else:
            return value
        self._known.update(redaction.list_random_words(value) - redaction.list_random_words(shown))
        return shown

    def _hide_spec(self, value: Any, name: str = "", *, in_alert: bool = False) -> Any:
        in_alert = in_alert or name == "alert"
        if isinstance(value, dict):
            return {key: self._hide_spec(x, key, in_alert=in_alert) for key, x in value.items()}
        if isinstance(value, list):
            return [self._hide_spec(each, name, in_alert=in_alert) for each in value]
        if value is None or isinstance(value, bool):
            return value
        shown = self._hide_value(name, str(value), in_alert=in_alert)
        return value if shown == str(value) else shown

    def _hide_difference(self, difference: Document) -> Document:
        # A value without a name may be a command.
        option = text(difference, "option") if "option" in difference else "command"

        def hide_option(found: re.Match[str], *, in_alert: bool) -> str:
            shown = self._hide_value(found["name"], found["value"], in_alert=in_alert)
            return f"(nvpair name={found['name']} value={shown}"

        def hide_recipient(found: re.Match[str]) -> str:
            return self._hide_value("value", found[0], in_alert=True)

        def hide(side: str) -> str:
            in_alert = side.startswith("alert ")  # an element's description begins with its tag
            side = self._hide_value(option, side, in_alert=False)
            side = _DESCRIBED.sub(partial(hide_option, in_alert=in_alert), side)
            return _DESCRIBED_RECIPIENT.sub(hide_recipient, side)

        return {**difference, **{key: hide(text(difference, key)) for key in ("live", "wanted")}}

    def _hide_xml(self, content: str) -> str:
        in_alert = False

        def hide_tag(tag: re.Match[str]) -> str:
            nonlocal in_alert
            if tag["kind"] == "alert":
                in_alert = not tag["end"] and not tag[0].endswith("/>")
                return tag[0]
            is_recipient = tag["kind"] == "recipient"
            name = "value" if is_recipient else "".join(_NAME.findall(tag[0]))

            def hide(found: re.Match[str]) -> str:
                value = unescape(found[0])
                shown = self._hide_value(name, value, in_alert=in_alert or is_recipient)
                return found[0] if shown == value else escape(shown)

            return _VALUE.sub(hide, tag[0])

        return _TAG.sub(hide_tag, content)

    def _change(self, found: re.Match[str]) -> str:
        in_alert = found["alert"] is not None
        return found["start"] + self._hide_value(found["name"], found["value"], in_alert=in_alert)

    def _hide_strings(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {key: self._hide_strings(below) for key, below in value.items()}
        if isinstance(value, list):
            return list(map(self._hide_strings, value))
        return self.hide_text(value) if isinstance(value, str) else value
