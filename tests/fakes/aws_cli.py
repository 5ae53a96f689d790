"""The real AWS CLI, for recipes that a test types on the host."""

import os

from source_tree import ROOT

FOLDER = ROOT / "build/aws/command"


def search_path():
    """Return a PATH that begins with the tests' own CLI. The host's might call the real AWS."""
    assert (FOLDER / "aws").exists(), "the AWS CLI is missing; run `make long-deps`"
    return f"{FOLDER}:{os.environ['PATH']}"
