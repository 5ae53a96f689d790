"""Which lines belong in surface.txt, and what counts as a break of them.

A digest must always stay true. A message code may go with its condition, and any other name only
if the changelog quotes it. A line that begins with `required` is no promise: it names an input
that may stay mandatory.
"""

import re

RELEASE, REQUIRED, CODE, STORED = "release ", "required ", "code ", "digest "
# The manual describes these without their names.
_UNNAMED = re.compile(r"digest |required |exit |terraform module|.*: #\d")


def name_of(line):
    """Return the name that a line is about: its innermost key, flag or value."""
    kind, *words = line.split()
    if kind in {"flag", "required"}:
        subject = line.rpartition(": ")[2].split()[0]
    elif kind in {"verb", "choice", "query", "spec-value", "agent-action"}:
        return words[-1]
    elif kind in {"route", "answer", "agent-parameter", "agent-default"}:
        subject = words[1]
    else:
        subject = words[0]
    return re.findall(r"[\w/{}#-]+", subject)[-1]


def is_named(line, text):
    """Return True if the text has the line's name as a whole word."""
    name = name_of(line)
    return name in text and bool(re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", text))


def select_documented(lines, manual):
    """Return the lines that a release with this manual promises."""
    words = set(re.findall(r"[\w-]+", manual))  # a search for each line would take seconds
    return {
        line
        for line in lines
        if _UNNAMED.match(line) or name_of(line) in words or is_named(line, manual)
    }


def read_announced(released, changelog):
    """Return what the changelog quotes above the release that the list is from."""
    versions = [line.removeprefix(RELEASE) for line in released if line.startswith(RELEASE)]
    newer = changelog.partition(f"\n## {versions[0]}")[0] if versions else ""
    return " ".join(re.findall(r"`([^`]+)`", newer))


def select_promises(lines):
    """Return the lines that must stay true, unless their change is announced."""
    return {line for line in lines if not line.startswith((RELEASE, REQUIRED, CODE))}


def find_breaks(released, current, announced=""):
    """Return what is gone or changed, and what a caller of a released interface must now add."""
    changes = [("gone or changed:", line) for line in sorted(select_promises(released) - current)]
    for line in sorted(current - released):
        owner = line.removeprefix(REQUIRED).partition(":")[0]
        if line.startswith(REQUIRED) and released & {owner, f"verb {owner}"}:
            changes.append(("newly", line))
    return [
        f"{change} {line}"
        for change, line in changes
        if line.startswith(STORED) or not is_named(line, announced)
    ]
