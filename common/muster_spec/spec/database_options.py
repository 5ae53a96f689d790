"""Rewrites the options of ocf:muster:postgresql to the text that its agent reads."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import AGENT, NO_SECRET
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource

_OFF = frozenset({"false", "no", "none", "off"})


def flattened(resource: dict[str, Any], text: Callable[[object], str]) -> dict[str, Any]:
    """Return a `[[resource]]` as written, with its tables and lists of options as text."""
    options = resource.get("options")
    if resource.get("agent") != AGENT or not isinstance(options, dict):
        return resource
    options = dict(options)
    for name, separator in (("clients", " "), ("extensions", " "), ("settings", "\n")):
        if _is_list(options.get(name)):
            options[name] = separator.join(map(text, options[name]))
    if isinstance(options.get("settings"), dict):
        settings = dict(_settings(options["settings"], text))
        options["settings"] = postgresql_settings.dumps(settings)
    return {**resource, "options": options}


def normalized(spec: Spec) -> Spec:
    """Return the spec with every form of `settings` as the stored one."""
    if all(each.agent != AGENT for each in spec.resource):
        return spec
    return replace(spec, resource=tuple(map(_normalized, spec.resource)))


def _normalized(resource: Resource) -> Resource:
    if resource.agent != AGENT:
        return resource
    options = dict(resource.options)
    if isinstance(settings := options.get("settings"), str):
        options["settings"] = postgresql_settings.rewritten(settings)
    if "secret_id" in options:
        if str(options["secret_id"]).lower() in _OFF:
            options["secret_id"] = NO_SECRET
        elif options["secret_id"] is True:
            del options["secret_id"]
    return replace(resource, options=options)


def _is_list(value: object) -> bool:
    return isinstance(value, list) and not any(isinstance(each, dict | list) for each in value)


def _settings(
    table: Mapping[str, Any], text: Callable[[object], str], prefix: str = ""
) -> Iterator[tuple[str, str]]:
    """Yield the settings of a table. TOML reads an extension's `a.b = 1` as a table too."""
    for key, value in table.items():
        name = f"{prefix}{key}"
        if isinstance(value, dict):
            yield from _settings(value, text, f"{name}.")
        elif isinstance(value, bool):
            yield name, "on" if value else "off"
        elif isinstance(value, list):
            yield name, ", ".join(map(text, value))
        else:
            yield name, "" if value is None else text(value)
