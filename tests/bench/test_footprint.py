"""All of a member's muster processes together stay within one budget."""

import footprint
from muster_bench import side_by_side
from muster_bench.rest import HELPERS, SERVICES, Usage


def member(rss, cpu):
    return dict.fromkeys((*SERVICES, HELPERS), Usage(rss, rss / 2, rss / 4, cpu))


def test_memory_and_cpu_time_are_judged_by_their_ratios_to_the_older_package():
    older = [member(200.0, 8.0)]
    assert footprint.exceeded_limits([member(210.0, 4.0)], [1.0], older) == {}
    exceeded = footprint.exceeded_limits([member(300.0, 10.0)], [1.0, 2.0], older)
    assert [value for value, _ in exceeded.values()] == [1.5, 1.25, 2.0]


def test_table_has_a_total():
    text = footprint.table([member(20.0, 0.1)], [], 60)
    assert text.splitlines()[-1] == "| **total** | 100.0 | 50.0 | 25.0 | 0.50 |"


def test_comparison_divides_the_current_figure_by_the_older():
    figures = {side_by_side.CURRENT: {"ms": 45.0}, side_by_side.OLDER: {"ms": 50.0}}
    assert side_by_side.comparison(figures).splitlines()[-1] == "| ms | 45.00 | 50.00 | 0.90 |"
