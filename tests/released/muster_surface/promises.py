"""What counts as a break of the list in surface.txt.

A line that begins with `required` is no promise: it names an input that may stay mandatory.
"""

REQUIRED = "required "


def select_promises(lines):
    """Return the lines that must stay true."""
    return {line for line in lines if not line.startswith(REQUIRED)}


def find_breaks(released, current):
    """Return what is gone or changed, and what a caller of a released interface must now add."""
    breaks = [f"gone or changed: {line}" for line in sorted(select_promises(released) - current)]
    for line in sorted(current - released):
        owner = line.removeprefix(REQUIRED).partition(":")[0]
        if line.startswith(REQUIRED) and released & {owner, f"verb {owner}"}:
            breaks.append(f"newly {line}")
    return breaks
