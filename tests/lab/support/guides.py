"""Extracts the commands from the guides in docs/."""

import re

from muster_lab.client import CHECKOUT


def page(name: str) -> str:
    return (CHECKOUT / "docs" / f"{name}.md").read_text(encoding="utf-8")


def blocks(name: str, language: str) -> list[str]:
    return fenced(page(name), language)


def fenced(text: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)


def commands(block: str) -> list[str]:
    """Split a block into commands; a block with control flow or a function is one command."""
    if re.search(r"^(if|for|while|\w+\(\)) ?", block, re.MULTILINE):
        return [block]
    lines = block.replace("\\\n", " ").splitlines()
    bare = (re.sub(r"(^|\s{2,})#.*$", "", line).strip() for line in lines)
    return [line for line in bare if line]


def read_section(name: str, heading: str) -> str:
    """Return the text between a heading and the next one."""
    [text] = re.findall(rf"(?ms)^##+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", page(name))
    return text


def read_recipe(name: str, heading: str) -> list[str]:
    """Return a section's commands in order. In prose, those with `sudo` or `aws` count.

    Unpack the result when the test's module loads: an added step then fails CI's collection.
    """
    pattern = r"(?s)```sh\n(.*?)```|`((?:sudo|aws) [^`]+)`"
    found = re.findall(pattern, read_section(name, heading))
    return [each for block, span in found for each in commands(block or " ".join(span.split()))]


def fill(command: str, **values: str) -> str:
    """Replace placeholders, which are written NODE, NODE... or $NODE."""
    pattern = rf"\$?\b({'|'.join(values)})\b(\.\.\.)?"
    return re.sub(pattern, lambda found: values[found[1]], command) if values else command
