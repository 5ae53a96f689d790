"""The members' tags and user data, on a node that was launched with different ones (ADR 41).

Neither can be changed from the node, and both are read again at each boot. So root stores the
members' in `/etc/muster/inherited.json`, and the loader reads that file in their place.
"""

import os
from dataclasses import dataclass

from muster_common.paths import INHERITED_FILE
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Tags

FILE_NAME = os.path.basename(INHERITED_FILE)  # beside muster.toml


@dataclass(frozen=True)
class Inherited:
    """The sources of a member's spec below its muster.toml.

    Attributes:
        cluster: its name; a node that is given another one ignores the file.
        tags: the member's instance tags.
        user_data: the `muster:` mapping of its user data, as TOML.
    """

    cluster: str
    tags: Tags
    user_data: str

    @classmethod
    def parse(cls, content: bytes) -> "Inherited":
        """Parse the file. Raises ValueError."""
        return adapter(cls).validate_json(content)

    @property
    def content(self) -> bytes:
        """Return the file."""
        return adapter(Inherited).dump_json(self, indent=1) + b"\n"
