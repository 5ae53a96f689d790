"""Checks the page on migrating from the ha_cluster role against the spec."""

import re
from dataclasses import fields
from pathlib import Path

from muster_spec.spec.schema import Spec

PAGE = (Path(__file__).parents[2] / "docs/reference/migrating.md").read_text(encoding="utf-8")


def test_every_table_that_the_page_names_exists() -> None:
    named = set(re.findall(r"`\[+([a-z_-]+)(?:\.options)?\]+`", PAGE))
    assert named
    assert named <= {field.metadata.get("key", field.name) for field in fields(Spec)}


def test_each_variable_is_listed_once() -> None:
    listed = re.findall(r"`(ha_cluster_[a-z_]+)`", PAGE)
    assert len(listed) == len(set(listed)) == 45
