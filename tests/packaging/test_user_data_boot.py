"""`muster check` against real boots of generated user data, with Debian's cloud-init and shells."""

from collections import Counter

import pytest

import by_commit
from generated_user_data import generated
from muster_check import checker
from muster_spec.spec.loader import public
from throwaway_root import boot

pytestmark = [
    pytest.mark.lab,
    pytest.mark.no_nodes,
    pytest.mark.long,
    pytest.mark.timeout(1800),
]

FIRST = by_commit.first_seed()
SEEDS = range(FIRST, FIRST + 600)


def test_check_predicts_the_spec_that_a_node_gets(tmp_path):
    user_data = [generated(seed) for seed in SEEDS]
    verdicts, wrong = Counter(), []
    for seed, content, node in zip(SEEDS, user_data, boot(user_data, tmp_path), strict=True):
        report = checker.check(content, "user-data", checker.Given("shop"), build=False)
        if not report.valid:
            verdict, agrees = "invalid", "code" in node
        elif report.spec is None or any("write_files" in each for each in report.unchecked):
            verdict, agrees = "unchecked", True
        else:
            verdict, agrees = "checked", node.get("spec") == public(report.spec)
        verdicts[verdict] += 1
        wrong += [] if agrees and not node["is_early"] else [(seed, verdict, node.get("code"))]
    print(verdicts, wrong)
    assert wrong == []
    assert min(verdicts["invalid"], verdicts["checked"]) > len(SEEDS) / 5
