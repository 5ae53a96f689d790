"""Runs pcs commands on a file, with the pcs that this Python imports; used by `record.py`.

It needs Pacemaker's tools and the resource agents, but no running cluster. Reads a JSON object from
standard input, and writes each command's output and the resulting CIB.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from pcs import app, settings  # type: ignore[import-not-found]


def pcs(argv: list[str]) -> tuple[int, str]:
    """Run one command in a fork, a token as its input; return its exit status and its words."""
    with tempfile.TemporaryFile("w+") as said, tempfile.TemporaryFile("w+") as token:
        token.write("0123456789abcdef" * 2)
        token.seek(0)
        child = os.fork()
        if child == 0:
            status = 1
            try:
                os.dup2(token.fileno(), 0)
                os.dup2(said.fileno(), 1)
                os.dup2(said.fileno(), 2)
                sys.argv = ["pcs", *argv]
                app.main()
                status = 0
            except SystemExit as end:
                status = int(end.code or 0)
            finally:
                sys.stdout.flush()
                sys.stderr.flush()
                os._exit(status)
        _, ended = os.waitpid(child, 0)
        said.seek(0)
        return os.waitstatus_to_exitcode(ended), said.read().strip()


def parameters(path: str) -> list[str]:
    """Return the parameters that an agent's metadata lists."""
    ocf = {**os.environ, "OCF_ROOT": "/usr/lib/ocf"}
    words = [path, "meta-data"] if "/ocf/" in path else [path, "-o", "metadata"]
    printed = subprocess.run(words, env=ocf, capture_output=True, text=True, check=True).stdout
    listed = ElementTree.fromstring(printed).iter("parameter")
    return sorted(each.get("name", "") for each in listed)


def main() -> None:
    asked = json.load(sys.stdin)
    empty = subprocess.run(["cibadmin", "--empty"], capture_output=True, text=True, check=True)
    answer = {
        "version": settings.pcs_version,
        "parameters": {path: parameters(path) for path in asked.get("agents", ())},
        "empty": empty.stdout,
        "said": [],
    }
    with tempfile.TemporaryDirectory() as folder:
        cib = Path(folder, "cib.xml")
        cib.write_text(asked.get("cib", ""), encoding="utf-8")
        for argv in asked.get("on_file", ()):
            answer["said"].append([argv, *pcs(["-f", str(cib), *argv])])
        for argv in asked.get("on_node", ()):
            words = [word.replace("FOLDER", folder) for word in argv]
            status, said = pcs(words)
            answer["said"].append([argv, status, said.replace(folder, "FOLDER")])
        answer["cib"] = cib.read_text(encoding="utf-8")
        conf = Path(folder, "corosync.conf")
        answer["corosync.conf"] = conf.read_text(encoding="utf-8") if conf.exists() else ""
        verify = ["crm_verify", "--xml-file", str(cib)]
        verified = subprocess.run(verify, capture_output=True, text=True, check=False)
        answer["verified"] = [verified.returncode, (verified.stdout + verified.stderr).strip()]
    json.dump(answer, sys.stdout)


main()
