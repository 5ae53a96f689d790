"""Before pcsd starts, its drop-in sets an incomplete key pair aside, and touches no other."""

import re
import subprocess
from pathlib import Path

import pytest

DROP_IN = Path(__file__).resolve().parents[2] / "units/pcsd.service.d/muster.conf"
KEY = "-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----\n"
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nMIID\n-----END CERTIFICATE-----\n"
INTACT = {"pcsd.key": KEY, "pcsd.crt": CERTIFICATE}


def after_start(folder, files):
    """Write the files, run the drop-in's command on their folder, and return what it holds."""
    for name, text in files.items():
        (folder / name).write_bytes(text.encode())
    unit = DROP_IN.read_text().replace("\\\n", " ")
    [script] = re.findall(r"^ExecStartPre=-/bin/sh -c '(.*)'$", unit, re.MULTILINE)
    script = script.replace("$$", "$").replace("/var/lib/pcsd", str(folder))
    subprocess.run(["sh", "-c", script], check=True, cwd=folder)
    return {path.name: path.read_bytes().decode() for path in folder.iterdir()}


@pytest.mark.parametrize(
    "files",
    [
        {},
        INTACT,
        {"pcsd.key": KEY},
        {"pcsd.key": KEY.strip(), "pcsd.crt": f"subject=node\n{CERTIFICATE * 2}"},
        {name: text.replace("\n", "\r\n") for name, text in INTACT.items()},
    ],
)
def test_complete_files_are_kept(tmp_path, files):
    assert after_start(tmp_path, files) == files


@pytest.mark.parametrize("link", INTACT)
def test_a_pair_with_a_link_is_kept(tmp_path, link):
    (tmp_path / link).symlink_to("own")
    files = dict.fromkeys([*INTACT, "own"], "")
    assert after_start(tmp_path, files) == files


@pytest.mark.parametrize("name", INTACT)
@pytest.mark.parametrize("remains", ["", "\0" * 2048, KEY[:30], KEY[:-4]], ids=len)
def test_an_incomplete_pair_is_set_aside(tmp_path, name, remains):
    files = INTACT | {name: remains}
    kept = {f"{each}.damaged": text for each, text in files.items() if text}
    assert after_start(tmp_path, files) == kept
