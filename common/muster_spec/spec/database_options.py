"""Rewrites the options of ocf:muster:postgresql for its agent, and finds the unsafe ones."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from muster_common.messages.message import Problem
from muster_common.messages.stores.postgresql_settings import OPTION_UNSAFE
from muster_common.postgresql import settings as postgresql_settings
from muster_common.postgresql.options import AGENT, NO_ARCHIVE, NO_SECRET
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
    if "archive" in options and str(options["archive"]).lower() in _OFF:
        options["archive"] = NO_ARCHIVE
    return replace(resource, options=options)


def unsafe(spec: Spec) -> Iterator[Problem]:
    """Yield the options that endanger the data, each with the parameters `key` and `resource`."""
    for index, each in enumerate(spec.resource):
        for option, name, why, fix in _list_risks(each.options if each.agent == AGENT else {}):
            key = f"resource.{index}.options.{option}"
            problem = OPTION_UNSAFE(resource=each.id, name=name, why=why, fix=fix)
            yield replace(problem, params={**problem.params, "key": key})


def introduced(spec: Spec, live: Mapping[str, Mapping[str, str]]) -> Iterator[Problem]:
    """Yield those that an existing resource does not have yet. `live` has the options by id."""
    for problem in unsafe(spec):
        former = live.get(problem.params["resource"])
        if former is not None and all(x[1] != problem.params["name"] for x in _list_risks(former)):
            yield problem


def _list_risks(options: Mapping[str, object]) -> Iterator[tuple[str, str, str, str]]:
    """Yield the option, what is unsafe in it, why, and the fix."""
    if str(options.get("archive_retention")).lstrip("0") == "1":
        why = "each full backup would delete every earlier restore point"
        yield "archive_retention", "archive_retention = 1", why, "keep at least 2 backups"
    with suppress(ValueError):  # the agent's own validation reports that
        for name, value in postgresql_settings.parse(str(options.get("settings", ""))).items():
            if why := postgresql_settings.find_risk(name, value):
                yield "settings", name, why, "remove it from `settings`"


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
