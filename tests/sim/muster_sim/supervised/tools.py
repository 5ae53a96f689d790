"""The programs that a supervisor runs, answered from the world."""

import re
from dataclasses import replace
from pathlib import Path
from xml.etree.ElementTree import fromstring

from fake_quorumtool import quorumtool_output
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.host import COMMAND_TOO_SLOW
from muster_sim.supervised import cib as model
from muster_sim.supervised import formats

_CAUSE = "Shutting cluster down because pacemaker-fenced[7] had fatal failure"
_JOURNAL = {"": (), "error": (_CAUSE,), "fenced": ("We were allegedly just fenced by x", _CAUSE)}
_OF_PACEMAKER = ("crm_", "crmadmin", "cibadmin", "attrd_updater", "stonith_admin")
_LOCAL = {"crm_mon", "crm_node", "attrd_updater", "stonith_admin"}  # these need no DC
_SCHEDULER = 1.0  # seconds for each run


def _option(argv, name):
    """Return the value of `--name=VALUE` or `--name VALUE`, None without it."""
    if name in argv:
        return argv[argv.index(name) + 1]
    return next((word.partition("=")[2] for word in argv if word.startswith(f"{name}=")), None)


class Tools:
    """A `Runner`. A change of the cluster is shown to the referee."""

    def __init__(self, world, referee, node):
        self._world, self._referee, self._node = world, referee, node

    def __call__(self, argv, *, timeout, stdin=b"", **_):
        clock, program = self._world.clock, Path(argv[0]).name
        clock.wait(lambda: "/" not in self._node.stalled)  # no timeout ends an exec
        if not clock.wait(lambda: self._is_answered(program, argv), timeout):
            problem = COMMAND_TOO_SLOW(command=program, seconds=f"{timeout:.0f}", why="")
            raise HelperError(problem, refused=False)
        if program == "crm_simulate":
            return RunResult(0, self._simulate(argv, stdin), "")
        if self._node.ended and program.startswith(_OF_PACEMAKER):
            return RunResult(102, "", "not connected")
        if self._node.ended and program.startswith("corosync") and not self._node.in_ring:
            return RunResult(1, "", "not connected")
        method = getattr(self, f"_{program.replace('-', '_')}", None)
        if method is None:
            self._referee.require(not program.startswith(_OF_PACEMAKER), f"no model of {argv}")
        return RunResult(0, (method(argv) or "") if method else "", "")

    def _is_answered(self, program, argv):
        node, world = self._node, self._world
        if program == "crm_simulate":
            return not (node.scheduler_hangs and "--run" in argv)
        if program.startswith("corosync"):
            return not node.corosync_stopped
        if node.ended or not program.startswith(_OF_PACEMAKER):
            return True
        is_local = program in _LOCAL or "--local" in argv or f"--status={node.name}" in argv
        has_dc = world.cib.dc and not world.nodes[world.cib.dc].hang
        return node.in_ring and not node.hang and (is_local or has_dc)

    # --- systemd and the network ---

    def _systemctl(self, argv):
        if argv[1] == "kill":
            resource = argv[-1].removesuffix(".service")
            self._referee.drill_kills(self._node, resource)
            self._node.running.discard(resource)
        node, world = self._node, self._world
        if argv[1] == "start" and node.ended:
            self._referee.starts_stack(node)
            world.start_corosync(node)
            if "pacemaker.service" in argv:
                world.restart_pacemaker(node)
        if "corosync.service" not in argv:
            return ""
        corosync = "failed" if node.ended and not node.in_ring else "active"
        pacemaker = "inactive\nExecMainStatus=100" if node.ended else "active"
        return (
            f"Id=corosync.service\nActiveState={corosync}\n\nId=pacemaker.service\n"
            f"ActiveState={pacemaker}\n"
            f"ExecMainStartTimestampMonotonic={node.started_at * 1e6:.0f}\n"
        )

    def _journalctl(self, _argv):
        at = self._node.started_at + 1
        return "".join(f"[{at:.1f}] {line}\n" for line in _JOURNAL[self._node.ended])

    def _systemd_run(self, argv):
        if "reboot" in argv:
            self._referee.reboots(self._node)
            self._world.clock.spawn(self._world.power_off, self._node)

    def _ss(self, _argv):
        shown = f"LISTEN 0 9 {formats.ADDRESS}:80 0.0.0.0:*\n"
        if self._world.server("web") is self._node:
            client = f"ESTAB 0 0 {formats.ADDRESS}:80 10.9.9.9:40000\n"
            shown += f"{client} bytes_acked:{self._world.clock.now:.0f}\n"
        return shown

    # --- Corosync ---

    def _corosync_quorumtool(self, _argv):
        ring, quorum = self._world.ring(), self._world.quorum
        names = {node.number: node.name for node in ring}
        shown = quorumtool_output(names, quorum=quorum, quorate=len(ring) >= quorum)
        return shown.replace("Node ID:          1", f"Node ID:          {self._node.number}")

    def _corosync_cpgtool(self, _argv):
        return "".join(
            f"{each.group}\n 5 {node.number}\n"
            for node in self._world.ring()
            for each in (node.host.announcers if node.host else ())
            if each.group
        )

    # --- Pacemaker ---

    def _crm_mon(self, _argv):
        return self._world.status()

    def _crm_node(self, _argv):
        return self._node.name

    def _stonith_admin(self, argv):
        self._referee.require("--query" in argv or "-Q" in argv, f"no model of {argv}")

    def _crmadmin(self, _argv):
        return (
            f'<r><crmd state="{"S_IDLE" if self._world.is_idle else "S_TRANSITION_ENGINE"}"/></r>'
        )

    def _attrd_updater(self, argv):
        world, name = self._world, _option(argv, "--name")
        if "--query" in argv:
            values = world.private.get(name, {}).items()
            return "\n".join(f'name="{name}" host="{node}" value="{one}"' for node, one in values)
        if "--private" in argv:
            world.private.setdefault(name, {})[self._node.name] = _option(argv, "--update") or ""
        else:
            self._crm_attribute((*argv, "--node", self._node.name))
        return ""

    def _crm_attribute(self, argv):
        node, name, value = (_option(argv, each) for each in ("--node", "--name", "--update"))
        if name.startswith("fail-count-") or name == "standby":
            what = f"{self._node.name} sets {name} of {node} to {value}"
            with self._referee.change(what, returning=node if name == "standby" else ""):
                self._world.set_attribute(node, name, value)
        else:
            self._world.set_attribute(node, name, value)

    def _crm_resource(self, argv):
        node, resource = _option(argv, "--node"), _option(argv, "--resource")
        self._referee.require(argv[1] in {"--cleanup", "--refresh"}, f"no model of {argv}")
        with self._referee.change(f"{self._node.name}: {argv[1]} {resource} on {node}"):
            member = self._world.cib.members[node]
            member.histories.pop(resource, None)
            model.forget(member, resource)
            self._world.changed()

    def _cibadmin(self, argv):
        world = self._world
        if "--query" in argv:
            return formats.cib_xml(world.cib, world.version)
        if path := _option(argv, "--xpath"):
            node, resource, _, *call = re.findall(r"='([^']*)'", path)
            history = world.cib.members[node].histories.get(resource, model.History())
            with self._referee.change(f"{self._node.name} deletes a failure of {resource}"):
                if history.failure and [str(history.failure.call)] == call:
                    history.failure = None
                    world.changed()
            return ""
        new, before = fromstring(_option(argv, "--xml-text")), world.cib
        others = [each for each in world.cib.constraints if each.get("id") != new.get("id")]
        after = replace(before, constraints=others if "--delete" in argv else [*others, new])
        scores = [sorted(each.scores(new.get("rsc"), world.clock.wall)) for each in (before, after)]
        what = f"{self._node.name}: {argv[1]} {new.get('id')}"
        with self._referee.change(what, is_renewal=scores[0] == scores[1]):
            world.cib.constraints = after.constraints
            world.changed(configuration=True)
        return ""

    def _simulate(self, argv, stdin):
        self._world.clock.sleep(_SCHEDULER)
        cib, wall = formats.parse_cib(stdin), self._world.clock.wall
        cib.quorate |= "--quorum=true" in argv
        for word in argv:
            option, _, node = word.partition("=")
            if option in {"--node-up", "--node-fail"}:
                cib.members[node].state = "online" if option == "--node-up" else "unclean"
        shown = f"<r><cluster_status>{formats.status_sections(cib, wall)}</cluster_status></r>"
        steps = model.plan(cib, wall)
        if saved := _option(argv, "--save-output"):
            for step in steps:
                model.record(cib, step, model.OK, 2 * model.INFINITY, wall)
            Path(saved).write_text(formats.cib_xml(cib))
        if "--run" in argv:
            return formats.transition_xml(steps)
        return shown if "--output-as=xml" in argv else "Revised Cluster Status"
