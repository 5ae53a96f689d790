"""The helper's runner, which saves pcs the start of an interpreter for each command."""

import subprocess
from collections.abc import Mapping, Sequence
from functools import partial

from muster_common.host.runner import ENVIRONMENT, HardenedRunner, RunResult, timeout_error
from muster_common.pacemaker import live, pcs_patch
from muster_helper.system.pcs_forkserver import Forks


class PcsRunner(HardenedRunner):
    """Runs pcs through its fork server where that is possible, and all else as a plain child."""

    def __init__(self, inherited: tuple[int, ...] = (), *, preloads: bool = False) -> None:
        """`preloads` is for work that will probably need pcs, but not at its start."""
        super().__init__(inherited)
        self._pcs = Forks("pcs", ENVIRONMENT, inherited)
        if preloads:
            self._pcs.preload()

    def __call__(
        self,
        argv: Sequence[str],
        *,
        timeout: float,
        stdin: bytes = b"",
        environment: Mapping[str, str] | None = None,
    ) -> RunResult:
        """Run `argv`; see Runner.

        pcs 0.10 answers `stonith op` with its usage, and changes a fence device's operations by
        `resource op`, which pcs 0.12 refuses for a fence device.
        """
        if pcs_patch.is_needed(argv):
            return pcs_patch.run(self, live.Tools(self, timeout), argv, timeout)
        run = partial(super().__call__, timeout=timeout, stdin=stdin, environment=environment)
        ran = run(argv)
        match argv:
            case ["pcs", "-f", _, "stonith", "op", *rest]:
                if ran.code != 0 and "Usage: pcs stonith" in ran.out + ran.err:
                    return run([*argv[: -len(rest) - 2], "resource", "op", *rest])
        return ran

    def _wait(
        self,
        argv: Sequence[str],
        timeout: float,
        streams: tuple[int, int, int],
        environment: Mapping[str, str],
    ) -> int:
        try:
            code = self._pcs.run(argv, timeout, streams, environment) if argv[0] == "pcs" else None
        except subprocess.TimeoutExpired:
            raise timeout_error(argv, timeout, *streams[1:]) from None
        return super()._wait(argv, timeout, streams, environment) if code is None else code
