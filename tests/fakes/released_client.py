"""Runs many commands of one release's `muster` in one process, which this file also implements."""

import argparse
import io
import json
import subprocess
import sys
import tempfile
from contextlib import chdir, contextmanager, redirect_stderr, redirect_stdout
from functools import cache
from importlib import import_module
from pathlib import Path

from muster.cli import main as cli
from muster.cli.context import Context

# Each option takes some of these.
VALUES = (
    *("0", "3", "1.5", "70000", "90s", "2h", "web", "a,b", "move,kill", "none", "-", "/srv/a"),
    *("10.0.0.1", "10.0.0.0/24", "1.0.0", "rhel-9.4", "eu-west-1", "111111111111", "tcp://a:1"),
    *("ami-1", "vpc-1", "subnet-1", "rtb-1", "2026-03-01", "2026-03-01 14:05"),
)


@contextmanager
def started(source, environment):
    """Yield a function that calls one of the functions below, with muster from that source."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    command = (sys.executable, "-P", __file__)
    with subprocess.Popen(command, env=environment, text=True, **pipes) as process:

        def call(function, *arguments):
            print(json.dumps([function.__name__, arguments]), file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        yield call
        # The virtualenv would supply any module that the source lacks.
        assert set(call(list_sources)) == {str(source)}


def list_sources():
    packages = (each for name, each in sys.modules.items() if name.startswith("muster"))
    return [str(Path(x.__file__).parents[2]) for x in packages if "." not in x.__name__]


def run(words, files):
    """Return the exit code and the output of a command, in a new folder with these files.

    A file is its text, or its beginning and its size.
    """
    output = io.StringIO()
    with tempfile.TemporaryDirectory() as folder, chdir(folder), redirect_stderr(output):
        for name, content in files.items():
            text, size = (content, None) if isinstance(content, str) else content
            with open(name, "w") as file:
                file.write(text)
                file.truncate(size)
        try:
            code = cli.main(words, Context(out=output, err=output))
        except SystemExit as stop:
            code = stop.code
        written = [each.read_text() for each in Path().glob("*/muster.toml")]
    return {"code": code, "output": output.getvalue(), "specs": written}


def select_parsed(lines):
    """Return the command lines that the parser accepts. None is run."""
    return list(filter(_parses, lines))


def list_command_lines():
    """Return accepted command lines with each option: with values, repeated and abbreviated."""
    return select_parsed(x for verb in cli.VERBS for x in _spell_options(_parser(verb), [verb]))


@cache
def _parser(verb):
    return cli.parser_of(verb, import_module(cli.VERBS[verb][0]), 80)


def _parses(line):
    with redirect_stderr(io.StringIO()), redirect_stdout(io.StringIO()):
        try:
            cli.parse(_parser(line[0]), line[1:])
        except SystemExit:
            return False
    return True


def _values(parser, action):
    if action.nargs == 0:
        yield []
        return
    for value in map(str, action.choices or (VALUES if action.type else ("web", "a,b"))):
        try:
            parser._get_value(action, value)
        except argparse.ArgumentError:
            continue
        yield [value]


def _spell_options(parser, line):
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, below in action.choices.items():
                yield from _spell_options(below, [*line, name])
        elif action.required:
            line = [*line, *action.option_strings[:1], *next(_values(parser, action))]
    yield line
    for action in (each for each in parser._actions if each.dest != "help"):
        values = list(_values(parser, action))
        for flag in action.option_strings if values else ():
            yield from ([*line, flag, *value] for value in values)
            yield [*line, flag, *values[0], flag, *values[-1]]
            yield from ([*line, flag[:end], *values[0]] for end in range(3, len(flag)))


if __name__ == "__main__":
    for request in sys.stdin:
        name, arguments = json.loads(request)
        print(json.dumps(globals()[name](*arguments)), flush=True)
