"""contributing/adr: each decision has a unique number, in its file name and in its title."""

from pathlib import Path

DECISIONS = sorted((Path(__file__).resolve().parents[2] / "contributing/adr").glob("[0-9]*.md"))


def test_no_two_decisions_have_one_number() -> None:
    numbers = [int(page.name[:4]) for page in DECISIONS]
    assert numbers == sorted(set(numbers))


def test_the_title_has_the_number_of_the_file() -> None:
    for page in DECISIONS:
        assert page.read_text(encoding="utf-8").startswith(f"# {int(page.name[:4])}. ")
