"""The command line as read from its parsers: the single source of help, manual and completions."""

import argparse
from collections.abc import Iterator
from importlib import import_module

import shtab

from muster.cli import main as cli

FILES = {"FILE", "DIR"}  # values that the shell completes itself


def verbs() -> dict[str, argparse.ArgumentParser]:
    """Return the parser of every verb, in the order of `muster --help`."""
    return {
        name: cli.parser_of(name, import_module(module), cli.HELP_WIDTH)
        for name, (module, _) in cli.VERBS.items()
    }


def groups() -> dict[str, list[argparse.ArgumentParser]]:
    """Return the parsers under the headings of `muster --help`."""
    parsers = verbs()
    return {task: [parsers[name] for name in names] for task, names in cli.GROUPS.items()}


def actions(parser: argparse.ArgumentParser) -> Iterator[argparse.Action]:
    """Yield the options and arguments of a parser and of its subcommands."""
    for action in parser._actions:  # argparse has no other list of them
        if isinstance(action, argparse._SubParsersAction):
            for step in action.choices.values():
                yield from actions(step)
        else:
            yield action


def completion(shell: str) -> str:
    """Return the completion for a shell, `bash` or `zsh`."""
    muster = argparse.ArgumentParser("muster")
    muster.add_argument("-V", "--version", action="store_true", help="the version")
    named = muster.add_subparsers()
    for name, parser in verbs().items():
        for action in actions(parser):
            if action.metavar in FILES:
                setattr(action, "complete", shtab.FILE)  # noqa: B010 (argparse declares no such)
        named.add_parser(name, parents=[parser], add_help=False, help=cli.VERBS[name][1])
    return shtab.complete(muster, shell)
