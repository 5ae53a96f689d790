"""`dataclasses.replace` in a tenth of its time, for a state of some forty fields.

`replace` inspects and reassigns every field. Events and turns call it dozens of times a second
while a cluster forms, and a simulation of a hundred thousand foundings calls it constantly.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from dataclasses import replace as evolve  # so that names and types of fields are checked
else:

    def evolve(value, /, **changes):
        """Return a copy of a frozen dataclass with some fields changed and no cached results."""
        after, fields = object.__new__(type(value)), value.__dict__ | changes
        if "answers" in fields:
            fields["answers"] = {}
        object.__setattr__(after, "__dict__", fields)
        return after


__all__ = ["evolve"]
