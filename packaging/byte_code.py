"""Compiles muster's modules for the running Python. The packages run this at installation.

The build host therefore does not need every distribution's Python.

The byte code is not checked against its source (PEP 552, unchecked hash): the tree is owned by root
and changes only as a whole, so nothing is ever stat'ed or rewritten on a node. It omits docstrings
and assertions, and also column positions if Python runs with `-X no_debug_ranges`, which saves an
idle daemon several MiB. The file names have no optimization suffix, so the interpreter needs no
optimization flag, for which the distribution's own modules are not compiled.

`--trust FILE` compiles nothing. It lists the byte code in the format of fapolicyd.trust(5).
"""

import sys
from hashlib import sha256
from importlib.util import cache_from_source
from pathlib import Path
from py_compile import PycInvalidationMode, compile  # noqa: A004 (its name)


def main(folder: Path) -> None:
    """Compile every module under a directory, replacing existing byte code."""
    for source in sorted(folder.rglob("*.py")):
        compile(
            str(source),
            cfile=cache_from_source(str(source), optimization=""),
            doraise=True,
            optimize=2,
            invalidation_mode=PycInvalidationMode.UNCHECKED_HASH,
        )


def trust(folder: Path, file: Path) -> None:
    """Write the path, size and SHA-256 of this interpreter's byte code under a directory."""
    lines = []
    for source in sorted(folder.rglob("*.py")):
        compiled = Path(cache_from_source(str(source), optimization=""))
        content = compiled.read_bytes()
        lines.append(f"{compiled} {len(content)} {sha256(content).hexdigest()}\n")
    file.write_text("".join(lines), encoding="utf-8")
    file.chmod(0o644)  # fapolicyd rereads it after it has dropped root


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--trust", path]:
            trust(Path(__file__).parent, Path(path))
        case _:
            main(Path(__file__).parent)
