"""Planned reboots in a simulated cluster: root's marks, and the helper's part in each step."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from muster_common.errors import HelperError
from muster_common.messages.message import Problem
from muster_common.model.reboot_mark import RebootMark, Stage
from muster_common.model.steps import Verb


@dataclass
class PlannedReboots:
    """The reboot state of the nodes, as stored in the running cluster's configuration.

    Attributes:
        marks: by node; `muster reboot` writes the first.
        standby: nodes that run no resources.
    """

    marks: dict[str, RebootMark] = field(default_factory=dict)
    standby: set[str] = field(default_factory=set)

    def ask(self, nodes: Iterable[str]) -> None:
        """Mark nodes as `muster reboot` does."""
        self.marks |= {node: RebootMark(Stage.ASKED, 1, "anna") for node in nodes}

    def first_half(self, verb: Verb, node: str, boot_id: str, offline: tuple[str, ...]) -> None:
        """Run the first half of a helper's step.

        Args:
            verb: the step.
            node: the node that is to reboot.
            boot_id: its current boot id.
            offline: the members that are offline.

        Raises:
            HelperError: another member is unavailable.
        """
        mark = self.marks.get(node)
        if mark is None:
            return
        if verb is not Verb.RESUME and (offline or self.standby - {node}):
            raise HelperError(Problem("made-up", "another member is away"), refused=False)
        if verb is Verb.DRAIN and mark.stage is Stage.ASKED:
            self.standby.add(node)
        elif verb is Verb.REBOOT and mark.stage in {Stage.DRAINED, Stage.REBOOTING}:
            self.marks[node] = mark.at(Stage.REBOOTING, boot_id)
        elif verb is Verb.RESUME and _is_over(mark, boot_id):
            self.standby.discard(node)

    def second_half(self, verb: Verb, node: str, boot_id: str) -> bool:
        """Run the rest of a step; return True if the node reboots now."""
        mark = self.marks.get(node)
        if mark is None:
            return False
        if verb is Verb.DRAIN and mark.stage is Stage.ASKED:
            self.marks[node] = mark.at(Stage.DRAINED)
        elif verb is Verb.RESUME and _is_over(mark, boot_id):
            del self.marks[node]
        return verb is Verb.REBOOT and mark == mark.at(Stage.REBOOTING, boot_id)


def _is_over(mark: RebootMark, boot_id: str) -> bool:
    return mark.stage is Stage.REBOOTING and mark.boot_id != boot_id
