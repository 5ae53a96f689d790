"""contributing/adr: each decision has a unique number, in its file name and in its title."""

from pathlib import Path

DECISIONS = sorted((Path(__file__).resolve().parents[2] / "contributing/adr").glob("[0-9]*.md"))


def test_decisions_are_numbered_one_by_one() -> None:
    assert [int(page.name[:4]) for page in DECISIONS] == list(range(1, len(DECISIONS) + 1))


def test_the_title_has_the_number_of_the_file() -> None:
    for page in DECISIONS:
        assert page.read_text(encoding="utf-8").startswith(f"# {int(page.name[:4])}. ")
