"""contributing/architecture.md names functions and files that exist."""

import ast
import re
from pathlib import Path

import pytest

import source_tree

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "contributing/architecture.md").read_text(encoding="utf-8")
NAMED = sorted(set(re.findall(r"`([\w/]+\.py):([\w.]+)`", PAGE)))


def defined(body: list[ast.stmt], prefix: str = "") -> set[str]:
    """Return the functions and classes of a module, methods as `Class.method`."""
    names = set()
    for each in body:
        if isinstance(each, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names.add(prefix + each.name)
        if isinstance(each, ast.ClassDef):
            names |= defined(each.body, f"{prefix}{each.name}.")
    return names


@pytest.mark.parametrize(("path", "function"), NAMED)
def test_every_function_on_the_page_exists(path: str, function: str) -> None:
    [file] = [top / path for top in map(Path, source_tree.SYS_PATH) if (top / path).is_file()]
    assert function in defined(ast.parse(file.read_text(encoding="utf-8")).body)
