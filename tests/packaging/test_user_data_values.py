"""The values of the `muster:` mapping stay as written, in YAML and then in TOML."""

import tomllib
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from muster_common.text import toml_writer
from muster_user_data import mapping


@pytest.mark.parametrize(
    ("written", "value"),
    [
        *((word, word) for word in ("0644", "0x1f", "0b11", "1_000", "+5", "1:30", "10:30:00")),
        *(
            (word, word)
            for word in ("NO", "yes", "On", "True", "1.10", "1e3", ".inf", "2026-01-01")
        ),
        *((f'"{word}"', word) for word in ("3", "true", "null", "~")),
        *((str(number), number) for number in (0, 12, -1, 123456789012)),
        ("true", True),
        ("false", False),
        ("012345678901", "012345678901"),
        ("!!str 7", "7"),
    ],
)
def test_value_is_kept_verbatim(written: str, value: str | int) -> None:
    user_data = f"#cloud-config\nmuster: {{resource: [{{options: {{mode: {written}}}}}]}}\n"
    found = mapping.read(user_data.encode())
    assert found is not None
    said = tomllib.loads(toml_writer.format_compact(found))["resource"][0]["options"]["mode"]
    assert (said, type(said)) == (value, type(value))


def test_key_is_kept_verbatim() -> None:
    found = mapping.read(b"#cloud-config\nmuster: {resource: {on: 1, 0644: 2, NO: 3, ~: 4}}\n")
    assert found == {"resource": {"on": 1, "0644": 2, "NO": 3, "~": 4}}


def test_only_the_muster_mapping_is_validated() -> None:
    """Tags of other tools, a key twice and a wrong date stand beside the mapping."""
    user_data = b"#cloud-config\nmuster: {cluster: {name: web}}\n"
    others = b"x: !Ref y\nruncmd: []\nruncmd: []\n? [a, b]\n: 2026-13-45\n"
    assert mapping.read(user_data + others) == {"cluster": {"name": "web"}}


NAMES = st.text(min_size=1, max_size=10)
SCALARS = st.one_of(st.booleans(), st.integers(-(2**63), 2**63 - 1), st.text(max_size=20))
VALUES = st.recursive(
    SCALARS,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(NAMES, inner, max_size=3),
    max_leaves=8,
)


@settings(deadline=None)  # a loaded machine is no failure
@given(st.dictionaries(NAMES, VALUES, max_size=4))
def test_every_mapping_reads_back_from_toml(table: dict[str, Any]) -> None:
    # repr tells 1 from true.
    assert repr(_sorted(tomllib.loads(toml_writer.format_compact(table)))) == repr(_sorted(table))


def _sorted(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _sorted(value[key]) for key in sorted(value)}
    return [_sorted(entry) for entry in value] if isinstance(value, list) else value
