"""The product's source folders, for tests that scan them or start a Python of their own."""

import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("common", "daemon", "client")
SYS_PATH = [str(ROOT / folder) for folder in FOLDERS]
PYTHONPATH = os.pathsep.join(SYS_PATH)


def sources(*folders):
    """Return the Python files below some folders of the checkout; by default the product's."""
    found = sorted(path for each in folders or FOLDERS for path in (ROOT / each).glob("**/*.py"))
    assert found, folders
    return found


def workstation_python():
    """Return the program of the Python that users install the command with (ADR 96)."""
    return "python" + (ROOT / ".python-version").read_text("ascii").strip()
