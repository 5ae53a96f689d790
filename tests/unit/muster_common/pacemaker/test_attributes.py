"""The list of muster's names in the CIB."""

from muster_common.pacemaker import attributes

NAMES = {name: value for name, value in vars(attributes).items() if name.isupper()}


def test_table_has_a_row_for_each_name():
    rows = {line.split()[0] for line in attributes.__doc__.splitlines() if line}
    assert NAMES.keys() - rows == set()


def test_no_name_is_used_twice_or_begins_with_a_prefix():
    values = list(NAMES.values())
    prefixes = [each for each in values if each.endswith("-")]
    assert len(set(values)) == len(values)
    assert [(p, v) for p in prefixes for v in values if v != p and v.startswith(p)] == [
        (attributes.REPLICATION, attributes.DATA_LEDGER),  # so that 0.4.0 leaves them alone
        (attributes.REPLICATION, attributes.VOLUME_SWITCHES),
        (attributes.REPLICATION, attributes.HELD_SERVICES),
    ]
