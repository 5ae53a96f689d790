"""With the real parsers, each user data example yields the spec that its comment describes."""

import tomllib
from email import message_from_bytes
from pathlib import Path
from typing import Any

import pytest
import yaml  # type: ignore[import-untyped]  # it ships no types

from muster.cli import main as cli
from muster.commands import join
from muster.spec.spec_file import from_options
from muster_common.join_spec import format_file
from muster_common.text import toml_writer
from muster_spec.spec.loader import Settings, load
from muster_spec.spec.schema import Tags
from muster_user_data import mapping

EXAMPLES = Path(__file__).parents[2] / "packaging" / "cloud-init"


def example(name: str) -> dict[str, Any]:
    words = (EXAMPLES / name).read_text(encoding="utf-8")
    assert words.startswith("#cloud-config\n")
    document = yaml.safe_load(words)
    assert isinstance(document, dict)
    return document


def command(name: str) -> list[str]:
    """Return the one command that an example runs."""
    (words,) = example(name)["runcmd"]
    assert all(isinstance(word, str) for word in words)
    return list(words)


def settings(folder: Path, *, user_data: str = "", spec_file: str = "") -> Settings:
    (folder / "user-data.toml").write_text(user_data, encoding="utf-8")
    (folder / "muster.toml").write_text(spec_file, encoding="utf-8")
    return load(Tags(), folder / "user-data.toml", folder / "muster.toml")


def test_the_mapping_becomes_the_spec(tmp_path: Path) -> None:
    content = (EXAMPLES / "mapping.yaml").read_bytes()
    spec = settings(
        tmp_path, user_data=toml_writer.format_compact(mapping.read(content) or {})
    ).spec
    assert (spec.cluster.name, spec.cluster.size) == ("web", 3)
    assert str(spec.floating_ips[0].elastic_ip) == "203.0.113.10"


def test_the_mapping_in_one_of_several_parts_is_the_same_spec() -> None:
    alone = mapping.read((EXAMPLES / "mapping.yaml").read_bytes())
    assert mapping.read((EXAMPLES / "multipart.txt").read_bytes()) == alone


def test_all_parts_match_their_content_type() -> None:
    message = message_from_bytes((EXAMPLES / "multipart.txt").read_bytes())
    starts = {"text/cloud-config": "#cloud-config\n", "text/x-shellscript": "#!/bin/sh\n"}
    parts = [part for part in message.walk() if not part.is_multipart()]
    assert [part.get_content_type() for part in parts] == [
        "text/cloud-config",
        "text/cloud-config",
        "text/x-shellscript",
    ]
    for part in parts:
        assert str(part.get_payload()).startswith(starts[part.get_content_type()])


def test_the_written_file_is_the_spec_with_the_rights_it_needs(tmp_path: Path) -> None:
    (file,) = example("write-file.yaml")["write_files"]
    assert (file["path"], file["owner"]) == ("/etc/muster/muster.toml", "root:musterd")
    assert file["permissions"] == "0640"
    spec = settings(tmp_path, spec_file=file["content"]).spec
    assert (spec.cluster.name, spec.cluster.size) == ("web", 3)
    assert str(spec.floating_ips[0].private_ip) == "10.0.0.68"


@pytest.mark.parametrize("name", ["write-file.yaml", "join.yaml"])
def test_the_commands_are_ours(name: str) -> None:
    program, verb, *options = command(name)
    assert (program, verb) == ("muster", "join")
    parsed = cli.parser_of(verb, join, 80).parse_args(options)
    assert parsed.wait
    assert parsed.timeout == 900


def test_the_options_become_the_same_spec_as_the_mapping(tmp_path: Path) -> None:
    parsed = cli.parser_of("join", join, 80).parse_args(command("join.yaml")[2:])
    asked = from_options(parsed.cluster, parsed.size, parsed.address, parsed.elastic_ip)
    written = tomllib.loads(format_file(asked))
    found = mapping.read((EXAMPLES / "mapping.yaml").read_bytes())
    mapped = tomllib.loads(toml_writer.format_compact(found or {}))
    assert written["cluster"] == mapped["cluster"]
    assert written["address"][0] | mapped["address"][0] == mapped["address"][0]
    assert settings(tmp_path, spec_file=format_file(asked)).spec.cluster.name == "web"
