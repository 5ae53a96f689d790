"""Writes the generated files that are committed; tests verify that they are up to date."""

import sys

from muster_pages.catalogue import PAGES, ROOT


def main() -> int:
    """Write the pages that changed, and report them."""
    for name, page in PAGES.items():
        path, text = ROOT / name, page()
        if not path.exists() or path.read_text(encoding="utf-8") != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
            print(f"wrote {name}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
