"""What a repeated option means. Lists add up; otherwise the last value counts, with a warning."""

import argparse
from collections.abc import Iterator

_TYPED = "_typed"  # in the namespace: each destination's options and values, in their order


def _record(options: argparse.Namespace, action: argparse.Action, flag: str | None) -> None:
    if flag is not None:
        typed = vars(options).setdefault(_TYPED, {})
        typed.setdefault(action.dest, []).append((flag, getattr(options, action.dest)))


class _Single(argparse.Action):
    """argparse's `store`, which also records the value."""

    def __call__(
        self,
        _parser: argparse.ArgumentParser,
        options: argparse.Namespace,
        value: object,
        flag: str | None = None,
    ) -> None:
        setattr(options, self.dest, value)
        _record(options, self, flag)


class Switch(argparse.BooleanOptionalAction):
    """A pair of options such as --build and --no-build."""

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        options: argparse.Namespace,
        _value: object,
        flag: str | None = None,
    ) -> None:
        """Set and record the value."""
        super().__call__(parser, options, None, flag)
        _record(options, self, flag)


class Joined(argparse.Action):
    """A list that is kept as text with commas."""

    def __call__(
        self,
        _parser: argparse.ArgumentParser,
        options: argparse.Namespace,
        value: object,
        _flag: str | None = None,
    ) -> None:
        """Append to the list."""
        earlier = getattr(options, self.dest)
        setattr(options, self.dest, f"{earlier},{value}" if earlier else value)


class RecordingParser(argparse.ArgumentParser):
    """A parser whose results `warnings` can read. Its groups and subcommands inherit that."""

    def __init__(self, **settings: object) -> None:
        super().__init__(**settings)  # type: ignore[arg-type]
        for name in (None, "store"):
            self.register("action", name, _Single)


def warnings(options: argparse.Namespace) -> Iterator[str]:
    """Yield a warning for each option that lost a value. It omits them: one may be a password."""
    for typed in getattr(options, _TYPED, {}).values():
        flag, last = typed[-1]
        if any(value != last for _, value in typed):
            yield f"{flag} takes one value; only the last of the {len(typed)} is used"
