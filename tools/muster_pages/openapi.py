"""The description of the control sockets (OpenAPI 3.1), from their routes and the public models."""

import json
import re
from collections.abc import Iterable

from pydantic import TypeAdapter

from muster_api.models import SCHEMA, Event, Problem
from musterd.api.control import LINES, ROUTES, Query, Route

_SCHEMAS = "#/components/schemas/{model}"


def page() -> str:
    """Return the text of the OpenAPI file."""
    return json.dumps(document(ROUTES), indent=2) + "\n"


def document(routes: tuple[Route, ...]) -> dict[str, object]:
    """Return the OpenAPI document."""
    models = {route.answer for route in routes if isinstance(route.answer, type)}
    ordered = sorted(models | {Event, Problem}, key=lambda model: model.__name__)
    _, schemas = TypeAdapter.json_schemas(
        [(model.__name__, "serialization", TypeAdapter(model)) for model in ordered],
        ref_template=_SCHEMAS,
    )
    paths: dict[str, dict[str, object]] = {}
    for route in routes:
        paths.setdefault(route.path, {})[route.method.lower()] = _operation(route)
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "muster",
            "version": str(SCHEMA),
            "description": (
                "HTTP over Unix sockets, never TCP. /run/muster/status.sock (root:muster 0660)"
                " serves the routes whose x-muster-access is read, /run/muster/admin.sock (root"
                " 0600) serves all. Requests have no body and are limited to 16 KiB."
            ),
        },
        "servers": [{"url": "http://localhost", "description": "over the unix socket"}],
        "paths": paths,
        "components": {"schemas": schemas["$defs"]},
    }


def _operation(route: Route) -> dict[str, object]:
    described: dict[str, object] = {
        "operationId": "_".join((route.method.lower(), *re.findall(r"[a-z]+", route.path))),
        "summary": route.summary,
        "x-muster-access": str(route.access),
        "responses": {
            str(route.status): {"description": "done", "content": _content(route.answer)},
            "default": {
                "description": "the request failed; `remedy` has the fix",
                "content": {"application/problem+json": {"schema": _reference(Problem)}},
            },
        },
    }
    if parameters := [*_in_path(route), *map(_in_query, route.query)]:
        described["parameters"] = parameters
    return described


def _in_path(route: Route) -> Iterable[dict[str, object]]:
    for name in re.findall(r"{(\w+)}", route.path):
        yield {"name": name, "in": "path", "required": True, "schema": {"type": "string"}}


def _in_query(query: Query) -> dict[str, object]:
    schema: dict[str, object] = {"type": query.type}
    if query.values:
        schema["enum"] = list(query.values)
    return {"name": query.name, "in": "query", "description": query.what, "schema": schema}


def _content(answer: type | str) -> dict[str, object]:
    if isinstance(answer, type):
        return {"application/json": {"schema": _reference(answer)}}
    if answer == LINES:
        line = {"contentMediaType": "application/json", "contentSchema": _reference(Event)}
        return {
            answer: {"schema": {"type": "string", "description": "Events, one per line", **line}}
        }
    return {answer: {"schema": {"type": "object" if answer == "application/json" else "string"}}}


def _reference(model: type) -> dict[str, str]:
    return {"$ref": _SCHEMAS.format(model=model.__name__)}
