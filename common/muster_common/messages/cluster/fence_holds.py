"""Resources that wait for EC2's stop of a lost node, while the database fails over without it."""

from muster_common.messages.message import Message, Severity

_WHY = "{node} can commit nothing, but may still run other resources until EC2 has stopped it"
_CONFIRM = (
    " If EC2 cannot stop it, make sure that it is off, and only then run"
    " `sudo pcs stonith confirm {node}`: otherwise a service could run twice"
)

HELD = Message(
    "fence-holds-resources",
    "{resources} cannot start until {node} is off",
    _WHY,
    "wait: Pacemaker starts what is held once that node has stopped or rejoined." + _CONFIRM,
)
FROZEN = Message(
    "fence-freezes-resources",
    "Pacemaker will not recover or move {resources} until {node} is off",
    _WHY,
    "wait until that node has stopped or rejoined." + _CONFIRM,
    Severity.WARNING,
)
RELEASE_AWAITED = Message(
    "fence-hold-ending",
    "the hold on {resources} has not ended yet",
    "{node} has rejoined after its fence, and Pacemaker must first see what runs there",
    "wait; if this lasts, check `systemctl status muster-supervisor` on the members",
)
WORK_WAITS = Message(
    "fence-holds-work",
    "cannot {action} until {node} is off",
    _WHY,
    "run the command again once that node has stopped or rejoined." + _CONFIRM,
)

OTHERS_WAIT = Message(
    "host-loss-others-wait",
    "the database fails over without EC2's stop, but {resources} must wait for it",
    "nothing else proves that the lost node has ended them",
    severity=Severity.WARNING,
)
OTHERS_WAIT_FOR_ZONE = Message(
    "zone-loss-others-wait",
    "the database fails over, but {resources} must wait until EC2 has stopped the instance,"
    " which a lost zone may not do",
    severity=Severity.WARNING,
)
