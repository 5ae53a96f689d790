"""The generated files that are committed, and their generators (ADR 98)."""

from collections.abc import Callable
from pathlib import Path

from muster_pages import holds, openapi, schema, spec_schema, terraform

ROOT = Path(__file__).resolve().parents[2]

PAGES: dict[str, Callable[[], str]] = {
    schema.ADDRESS: schema.status_schema,
    spec_schema.ADDRESS: spec_schema.spec_schema,
    "docs/openapi.json": openapi.page,
    holds.ADDRESS: holds.page,
    terraform.ADDRESS: terraform.readme,
}
