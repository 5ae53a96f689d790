"""Both layouts of the TOML writer."""

import tomllib

from muster_common.text import toml_writer

TABLES = {
    "cluster": {"name": "web", "a b": "\x7f\u200b", "_": True},
    "resource": [{"id": "db", "options": {"port": 5432}, "meta": {}}],
}


def test_compact_layout_has_the_bytes_that_released_nodes_compare():
    assert toml_writer.format_compact(TABLES) == (
        'resource = [{id = "db", options = {port = 5432}, meta = {}}]\n'
        '[cluster]\nname = "web"\n"a b" = "\\u007f\u200b"\n_ = true\n'
    )


def test_idiomatic_layout_reads_back_and_has_only_printable_characters():
    lines = toml_writer.format_lines(TABLES)
    assert tomllib.loads("\n".join(lines)) == TABLES
    assert all(line.isprintable() for line in lines)
