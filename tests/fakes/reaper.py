"""Kills a verb of the helper before or after any of its effects."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from fake_node import FakeNode

EFFECTS = ("busctl", "pcs", "systemctl", "cibadmin", "crm_attribute", "systemd-run")


class Killed(BaseException):
    """Emulates SIGKILL: nothing catches it, so none of muster's code runs afterwards."""


class Reaper:
    """Counts effects, and kills before or after the chosen one."""

    def __init__(self, node: FakeNode, patch: pytest.MonkeyPatch) -> None:
        self.node, self.patch = node, patch
        self.left, self.after, self.count = -1, False, 0

    @contextmanager
    def armed(self, at: int, *, after: bool) -> Iterator[None]:
        """Kill at effect number `at`; with -1, only count."""
        self.left, self.after, self.count = at, after, 0
        with self.patch.context() as patch:
            for name in ("rename", "unlink"):
                patch.setattr(Path, name, self._wrap(getattr(Path, name)))
            patch.setattr(os, "write", self._wrap(os.write))
            run = FakeNode.__call__
            patch.setattr(FakeNode, "__call__", self._wrap(run, self._is_effect))
            # A killed process would not clean up its private directory either.
            patch.setattr("muster_helper.system.node.rmtree", lambda _: None)
            yield

    def _wrap(
        self, effect: Callable[..., Any], counts: Callable[..., bool] = lambda *_: True
    ) -> Callable[..., Any]:
        def wrapped(*args: Any, **keywords: Any) -> Any:
            if not counts(*args):
                return effect(*args, **keywords)
            self.count += 1
            chosen = self.count - 1 == self.left
            if chosen and not self.after:
                raise Killed
            result = effect(*args, **keywords)
            if chosen:
                raise Killed
            return result

        return wrapped

    @staticmethod
    def _is_effect(_: FakeNode, argv: list[str]) -> bool:
        looks = {("systemctl", "show"), ("cibadmin", "--empty"), ("cibadmin", "--query")}
        return argv[0] in EFFECTS and (argv[0], argv[1]) not in looks
