"""Normalizes and validates the spec's free-form tables: meta attributes, operations, fencing.

Pacemaker ignores or misreads much that pcs lets through: `interval=1d` schedules no monitor, and
`clone_max` is an unknown attribute. These are rewritten to the canonical form.
The digest covers what is written.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from difflib import get_close_matches
from typing import Any, TypeVar

from muster_common import redaction
from muster_common.messages import values as messages
from muster_common.messages.message import Problem, Problems
from muster_common.text import durations, saved_text
from muster_common.text.toml_text import folded
from muster_spec.spec import rule_values, vocabulary
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.constraints import Location
from muster_spec.spec.sections.resources import Bundle, Group, Resource
from muster_spec.spec.sections.values import Options, Scalar
from muster_spec.spec.vocabulary import CLONE, FENCING, META, OPERATION, PROPERTY, Vocabulary

_Entry = TypeVar("_Entry")
_Cloneable = TypeVar("_Cloneable", Resource, Group)

_NOT_RECURRING = {"start", "stop", "promote", "demote", "migrate_to", "migrate_from"}
_ACTIONS = {
    folded(name): name for name in (*_NOT_RECURRING, "monitor", "notify", "reload", "reload-agent")
}
_AGENT = re.compile(
    r"[^:]+|ocf:[^:]+:[^:]+|(?:systemd|service):[^:].*|(?:lsb|upstart|nagios):[^:]+"
)
_AGENT_PREFIX = re.compile(r"(?i)^(?:ocf::?(?:heartbeat:|pacemaker:)?|(?:systemd|service|lsb)::?)")
_UNSET = {"", "#default"}  # removes muster's default, or restores Pacemaker's


def normalized(spec: Spec) -> Spec:
    """Return the spec with canonical option names and values; invalid ones stay as written."""
    return _Pass().spec(spec)


def problems(spec: Spec) -> Problems:
    """Return the invalid names and values of a normalized spec."""
    visited = _Pass()
    visited.spec(spec)
    return tuple(visited.problems)


def _text(value: Scalar) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def _underscored(name: str) -> str:
    return folded(name).replace("-", "_")


class _Pass:
    """One pass over a spec, which returns it normalized and collects its problems."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []

    def spec(self, spec: Spec) -> Spec:
        corosync = {
            name: _corosync(getattr(spec.corosync, name))
            for name in ("totem", "transport", "compression", "crypto")
        }
        changes: dict[str, Any] = {
            "corosync": replace(spec.corosync, **corosync),  # type: ignore[arg-type] # by name
            "fencing": replace(
                spec.fencing, options=self._fencing("fencing.options", spec.fencing.options)
            ),
            # The table's own validator reports its invalid values.
            "property": _Pass()._options("property", spec.property, PROPERTY, folded),
            "resource_defaults": self._options("resource-defaults", spec.resource_defaults, META),
            "resource_op_defaults": self._options(
                "resource-op-defaults", spec.resource_op_defaults, OPERATION
            ),
        }
        visitors: dict[str, Callable[[str, Any], Any]] = {
            "resource": self._resource,
            "group": self._cloneable,
            "bundle": self._bundle,
            "stonith": self._stonith,
            "constraint": self._constraint,
            "resource_defaults_set": lambda key, each: self._set(key, each, META),
            "resource_op_defaults_set": lambda key, each: self._set(key, each, OPERATION),
            "alert": self._alert,
            "acl_role": lambda key, each: self._one_line(key, each, "description"),
        }
        for name, visit in visitors.items():
            key = name.replace("_", "-") if name.endswith("_set") else name
            changes[name] = _each(key, getattr(spec, name), visit)
        return replace(spec, **changes)

    # --- tables -------------------------------------------------------------------------------

    def _resource(self, key: str, resource: Resource) -> Resource:
        agent = _AGENT_PREFIX.sub(lambda found: found[0].lower().replace("::", ":"), resource.agent)
        if not _AGENT.fullmatch(agent):
            expected = "ocf:PROVIDER:NAME, systemd:UNIT, service:NAME or lsb:NAME"
            self._invalid(f"{key}.agent", resource.agent, expected)
        operations = self._operations(key, resource.operations)
        return replace(self._cloneable(key, resource), agent=agent, operations=operations)

    def _cloneable(self, key: str, each: _Cloneable) -> _Cloneable:
        clone = each.clone
        if isinstance(clone, dict):
            clone = self._options(f"{key}.clone", clone, CLONE)
        return replace(each, meta=self._options(f"{key}.meta", each.meta, META), clone=clone)

    def _bundle(self, key: str, bundle: Bundle) -> Bundle:
        container = _renamed(bundle.container, folded)
        if isinstance(container.get("type"), str):
            container["type"] = folded(str(container["type"]))
        return replace(
            bundle,
            container=container,
            network=_renamed(bundle.network, folded),
            port_map=tuple(_renamed(each, folded) for each in bundle.port_map),
            storage_map=tuple(_renamed(each, folded) for each in bundle.storage_map),
            meta=self._options(f"{key}.meta", bundle.meta, META),
        )

    def _stonith(self, key: str, device: Any) -> Any:
        return replace(
            device,
            options=self._fencing(f"{key}.options", device.options),
            operations=self._operations(key, device.operations),
            meta=self._options(f"{key}.meta", device.meta, META),
        )

    def _fencing(self, key: str, options: Options) -> Options:
        found = self._options(key, options, FENCING, _underscored)
        for name in found:
            if name == "action":  # pcs: it would override every action, also the monitor
                why = "use pcmk_off_action or pcmk_reboot_action"
                self.problems.append(messages.NAME_UNKNOWN(key=f"{key}.{name}", why=why))
            elif name.startswith("pcmk_") and name not in FENCING:
                self._unknown(key, name, FENCING)
        return found

    def _constraint(self, key: str, each: Any) -> Any:
        if isinstance(each, Location) and each.rule is not None:
            return replace(each, rule=self._rule(key, each.rule))
        return each

    def _set(self, key: str, each: Any, names: Vocabulary) -> Any:
        meta = self._options(f"{key}.meta", each.meta, names)
        return replace(each, meta=meta, rule=self._rule(key, each.rule))

    def _rule(self, key: str, written: str) -> str:
        rule = rule_values.normalized(written)
        self.problems += (
            messages.RULE_VALUE_INVALID(key=f"{key}.rule", why=why)
            for why in rule_values.errors(rule)
        )
        return rule

    def _alert(self, key: str, alert: Any) -> Any:
        def timed(key: str, each: Any) -> Any:
            names = {"timeout": vocabulary.DURATION, "timestamp-format": vocabulary.TEXT}
            return replace(each, meta=self._options(f"{key}.meta", each.meta, names))

        recipients = _each(
            f"{key}.recipient",
            alert.recipient,
            lambda key, each: timed(key, self._one_line(key, each, "value")),
        )
        return replace(timed(key, alert), recipient=recipients)

    def _one_line(self, key: str, each: Any, name: str) -> Any:
        """Drop the final line break of a YAML block; the CIB cannot keep any other."""
        written = getattr(each, name)
        text = written.rstrip("\n")
        if re.search(r"[\x00-\x1f\x7f]", text):
            self.problems.append(messages.TEXT_NOT_ONE_LINE(key=f"{key}.{name}"))
        return replace(each, **{name: text})

    # --- operations ---------------------------------------------------------------------------

    def _operations(self, key: str, operations: Mapping[str, Any]) -> dict[str, Any]:
        found: dict[str, Any] = {}
        renamed = _renamed(operations, lambda name: _ACTIONS.get(folded(name), name))
        for action, given in renamed.items():
            place = f"{key}.operations.{action}"
            if isinstance(given, dict):
                found[action] = self._operation(place, action, given)
            else:
                found[action] = tuple(
                    self._operation(f"{place}.{index}", action, each)
                    for index, each in enumerate(given)
                )
        return found

    def _operation(self, key: str, action: str, written: Options) -> Options:
        options = self._options(key, written, OPERATION, closed=True)
        recurs = bool(
            durations.milliseconds(_text(options.get("interval", int(action == "monitor"))))
        )
        on_fail, conflicts = options.get("on-fail"), {}
        if {"interval-origin", "start-delay"} <= options.keys():
            conflicts["start-delay"] = "it cannot be combined with interval-origin"
        if recurs and action in _NOT_RECURRING:
            conflicts["interval"] = f"{action} cannot recur; only 0s is valid"
        if on_fail == "standby" and action == "stop":
            conflicts["on-fail"] = "standby is not valid for a stop"
        promoted = action == "promote" or (recurs and options.get("role") == "Promoted")
        if on_fail == "demote" and not promoted:
            conflicts["on-fail"] = "demote is valid only for promote and for a Promoted monitor"
        self.problems += (
            messages.VALUE_INVALID(key=f"{key}.{name}", why=why) for name, why in conflicts.items()
        )
        return options

    # --- options ------------------------------------------------------------------------------

    def _options(
        self,
        key: str,
        options: Options,
        names: Vocabulary,
        others: Callable[[str], str] = str,
        *,
        closed: bool = False,
    ) -> Options:
        """Return a table normalized; `others` spells the names that the vocabulary lacks."""
        if not options:
            return options
        spellings, found = {folded(name): name for name in names}, {}
        for written, value in options.items():
            name = written if written in names else spellings.get(folded(written), others(written))
            if name != written and (name in options or name in found):
                self.problems.append(messages.NAME_TWICE(key=f"{key}.{written}", name=name))
                name = written
            elif name not in names and closed:
                self._unknown(key, name, names)
            elif others is str and (close := _lookalike(name, names)):
                self.problems.append(messages.NAME_SUSPECT(key=f"{key}.{name}", name=close))
            kind = names.get(name, vocabulary.TEXT)
            found[name] = self._value(f"{key}.{written}", value, kind)
        return found

    def _value(self, key: str, value: Scalar, kind: vocabulary.Kind) -> Scalar:
        text = _text(value)
        if kind is vocabulary.TEXT or text in _UNSET:
            return value
        read = kind.read(saved_text.plain(text).strip())
        if read is None:
            self._invalid(key, text, kind.expected)
            return value
        if _text(read) == text:
            return read if isinstance(read, bool) else value
        return read

    def _invalid(self, key: str, text: str, expected: str) -> None:
        why = f"it should be {expected} (got {redaction.redact_value('', text[:200])!r})"
        self.problems.append(messages.VALUE_INVALID(key=key, why=why))

    def _unknown(self, key: str, name: str, names: Vocabulary) -> None:
        close = get_close_matches(name[:64], names, 1, 0.7)
        why = f"did you mean {close[0]}?" if close else f"known are {', '.join(sorted(names))}"
        self.problems.append(messages.NAME_UNKNOWN(key=f"{key}.{name}", why=why))


