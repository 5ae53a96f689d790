"""Runs the data agent once for each line of input.

A line is JSON: the action, the agent's options, and the node's folder. That folder has the agents'
state, and its parent has the CIB, as a file. Only Pacemaker's tools and the unmount helper's
registration are replaced. The reply has the exit status and the message code.
"""

import io
import json
import os
import signal
import sys
from contextlib import redirect_stderr
from pathlib import Path
from subprocess import CompletedProcess
from xml.etree.ElementTree import fromstring, tostring

from muster_agent import ocf
from muster_agent.data import __main__ as agent
from muster_common import data_directories, process

_run = process.run


def run(words, **options):
    program, file = Path(words[0]).name, Path(ocf.STATE).with_name("cib.xml")
    if program in {"cp", "sync"}:
        return _run(words, **options)
    if program == "cibadmin" and "--modify" in words:
        cib, new = fromstring(file.read_text()), fromstring(words[-1])
        section = cib.find("configuration/crm_config")
        new[:] = {pair.get("id"): pair for each in (*section, new) for pair in each}.values()
        section[:] = [new]
        file.write_bytes(tostring(cib))
    return CompletedProcess(words, 0, file.read_text() if "--query" in words else "", "")


def perform(action, options, node):
    ocf.STATE, sys.argv = node, ["data", action]
    os.environ["OCF_RESOURCE_INSTANCE"] = options["users"] + "-copy"
    os.environ.update({f"OCF_RESKEY_{name}": value for name, value in options.items()})
    with redirect_stderr(io.StringIO()) as errors:
        status = agent.main()
    signal.alarm(0)
    return status, errors.getvalue().strip().rpartition("\n")[2].partition(":")[0]


if __name__ == "__main__":
    process.run, data_directories._SYSTEM = run, ()  # the tests' directories are below /tmp
    for line in sys.stdin:
        print(json.dumps(perform(*json.loads(line))), flush=True)
