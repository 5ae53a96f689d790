"""`muster data` for the servers without nodes.

There is no systemd here, so a mount namespace gets the read-only paths and the binds that the
sandbox asks systemd-run for.
"""

import io
import json
import os
import shlex
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from xml.etree import ElementTree

from muster.cli import main as cli
from muster.cli.context import Context
from muster.data import cancellation, hold, kinds, sites
from muster.data import postgresql as kind
from muster_agent.postgresql import processes, programs
from muster_agent.postgresql.restore import copies, data_steps
from muster_agent.postgresql.restore.sandbox import Sandbox
from muster_agent.postgresql.runtime import Runtime

CIB = """<cib><configuration><resources><clone>
<primitive id="db" class="ocf" provider="muster" type="postgresql"><instance_attributes>
<nvpair name="archive" value="s3://data/db"/></instance_attributes></primitive>
</clone></resources></configuration></cib>"""
_RUN = """if [ "$1" = --wait ]; then shift; exec {0} "$@"; fi
shift; {0} "$@" >/dev/null 2>&1 &"""


def confine(root, command):
    """Return a command that does to the files below `root` what this one of systemd-run would."""
    properties = [word.split("=", 2)[1:] for word in command if word.startswith("--property=")]
    lines = [f"mount -t tmpfs -o mode=1777 tmpfs {root}/tmp"]
    for name, value in properties:
        paths = [shlex.quote(path) for path in shlex.split(value.replace('":"', '" "'))]
        if (name, value) == ("ProtectSystem", "strict"):
            lines.insert(0, f"mount --bind {root} {root}; mount -o remount,bind,ro {root}")
        elif name in {"ReadWritePaths", "BindPaths"}:
            lines.append(f"mount --bind {paths[0]} {paths[-1]}")
            lines.append(f"mount -o remount,bind,rw {paths[-1]}")
    user = f"setpriv --reuid={programs.USER} --regid={programs.USER} --init-groups"
    lines += [f"export PGBACKREST_LOCK_PATH={root}/tmp", _RUN.format(user)]
    return ["unshare", "--mount", "sh", "-ec", "\n".join(lines), "sh"]


class Monitoring(Runtime):
    """While a command waits, Pacemaker monitors the instances and promotes one."""

    def __init__(self, agents):
        self._agents = agents

    def sleep(self, seconds):
        super().sleep(seconds)
        agents = self._agents
        online = [x for x in (agents.a, agents.b, agents.c) if not agents.get(f"offline-{x.node}")]
        statuses = [agents.act(each, "monitor") for each in online]
        assert {*statuses} <= {0, 8}, f"a monitor has failed: {statuses}"
        if 8 not in statuses and (chosen := next(filter(agents.is_candidate, online), None)):
            agents.act(chosen, "promote")


class Operator:
    """Types commands on a workstation. `node` runs the steps that any member can."""

    def __init__(self, agents, monkeypatch):
        self.agents, self.node, self._running_on, self.output = agents, "c", "c", ""
        root, build = agents.members.root, Sandbox._build_command
        (root / "tmp").mkdir()

        def run_step(site, kind_name, step, arguments, node=""):
            self._running_on = node or self.node
            return kinds.run_step(kind_name, step, arguments, site.say)

        monkeypatch.setattr(Sandbox, "_build_command", lambda *x: confine(root, build(*x)))
        monkeypatch.setattr(Sandbox, "stop", lambda own: processes.kill(own.name, own.data))
        monkeypatch.setattr(copies, "_RESERVE", 0)
        monkeypatch.setitem(copies._ISOLATED, "shared_buffers", "2MB")
        monkeypatch.setattr(sites.MemberSite, "run", run_step)
        monkeypatch.setattr(kinds, "MODULES", {kind.KIND: kind.__name__})
        monkeypatch.setattr(kind.names, "cib", lambda: ElementTree.fromstring(CIB))
        monkeypatch.setattr(kind, "_read_instance_id", lambda: "i-1")
        monkeypatch.setattr(hold, "describe_members", lambda: {"node": "a", "online": [*"abc"]})
        tools = SimpleNamespace(node_name=lambda: self._running_on)
        monkeypatch.setattr(kind.programs, "pacemaker", lambda: tools)
        monkeypatch.setattr(kind.programs, "output", self._run_agent)
        monkeypatch.setattr(cancellation, "DIRECTORY", root / "operations")
        monkeypatch.setattr(hold, "restoring", nullcontext)
        monkeypatch.setattr(hold, "require_calm", lambda *_: None)
        monkeypatch.setattr(os, "umask", lambda _: None)

    def _run_agent(self, *_words, stdin, **_):
        request = json.loads(stdin)
        server = getattr(self.agents, request["node"])
        if request["step"] in {"switch", "await"}:
            server = replace(server, runtime=Monitoring(self.agents))
        return json.dumps(data_steps.perform(server, request["step"], request["arguments"]))

    def type(self, *words):
        """Return the exit code of `muster data`."""
        context = Context(out=io.StringIO(), err=io.StringIO())
        code = cli.main(["data", *words], context)
        self.output, self.errors = context.out.getvalue(), context.err.getvalue()
        print("$ muster data", *words, f"\n{context.err.getvalue()}{self.output}")
        return code

    def stop_copies(self):
        for member in (self.agents.a, self.agents.b, self.agents.c):
            for name in copies.NAMES:
                copies.RestoredCopy(member, name).server.kill()
