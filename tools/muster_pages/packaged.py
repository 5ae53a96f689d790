"""Writes the generated files of a package into a folder. `muster_packages.pages` runs this."""

import sys
from pathlib import Path

from muster_pages import manual, stubs
from muster_pages.completions import completion
from muster_pages.reference import ROOT


def main(folder: Path) -> None:
    """Write the manual pages, the completions and the reference pages."""
    files = {
        "completions/muster.bash": completion("bash"),
        "completions/_muster": completion("zsh"),
        "man/muster.1": manual.muster(),
        "man/musterd.8": manual.musterd(),
        "man/fence_muster.8": manual.fence_muster(),
        "man/fence_muster_watchdog.8": manual.fence_muster_watchdog(),
        "man/muster.toml.5": manual.configuration(),
        **{name: stubs.read(ROOT / name) for name in stubs.PARTS if name.startswith("docs/")},
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
