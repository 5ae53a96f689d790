"""The generated files and their generators."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from muster_pages import (
    commands,
    holds,
    manual,
    messages,
    openapi,
    reference,
    schema,
    spec_schema,
    terraform,
)

ROOT = Path(__file__).resolve().parents[2]

PAGES: dict[str, Callable[[], str]] = {
    schema.ADDRESS: schema.status_schema,
    spec_schema.ADDRESS: spec_schema.spec_schema,
    "docs/openapi.json": openapi.page,
    "packaging/completions/muster.bash": partial(commands.completion, "bash"),
    "packaging/completions/_muster": partial(commands.completion, "zsh"),
    "packaging/man/muster.1": manual.muster,
    "packaging/man/musterd.8": manual.musterd,
    "packaging/man/fence_muster.8": manual.fence_muster,
    "packaging/man/fence_muster_watchdog.8": manual.fence_muster_watchdog,
    "packaging/man/muster.toml.5": manual.configuration,
    "docs/reference/cli.md": reference.cli,
    "docs/reference/api.md": reference.api,
    "contributing/adr/README.md": reference.decisions,
    "docs/reference/messages.md": messages.page,
    holds.ADDRESS: holds.page,
    terraform.ADDRESS: terraform.readme,
}
