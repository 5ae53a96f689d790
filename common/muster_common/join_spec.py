"""The muster.toml that `muster join` writes from its options, and that `muster check` predicts."""

from muster_common.text import toml_writer

HEADER = "# Written by `muster join`; see docs/configuration.md for every key."

Table = dict[str, object]


def from_options(
    cluster: str | None, size: int | None, address: str | None, elastic_ip: str | None
) -> Table:
    """Return the options as tables of the spec; empty if there are none."""
    tables: Table = {}
    if cluster is not None or size is not None:
        tables["cluster"] = _without_none(name=cluster, size=size)
    if address is not None:
        tables["address"] = [_without_none(private_ip=address, elastic_ip=elastic_ip)]
    return tables


def format_file(tables: Table) -> str:
    """Return the file's text."""
    return "\n".join([HEADER, "", *toml_writer.format_lines(tables), ""])


def _without_none(**values: object) -> Table:
    return {key: value for key, value in values.items() if value is not None}
