"""The specs and command lines that the last releases accepted are accepted.

MUSTER_COMPARED_SPECS raises the number of seeds. MUSTER_CANDIDATE tests a commit, not this tree.
"""

import json
import os
import re
import shlex
from collections import Counter
from contextlib import ExitStack
from itertools import count

import pytest
from hypothesis import HealthCheck, Phase, given, seed, settings

import generated_services
import generated_specs
import releases
from muster_common.toml_writer import format_value
from muster_pages.messages import catalogue
from muster_spec.spec.loader import tables_of
from released_client import list_command_lines, list_sources, run, select_parsed, started

SEEDS = max(400, int(os.environ.get("MUSTER_COMPARED_SPECS", "0")))
TODAY = "candidate"

pytestmark = pytest.mark.timeout(2 * SEEDS)


def drops_directory(release, words, output):
    """0.4.0 ignored all but the last --data, and left those files behind. Each is validated now."""
    return release == "0.4.0" and words.count("--data") > 1 and "/var " in output


# The wrong results that have been corrected, by command. Each docstring gives the reason.
CORRECTED = {"check": (), "init": (drops_directory,)}


@pytest.fixture(scope="module")
def clients():
    sources = {name: releases.source_of(commit) for name, commit in releases.COMPARED.items()}
    with ExitStack() as stack:
        found = {}
        for name, source in {**sources, TODAY: releases.candidate()}.items():
            found[name] = stack.enter_context(started(source, releases.environment(source)))
            assert set(found[name](list_sources)) == {str(source)}
        yield found


class Comparison:
    def __init__(self, clients, sample_every=11):
        self._clients = clients
        self._sampled = (number % sample_every == 0 for number in count())
        self.accepted, self.corrected, self._refusals = Counter(), set(), {}

    def add(self, words, files):
        """Run a command; return the specs that the releases have written.

        Only a refusal can be a regression, so they run just a sample of the accepted commands.
        """
        today = self._clients[TODAY](run, words, files)
        names = releases.COMPARED if today["code"] != 0 or next(self._sampled) else ()
        results = {name: self._clients[name](run, words, files) for name in names}
        for release in (name for name, each in results.items() if each["code"] == 0):
            self.accepted[release, "--strict" in words] += 1
            if today["code"] != 0:
                self._note_refusal(release, words, files, today["output"])
        return {text for each in results.values() for text in each["specs"]}

    def add_spec(self, text):
        words = ["check", "--no-build", "--json", "--zones=a,b,c", "muster.toml"]
        for options in ([], ["--strict"]):
            self.add([*words, *options], {"muster.toml": text})

    def assert_nothing_refused(self):
        reports = [
            f"{cause} ({len(examples)} times), such as:\n{min(examples, key=len)[:1000]}"
            for cause, examples in sorted(self._refusals.items())
        ]
        if reports:
            pytest.fail("\n\n".join(reports), pytrace=False)

    def count_accepted(self, *, strict):
        return min(self.accepted[release, strict] for release in releases.COMPARED)

    def _note_refusal(self, release, words, files, output):
        if reasons := {each for each in CORRECTED[words[0]] if each(release, words, output)}:
            self.corrected |= reasons
            return
        causes = {output.partition("\n")[0]}
        if "--json" in words:
            [report] = json.loads(output)["files"]
            causes = {each["code"] for each in report["problems"] if each["severity"] == "error"}
        example = "\n".join([f"muster {shlex.join(words)}", *map(str, files.values())])
        for cause in causes:
            self._refusals.setdefault(f"{release} accepted, now {cause}", []).append(example)


def to_text(tables):
    return "".join(f"{key} = {format_value(value)}\n" for key, value in tables.items())


def test_check_accepts_the_services_that_a_release_accepted(clients):
    comparison = Comparison(clients)
    for number in range(SEEDS):
        comparison.add_spec(to_text(generated_services.spec(number)))
    comparison.assert_nothing_refused()
    assert comparison.corrected == set(CORRECTED["check"])
    assert comparison.count_accepted(strict=True) > SEEDS / 100


def test_check_accepts_the_other_tables_that_a_release_accepted(clients):
    comparison = Comparison(clients)

    @seed(0)
    @settings(
        max_examples=SEEDS // 16,
        database=None,
        deadline=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    @given(generated_specs.specs())
    def add(spec):
        comparison.add_spec(to_text(tables_of(spec)))

    add()
    comparison.assert_nothing_refused()
    assert comparison.count_accepted(strict=False) > 0


def test_init_accepts_what_a_release_accepted_and_check_what_it_wrote(clients):
    commands, specs = Comparison(clients, sample_every=3), Comparison(clients, sample_every=3)
    for number in range(SEEDS // 8):
        for text in commands.add(*generated_services.init_command(number)):
            specs.add_spec(text)
    commands.assert_nothing_refused()
    specs.assert_nothing_refused()
    assert commands.corrected == set(CORRECTED["init"])
    assert specs.count_accepted(strict=True) > 0


@pytest.mark.parametrize("release", releases.COMPARED)
def test_options_parse_as_a_release_let_them_be_typed(clients, release):
    lines = clients[release](list_command_lines)
    parsed = clients[TODAY](select_parsed, lines)
    assert set(map(shlex.join, lines)) - set(map(shlex.join, parsed)) == set()
    assert len(lines) > 1000


def read_sources(root, *folders):
    return "".join(file.read_text() for each in folders for file in (root / each).rglob("*.py"))


@pytest.mark.parametrize("commit", releases.COMPARED.values())
def test_new_warning_about_specs_counts_only_in_a_new_edition(commit):
    """This also covers the warnings that no generated spec reaches."""
    old = read_sources(releases.source_of(commit), "common", "daemon/muster_spec/spec")
    [newest] = map(int, re.findall(r"FIRST, NEWEST = 1, (\d+)", old))
    rules = ("client/muster_check", "daemon/muster_spec", "daemon/muster_user_data")
    names = set(re.findall(r"\b[A-Z][A-Z0-9_]+\b", read_sources(releases.ROOT, *rules)))
    warnings = [x for name, x in catalogue().items() if name in names and x.severity == "warning"]
    assert len(warnings) > 30
    early = [x.code for x in warnings if f'"{x.code}"' not in old and x.first_edition <= newest]
    assert not early, f"give these messages first_edition={newest + 1}"
