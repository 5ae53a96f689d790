"""Instance tags as a source of the spec."""

import re
from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from muster_common.errors import SettingsError
from muster_common.messages import spec as messages
from muster_common.messages.message import Problems
from muster_common.messages.values import TAG_MISSPELLED
from muster_common.text import saved_text
from muster_spec.shapes import adapter
from muster_spec.spec import mistakes
from muster_spec.spec.schema import Tags

CLUSTER_TAG = "muster:cluster"
SIZE_TAG = "muster:size"

_TAGS = adapter(Tags)  # built at import: every fork of the helper needs it
_LOOKALIKES = {  # by the letters of a key
    CLUSTER_TAG: re.compile(r"musterd?(?:cluster|clustername|name)"),
    SIZE_TAG: re.compile(r"musterd?(?:cluster)?size"),
}


def tags_of(tags: Mapping[str, str]) -> Tags:
    """Return the two tags that muster reads, validated.

    The name must be exact, because nodes find each other by a filter on it.

    Raises:
        SettingsError: a tag has an invalid value.
    """
    size = tags.get(SIZE_TAG)
    try:
        return _TAGS.validate_python(
            {"cluster": tags.get(CLUSTER_TAG), "size": size and saved_text.plain(size).strip()}
        )
    except ValidationError as invalid:
        error = invalid.errors()[0]
        tag = CLUSTER_TAG if error["loc"][0] == "cluster" else SIZE_TAG
        why = mistakes.reason([error])
        raise SettingsError(messages.TAG_UNUSABLE(tag=tag, why=why)) from None


def misspelled(tags: Mapping[str, str], right: str) -> Problems:
    """Return the tags that look like `right`, if the instance lacks that one.

    They are reported, not read: that would change the spec of a running cluster.
    """
    return tuple(
        TAG_MISSPELLED(tag=repr(key), right=right)
        for key in sorted(tags)
        if right not in tags and _LOOKALIKES[right].fullmatch(re.sub("[^a-z]", "", key.lower()))
    )


def table_of(tags: Tags) -> dict[str, Any]:
    """Return the tags as a source."""
    given = {"name": tags.cluster, "size": tags.size}
    cluster = {key: value for key, value in given.items() if value is not None}
    return {"cluster": cluster} if cluster else {}
