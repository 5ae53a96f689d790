"""Parses user data with cloud-init; runs on the system's Python with cloud-init's libraries.

usage: cloud_init_reader.py LIBRARIES SCRATCH

Standard input is a JSON list. Each item is user data in base64, or a list of [text, type] from
which `cloud-init devel make-mime` builds an archive. The output is also a list: the user data in
base64, and the top-level `muster` key of the cloud-config that cloud-init merged from it.
"""

import base64
import json
import logging
import sys
from io import StringIO
from pathlib import Path
from typing import Any


def consume(user_data: bytes, scratch: Path) -> tuple[Any, dict[str, Any]]:
    """Run cloud-init's first stage under `scratch`; return its state and the merged config."""
    from cloudinit import stages, util
    from cloudinit.sources.DataSourceNone import DataSourceNone

    paths = {"cloud_dir": str(scratch / "lib"), "run_dir": str(scratch / "run")}
    settings = {"system": {"distro": "debian"}, "paths": paths}
    init = stages.Init([])
    init._extract_cfg = lambda part: dict(settings.get(part, {}))
    init._initialize_filesystem()
    init.datasource = init.paths.datasource = DataSourceNone({}, init.distro, init.paths)
    init.datasource.metadata = {"launch-index": 0}  # EC2's, of the first instance of a launch
    # Since 23.3 the EC2 data source decodes a second layer of base64.
    init.datasource.userdata_raw = getattr(util, "maybe_b64decode", _unwrapped)(user_data)
    init.instancify()
    facts = Path(init.paths.get_runpath("instance_data_sensitive"))
    facts.write_text(json.dumps({"v1": {"region": "eu-west-1"}}), encoding="utf-8")
    try:
        init._consume_userdata()
    except Exception:  # noqa: BLE001 - whatever it is, it ends cloud-init's own boot
        return init, {}
    merged = Path(init.paths.get_ipath("cloud_config")).read_text(encoding="utf-8")
    return init, util.load_yaml(merged) or {}


def _unwrapped(data: bytes) -> bytes:
    try:
        return base64.b64decode(data, validate=True)
    except ValueError:
        return data


def _archive(parts: list[list[str]]) -> bytes:
    from cloudinit.cmd.devel.make_mime import create_mime_message

    files = [(StringIO(text), f"part-{index}", kind) for index, (text, kind) in enumerate(parts)]
    return str(create_mime_message(files)[0]).encode()


def main() -> None:
    """Print the result for each item of user data."""
    libraries, scratch = sys.argv[1:]
    sys.path.insert(0, libraries)
    logging.disable()
    answers = []
    for number, given in enumerate(json.load(sys.stdin)):
        content = _archive(given) if isinstance(given, list) else base64.b64decode(given)
        found = consume(content, Path(scratch, str(number)))[1].get("muster")
        answers.append([base64.b64encode(content).decode(), found])
    json.dump(answers, sys.stdout, default=str)  # a tag makes bytes


if __name__ == "__main__":
    main()