def _each(
    key: str, entries: tuple[_Entry, ...], visit: Callable[[str, _Entry], _Entry]
) -> tuple[_Entry, ...]:
    return tuple(visit(f"{key}.{index}", each) for index, each in enumerate(entries))


def _renamed(table: Mapping[str, _Entry], spell: Callable[[str], str]) -> dict[str, _Entry]:
    """Respell the keys of a table whose validator rejects unknown ones, and so any duplicate."""
    found: dict[str, _Entry] = {}
    for written, value in table.items():
        name = spell(written)
        found[written if name in table or name in found else name] = value
    return found


def _corosync(options: Options) -> Options:
    return dict(_corosync_values(_renamed(options, _underscored)))


def _corosync_values(options: Options) -> Iterator[tuple[str, Scalar]]:
    for name, value in options.items():
        truth = vocabulary.BOOLEAN.read(_text(value)) if name == "block_unlisted_ips" else None
        if truth is not None:
            yield name, "yes" if truth else "no"
        else:
            yield name, value.strip().lower() if isinstance(value, str) else value


def _lookalike(name: str, names: Vocabulary) -> str:
    """Return the known name of which an unknown one is probably a typo, else ""."""
    return "" if name in names else next(iter(get_close_matches(name[:64], names, 1, 0.88)), "")
