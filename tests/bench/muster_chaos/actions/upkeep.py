"""An administrator's ordinary work with muster, systemctl and pcs, and such work cut short."""

import shlex
import shutil
from pathlib import Path

import application
from debian_packages import downloaded
from muster_chaos.actions.action import (
    HOLDER,
    MOVE,
    OTHER,
    REPLACES,
    Action,
    ask,
    if_up,
    unless_gone,
    work,
)
from muster_chaos.actions.machines import cut_power, power_on
from muster_chaos.target import Target
from muster_lab.watchdog import WITNESS

_POINTS = "/var/lib/muster-helper/fault-points"
# The helper deletes the file, and suspends itself.
_STICK = f"""cat > /run/chaos.toml; mkdir -p {_POINTS}; printf stop > {_POINTS}/apply:middle
systemd-run --collect --unit=stuck-apply muster apply --timeout 120 /run/chaos.toml
while [ -e {_POINTS}/apply:middle ]; do systemctl is-active stuck-apply; sleep 0.5; done"""
_UNSTICK = f"""[ -d {_POINTS} ] || exit 0; rm -r {_POINTS}; sync --file-system /var/lib
systemctl kill --signal=KILL stuck-apply 'muster-helper@*.service' || true"""
_PATCH = "/usr/local/sbin/endless-patch"


def _reboot(t: Target) -> None:
    t.witnesses.note("reboot-request", t.id)
    t.ask("muster reboot $NODE --wait --timeout 300")


def _reboot_by_hand(t: Target) -> None:
    t.witnesses.note("reboot-request", t.id)
    t.run("systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
    t.until(lambda: t.now.leader != t.node.leader, "the node goes down")


def apply_spec(t: Target) -> None:
    """Apply a changed spec on the DC."""
    script = "cat > /run/chaos.toml; muster apply --timeout 120 /run/chaos.toml"
    t.run(script, t.workload.changed_spec(), t.lab.node(t.witnesses.dc))


def _stick_apply(t: Target) -> None:
    t.run(_STICK, t.workload.changed_spec())


def _finish_apply(t: Target) -> None:
    if t.now.state != "terminated":
        t.run(_UNSTICK)
    apply_spec(t)  # refused until the mark of the dead one expires


def _cut_patch(t: Target) -> None:
    t.run(f"install /dev/stdin {_PATCH}; sync {_PATCH}", "#!/bin/sh\nexec sleep infinity\n")
    t.ask(f"muster reboot $NODE --run {_PATCH}")
    t.until(lambda: t.run("pgrep -fx 'sleep infinity' || true"), "the program runs")
    cut_power(t)


def _give_up_patch(t: Target) -> None:
    """A program that is run again would never end, and its failure would not be reported."""
    power_on(t)
    t.ask("muster status --json | grep -q reboot-program-failed; muster unstandby $NODE")


def _leave(t: Target) -> None:
    t.ask("muster leave $NODE --wait --timeout 300")


def _reinstall_service(t: Target) -> None:
    installed = t.run("cat /var/lib/dpkg/status")
    with downloaded(t.lab.suite, installed, ("--reinstall", "mariadb-server")) as files:
        names = [Path(shutil.copy(file, t.lab.witness(t.id))).name for file in files]
    t.run(f"cd {WITNESS}; DEBIAN_FRONTEND=noninteractive dpkg --install {shlex.join(names)}")


def _upgrade(t: Target) -> None:
    if t.now.state != "terminated":
        shutil.copy(t.workload.upgrade, t.lab.witness(t.id) / "muster.deb")
        t.run(f"dpkg --install {WITNESS}/muster.deb")


def _roll(t: Target) -> None:
    t.on_workstation(
        "image", "roll", "--canary", "--cluster", t.workload.cluster, "--image", t.image
    )


ACTIONS = {
    "move": work(f"{MOVE} $NODE", roles=OTHER),
    "move-application": work(
        f"muster move --timeout 300 {application.UNIT} $NODE", needs="two-tiers"
    ),
    "standby": work(
        ask("muster standby $NODE"), unless_gone("muster unstandby $NODE"), claims="standby"
    ),
    "reboot": work(_reboot, claims="vote"),
    # Alone: another fault could put the program off until after the undo.
    "power-cut-patch": Action("power", _cut_patch, _give_up_patch, OTHER, claims="all"),
    # Alone: the witnesses and the claims are those of three members.
    "leave-and-join": work(
        _leave, "muster join --wait --timeout 120", roles=OTHER, claims="all", needs="spare-copy"
    ),
    "apply": work(apply_spec, roles=("dc",), claims="apply", insists=True),
    "stuck-apply": Action(
        "process", _stick_apply, _finish_apply, ("dc",), claims="apply", survivable=True
    ),
    "maintenance": work(
        ask("muster maintenance on"),
        ask("muster maintenance off"),
        claims="vote",
        unmonitored=True,
    ),
    "roll": work(_roll, insists=True, **REPLACES),
    "upgrade": work(_upgrade, insists=True),
    # Alone: Debian's scripts work in the service's directory, which a move would take away.
    "reinstall-service": work(_reinstall_service, claims="all", needs="mariadb"),
    "systemctl-reboot": work(_reboot_by_hand, claims="vote"),
    "systemctl-reexec": work("systemctl daemon-reload; systemctl daemon-reexec"),
    "systemctl-restart-musterd": work("systemctl restart musterd"),
    "systemctl-restart-pacemaker": work("systemctl restart pacemaker", claims="vote"),
    # `restart` would start a second writer if the service has just moved.
    "systemctl-restart-service": work("systemctl try-restart $UNIT", roles=HOLDER, needs="systemd"),
    "pcs-standby": work(
        ask("pcs node standby $NODE"),
        unless_gone("pcs node unstandby $NODE"),
        claims="standby vote",
    ),
    "pcs-stop": work("pcs cluster stop", if_up("pcs cluster start"), claims="vote"),
    "pcs-stop-all": work("pcs cluster stop --all", "pcs cluster start --all", claims="all"),
    "pcs-refresh": work("pcs resource refresh"),
}
