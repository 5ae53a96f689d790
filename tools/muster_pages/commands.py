"""The command line as read from its parsers: the single source of help, manual and completions."""

import argparse
from collections.abc import Iterator
from importlib import import_module

from muster.cli import main as cli

# By `nargs`.
_FORMS: dict[int | str | None, str] = {
    None: "{0}",
    argparse.OPTIONAL: "[{0}]",
    argparse.ZERO_OR_MORE: "[{0} ...]",
    argparse.ONE_OR_MORE: "{0} [{0} ...]",
    argparse.PARSER: "{0} ...",
}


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


def steps(parser: argparse.ArgumentParser) -> Iterator[argparse.ArgumentParser]:
    """Yield the parsers of the subcommands."""
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            yield from action.choices.values()


def options(parser: argparse.ArgumentParser) -> Iterator[tuple[str, str]]:
    """Yield how each documented option or argument is typed, and its help."""
    for action in parser._actions:
        is_option = not isinstance(action, argparse._HelpAction | argparse._SubParsersAction)
        if is_option and action.help != argparse.SUPPRESS:
            flags = ", ".join(_flag(action, flag) for flag in action.option_strings)
            yield flags or _value(action), (action.help or "") % vars(action)


def usage(parser: argparse.ArgumentParser) -> str:
    """Return the usage in one line.

    argparse's own differs between Python versions, and one commit must give the same package.
    """
    if parser.usage:
        return parser.usage % {"prog": parser.prog}
    shown = [action for action in parser._actions if action.help != argparse.SUPPRESS]
    alternatives = {
        action: group._group_actions
        for group in parser._mutually_exclusive_groups
        if all(each.option_strings for each in group._group_actions)
        for action in group._group_actions
    }
    words = []
    for action in (each for each in shown if each.option_strings):
        group = [each for each in alternatives.get(action, [action]) if each in shown]
        typed = " | ".join(_flag(each, each.format_usage()) for each in group)
        words.append(typed if action.required else f"[{typed}]")
    arguments = (_values(each) for each in shown if not each.option_strings)
    return " ".join((parser.prog, *dict.fromkeys(words), *arguments))


def _flag(action: argparse.Action, flag: str) -> str:
    return flag if action.nargs == 0 else f"{flag} {_values(action)}"


def _values(action: argparse.Action) -> str:
    return _FORMS[action.nargs].format(_value(action))


def _value(action: argparse.Action) -> str:
    if action.metavar:
        return str(action.metavar)
    if action.choices:
        return f"{{{','.join(map(str, action.choices))}}}"
    return action.dest.upper() if action.option_strings else action.dest
