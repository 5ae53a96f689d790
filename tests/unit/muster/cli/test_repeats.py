"""No command drops a repeated option silently."""

import argparse
import contextlib
from importlib import import_module

import pytest
from tests.unit.muster.conftest import printed

from muster.cli import main as cli
from muster.cli import repeats

# Each option accepts one of these pairs.
PAIRS = (
    ("3", "5"),
    ("one", "two"),
    ("move", "kill"),
    ("team=a", "stage=b"),
    ("10.0.0.1", "10.0.0.2"),
    ("10.0.0.0/24", "10.0.1.0/24"),
    ("1.0.0", "2.0.0"),
    ("rhel-9.4", "rhel-9.6"),
    ("eu-west-1", "us-east-2"),
    ("111111111111", "222222222222"),
    ("a@example.com", "b@example.com"),
    ("tcp://a:1", "tcp://a:2"),
    *((f"{kind}-1", f"{kind}-2") for kind in ("ami", "vpc", "subnet", "rtb")),
    tuple(f"arn:aws:kms:eu-west-1:111111111111:key/mrk-{digit * 32}" for digit in "12"),
)


def parser_of(verb):
    return cli.parser_of(verb, import_module(cli.VERBS[verb][0]), 80)


def commands(parser):
    yield parser
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for below in action.choices.values():
                yield from commands(below)


def two_values(action):
    if action.choices:
        return [*map(str, action.choices)][:2]
    for pair in PAIRS:
        with contextlib.suppress(argparse.ArgumentTypeError, ValueError):
            first, second = map(action.type or str, pair)
            if first != second:
                return pair
    raise AssertionError(f"add two values of {action.option_strings} to PAIRS")


def required(command, but):
    for action in command._actions:
        if action.required and action is not but:
            yield from (*action.option_strings[:1], two_values(action)[0])


@pytest.mark.parametrize("verb", cli.VERBS)
def test_every_repeated_option_adds_up_or_warns(verb):
    parser = parser_of(verb)
    for command in commands(parser):
        for action in (each for each in command._actions if each.option_strings):
            flag = action.option_strings[-1]
            if action.nargs != 0:
                first, second = ([flag, each] for each in two_values(action))
            elif isinstance(action, argparse.BooleanOptionalAction):
                first, second = ([each] for each in action.option_strings)
            else:
                continue
            start = [*command.prog.split()[2:], *required(command, action)]
            only_first, only_second, both = (
                cli.parse(parser, start + words) for words in (first, second, first + second)
            )
            one, two, result = (vars(each)[action.dest] for each in (only_first, only_second, both))
            warned = [each.split()[0] for each in repeats.warnings(both)]
            if result == two:
                assert warned == [flag], command.prog
            else:
                assert (result, warned) == (
                    one + two if isinstance(one, list) else f"{one},{two}",
                    [],
                )
            assert not list(repeats.warnings(only_first))


@pytest.mark.parametrize("line", ["apply --prune", "check --zones", "init x --data"])
def test_lists_add_up(line):
    verb, *words, flag = line.split()
    options = cli.parse(parser_of(verb), [*words, flag, "a", flag, "b"])
    assert getattr(options, flag[2:]) == ["a", "b"]


def test_same_value_twice_loses_nothing():
    options = cli.parse(parser_of("move"), ["web", "--timeout=60", "node-2", "--time=1m"])
    assert not list(repeats.warnings(options))


def test_warning_changes_neither_the_output_nor_the_exit_code(context):
    words = ["policy", "--cluster=web", "--account=111111111111", "--region=eu-west-1"]
    assert cli.main([*words, "--region=us-east-2"], context) == 0
    assert "us-east-2" in printed(context.out)
    assert "eu-west-1" not in printed(context.out)
    assert "--region" in printed(context.err)
