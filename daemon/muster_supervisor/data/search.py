"""Searches directories again and again, a part in each look."""

from collections.abc import Callable, Iterable, Iterator

from muster_supervisor.data.files import Entry, Walk

_DEFERRED = 200  # directories


class Search:
    """Caches and the like get a walk of their own, so that a large one delays nothing else.

    Attributes:
        empty: the other directories in which the last step has found nothing.
    """

    def __init__(self, entries: int, steps: int) -> None:
        """A step reads about so many entries. After so many steps, a walk begins again."""
        self._entries, self._steps, self._step = entries, steps, 0
        self._main, self._aside = Walk(()), Walk(())
        self._deferred: dict[str, None] = {}
        self.empty: list[str] = []

    def restart(self) -> None:
        """Begin again with the next step."""
        self._main, self._aside, self._step = Walk(()), Walk(()), 0
        self._deferred = {}

    def advance(
        self, tops: Iterable[str], admits: Callable[[str], bool], defers: Callable[[str], bool]
    ) -> Iterator[Entry]:
        """Yield the files of one step."""

        def is_next(folder: str) -> bool:
            is_deferred = (is_admitted := admits(folder)) and defers(folder)
            if is_deferred and len(self._deferred) < _DEFERRED:
                self._deferred[folder] = None
            return is_admitted and not is_deferred

        if self._step >= self._steps:
            self.restart()
        self._step += 1
        if self._main.is_finished:
            self._main = Walk(tops)
        yield from self._main.advance(self._entries, is_next)
        self.empty = self._main.empty
        if self._aside.is_finished:
            self._aside = Walk(self._deferred)
        yield from self._aside.advance(self._entries // 4, admits)
