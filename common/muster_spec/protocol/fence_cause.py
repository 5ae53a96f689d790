"""The cause of a fence, as musterd's peers hear it. Pacemaker's history does not keep it."""

from dataclasses import dataclass

from muster_spec.spec.bounds import WallTime, Word

LONGEST = 255  # characters of a `Word`


@dataclass(frozen=True)
class FenceCause:
    """The failed action for which a node was fenced; without one, a command there asked for it."""

    node: Word
    at: WallTime  # the end of the fence
    resource: Word = ""
    action: Word = ""
    reason: Word = ""

    @property
    def is_manual(self) -> bool:
        """Whether a command on the node requested the fence."""
        return not self.resource
