"""The comparison of the nodes' logs, on which `make chaos` with the fallback rests."""

from muster_bench.tenures import Tenure, overlaps, parse


def test_a_tenure_ends_with_its_last_complete_line():
    log = "1.0 1.0\n1.0 1.1\n5.0 5.0\n5.0 5.1\n5.0 5"
    assert parse("a", log) == [Tenure(1.0, 1.1, "a"), Tenure(5.0, 5.1, "a")]


def test_consecutive_tenures_do_not_overlap():
    assert overlaps([Tenure(1, 2, "a"), Tenure(3, 4, "b"), Tenure(5, 6, "a")]) == []


def test_an_overlap_is_found_across_another_tenure():
    assert len(overlaps([Tenure(5, 6, "c"), Tenure(1, 9, "a"), Tenure(3, 4, "b")])) == 2


def test_earlier_overlaps_are_left_out():
    assert overlaps([Tenure(1, 9, "a"), Tenure(3, 4, "b")], since=3.5) == []
