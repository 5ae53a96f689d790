"""Runs the simulations of `successor`, and remembers each result until the CIB changes."""

import time
from collections.abc import Collection, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from xml.etree.ElementTree import Element

from muster_common.errors import HelperError
from muster_common.host.runner import Runner
from muster_supervisor import readers, successor

_TIMEOUT = 15.0  # seconds for one verdict; typically 0.2


class Takeover:
    """Predicts whether a hung node's services would run elsewhere after its fence."""

    def __init__(self, run: Runner) -> None:
        self._run = run
        self._cib = b""
        self._verdicts: dict[tuple[str, ...], bool | None] = {}

    def is_possible(
        self, cib: bytes, node: str, *, down: Collection[str], up: Collection[str]
    ) -> bool | None:
        """Return the verdict on `node`, None if there is none.

        Args:
            cib: the cluster.
            node: the hung node.
            down: other nodes that can take nothing over.
            up: nodes to count as online, whatever the CIB says.
        """
        if cib != self._cib:
            self._cib, self._verdicts = cib, {}
        words = successor.command(down={node, *down}, up=up)
        key = (node, *words)
        if key not in self._verdicts:
            root = readers.xml(cib)
            if root is None:
                return None
            try:
                with TemporaryDirectory() as folder:
                    before, after = self._simulate(words, cib, folder)
            except (HelperError, OSError):
                return None
            self._verdicts[key] = successor.verdict(root, before, after, node)
        return self._verdicts[key]

    def _simulate(self, words: Sequence[str], cib: bytes, folder: str) -> list[Element | None]:
        """Return the cluster's status before and after a simulation."""
        deadline, saved = time.monotonic() + _TIMEOUT, Path(folder, "after.xml")

        def run(argv: Sequence[str], stdin: bytes) -> str:
            left = max(deadline - time.monotonic(), 0.1)
            # crm_simulate copies its input to a shadow CIB, by default in Pacemaker's directory.
            shadow = {"CIB_shadow_dir": folder}
            return self._run(argv, timeout=left, stdin=stdin, environment=shadow).out

        # Without its closing status, the saved CIB may be only a copy of the input.
        if "Revised Cluster Status" not in run((*words, f"--save-output={saved}"), cib):
            return [None, None]
        shown = (readers.xml(run(successor.STATUS, each)) for each in (cib, saved.read_bytes()))
        return [None if each is None else each.find("cluster_status") for each in shown]
