"""An administrator's ordinary work with muster, systemctl and pcs."""

import shutil

from muster_chaos.actions.action import HOLDER, MOVE, OTHER, REPLACES, ask, if_up, unless_gone, work
from muster_chaos.target import Target
from muster_lab.watchdog import WITNESS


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
    "standby": work(
        ask("muster standby $NODE"), unless_gone("muster unstandby $NODE"), claims="standby"
    ),
    "reboot": work(_reboot, claims="vote"),
    "apply": work(apply_spec, roles=("dc",), insists=True),
    "maintenance": work(
        ask("muster maintenance on"),
        ask("muster maintenance off"),
        claims="vote",
        unmonitored=True,
    ),
    "roll": work(_roll, insists=True, **REPLACES),
    "upgrade": work(_upgrade, insists=True),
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
