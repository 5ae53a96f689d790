"""Shell scripts that end Pacemaker on all nodes, so that none keeps the CIB's status."""

_DAEMONS = "$(pidof pacemaker-controld pacemaker-attrd pacemaker-fenced pacemaker-based)"
# First on all nodes: none may notice the end of another.
SUSPEND = f"kill -STOP $(pidof pacemakerd) {_DAEMONS}"
# The node stays in Corosync, and does not join until it gets `RESUME`.
KILL_DAEMONS = f"kill -KILL {_DAEMONS}"
RESUME = "pidof pacemakerd | xargs -r kill -CONT"
# systemd restarts the unit.
KILL_UNIT = f"kill -KILL $(pidof pacemakerd pacemaker-execd pacemaker-schedulerd) {_DAEMONS}"
# Prints something once a DC waits for a member.
PENDING = "timeout 10 crm_mon --output-as=xml | grep 'pending=\"true\"' || true"
