"""The benchmark of `muster apply` reads its times from the command's lines."""

import apply
from muster_bench.side_by_side import CURRENT, OLDER


def test_each_figure_is_compared_with_the_older_packages():
    current = apply.Run([(1.0, "muster: checking"), (4.0, "applied plan a"), (6.0, "healthy")], 9.0)
    older = apply.Run([(16.0, "applied plan a"), (20.0, "healthy")], 18.0)
    rows = apply.table({CURRENT: [current], OLDER: [older]}, 1.0).splitlines()[-4:]
    assert [row.split(" | ")[1:] for row in rows] == [
        ["4.0", "16.0", "**0.25** |"],
        ["6.0", "20.0", "**0.30** |"],
        ["9.0", "18.0", "**0.50** |"],
        ["3.0", "16.0", "**0.19** |"],
    ]
