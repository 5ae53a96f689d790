"""docs/reference/messages.md: every message of musterd and muster-helper, by code, with its fix."""

import importlib
import pkgutil
from itertools import groupby

from muster_common import messages
from muster_common.messages.message import Message


def catalogue() -> dict[str, Message]:
    """Load every module of the catalogue; return the message's name in the source -> message.

    Raises:
        ValueError: two messages have the same name.
    """
    found: dict[str, Message] = {}
    for module in pkgutil.walk_packages(messages.__path__, f"{messages.__name__}."):
        for name, value in vars(importlib.import_module(module.name)).items():
            if isinstance(value, Message) and found.setdefault(name, value) is not value:
                raise ValueError(f"two messages are called {name}")
    return found


def entries() -> str:
    """Return the generated part of the page."""
    known = sorted(catalogue().values(), key=lambda message: message.code)
    parts: list[str] = []
    for subject, group in groupby(known, key=_subject):
        parts += [f"## {subject}\n", *map(_entry, group)]
    return "\n".join(parts)


def _subject(message: Message) -> str:
    """Return the beginning of a code, under which the page lists it."""
    return "user-data" if message.code.startswith("user-data-") else message.code.partition("-")[0]


def _entry(message: Message) -> str:
    lines = [f"### {message.code}\n\n**{message.severity}:** {plain(message.what)}"]
    lines += [f"- why: {plain(message.why)}"] if message.why else []
    lines += [f"- fix: {plain(message.fix)}"] if message.fix else []
    return "\n".join(lines) + "\n"


def plain(text: str) -> str:
    """Undouble the braces of a message's text, and escape Markdown outside code spans."""
    parts = text.replace("{{", "{").replace("}}", "}").split("`")
    parts[::2] = [part.replace("*", r"\*").replace("<", r"\<") for part in parts[::2]]
    return "`".join(parts)
