"""The transient unit in which a member follows up a fence that has ended early (ADR 94)."""

PROGRAM = "/usr/libexec/muster/muster-late-stop"


def command(target: str, since: float) -> tuple[str, ...]:
    """Return the command that starts the unit of a fenced node.

    It fails while that unit exists, which then follows up this fence too.

    Args:
        target: the node's name.
        since: the time of the fence, in seconds since 1970.
    """
    # The supervisor returns with Pacemaker, and starts the unit again if it is still needed.
    properties = ("PartOf=pacemaker.service", "Restart=on-failure", "RestartSec=15")
    return (
        *("systemd-run", f"--unit=muster-late-stop-{target}.service", "--collect", "--quiet"),
        "--on-active=3",  # the failover needs the CPU first
        "--timer-property=AccuracySec=100ms",
        *(f"--property={each}" for each in properties),
        *(PROGRAM, target, str(int(since))),
    )
