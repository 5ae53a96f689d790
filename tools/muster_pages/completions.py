"""The completions for bash and zsh."""

import argparse

import shtab

from muster.cli import main as cli
from muster_pages.commands import actions, verbs

FILES = {"FILE", "DIR"}  # values that the shell completes itself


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
    return str(shtab.complete(muster, shell))
