"""A recipe that changes data or membership is run from its page by a test, or says that it is not.

A recipe is a section with such a command in a shell block or in numbered steps.
"""

import re
from pathlib import Path

import pytest

from guides import blocks, commands, fill, read_recipe, read_section
from muster_pages import stubs

ROOT = Path(__file__).parents[2]
DISCLAIMER = "No test runs"
CHANGES = re.compile(
    r"muster (data (restore|undo)|restore|leave|join|adopt|image roll)(?! --check| --dry-run)"
    r"|accept-data-loss|stonith confirm|quorum unblock|cluster (node remove|destroy)"
    r"|terminate-instance|start-instance-refresh|start-restore-job|delete-(volume|file-system) -"
    r"|tofu .*(destroy|-replace)|mkfs|(cp|mv|rm) .*/var/lib/muster-data"
)
# A page, or one of its sections -> the test that takes its blocks without naming a heading.
RUN_BY = {
    "tutorial.md": "lab/deployment/test_upgrade_disk.py",
    "backups.md: EFS": "terraform/test_kept_data.py",
    "postgresql.md: Restore to a point in time": "terraform/test_first_database.py",
    "recovery.md: Form the cluster again": "lab/operations/test_recovery.py",
    "reference/deleted-data.md": "terraform/test_recoverable_data.py",
}
AS_IN_TUTORIAL = "backups.md: A shared disk"
READ = {
    f"{page}.md: {heading}"
    for file in ROOT.glob("tests/**/test_*.py")
    if file != Path(__file__)
    for page, heading in re.findall(
        r'read_(?:recipe|section)\(\s*"(.+?)",\s*"(.+?)"', file.read_text(encoding="utf-8")
    )
}


def find_recipes(text):
    """Yield the heading and the text of each section that is a recipe."""
    text = re.sub(r"(?s)```.*?```", lambda block: block[0].replace("\n#", "\n #"), text)
    for section in re.split(r"(?m)^#+ ", text):
        steps = re.findall(r"(?m)(?s:```sh\n.*?```)|^\$ .*|^\d+\. .*(?:\n +.*)*", section)
        if CHANGES.search("\n".join(steps)):
            yield section.partition("\n")[0], " ".join(section.split())


RECIPES = {
    f"{page.relative_to(ROOT / 'docs')}: {heading}": text
    for page in sorted(ROOT.glob("docs/**/*.md"))
    for heading, text in find_recipes(stubs.read(page))
}


def test_every_recipe_is_run_or_says_that_it_is_not():
    run = READ | RUN_BY.keys()
    unlisted = [name for name in RECIPES if not {name, name.partition(":")[0]} & run]
    assert [name for name in unlisted if DISCLAIMER not in RECIPES[name]] == [AS_IN_TUTORIAL]


@pytest.mark.parametrize("name", sorted(READ))
def test_section_that_a_test_reads_exists(name):
    assert read_section(*name.split(".md: "))


def test_commands_come_from_blocks_and_prose_in_order():
    recipe = read_recipe("recovery", "When EC2 cannot stop a node")
    assert [fill(each, INSTANCE="i-1", NODE="a") for each in recipe] == [
        "aws ec2 stop-instances --force --instance-ids i-1",
        "sudo pcs stonith confirm a",
        "aws ec2 start-instances --instance-ids i-1",
    ]


def test_at_most_five_recipes_are_not_run():
    pages = (stubs.read(page) for page in ROOT.glob("docs/**/*.md"))
    assert sum(" ".join(text.split()).count(DISCLAIMER) for text in pages) <= 5


def test_restore_of_a_shared_disk_has_the_tutorials_commands():
    tutorial = {command for block in blocks("tutorial", "sh") for command in commands(block)}
    [block] = [each for each in blocks("backups", "sh") if "muster data undo" in each]
    assert set(commands(block)) <= tutorial


@pytest.mark.parametrize("name", RUN_BY)
def test_listed_recipe_exists_and_its_test_reads_the_page(name):
    assert any(recipe.startswith(name) for recipe in RECIPES)
    page = name.partition(".md")[0]
    source = (ROOT / "tests" / RUN_BY[name]).read_text(encoding="utf-8")
    assert f'"docs/{page}.md"' in source or f'blocks("{page}"' in source


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("```sh\n# first\nmuster data undo\n```", 1),
        ("1. Run\n   `sudo muster leave NODE`.", 1),
        ("```sh\nsudo muster leave --check NODE\n```", 0),
        ("`muster leave` needs quorum.", 0),
    ],
)
def test_recipes_are_recognized(text, count):
    assert [heading for heading, _ in find_recipes(f"## Task\n\n{text}\n")] == ["Task"] * count
