"""The pauses and polling periods that a test cluster may shorten.

A period belongs here only if a shorter one costs nothing but load. A time that serves as proof
stays with its rule, and is never scaled: the watchdog's lease, Corosync's token, a bound on EC2's
staleness, the time after which a daemon counts as hung, and every timeout.

A program sets the factor once, before it starts to work (`host.time_scale`). To the rules, the
periods are constants.
"""


class Period:
    """A time in seconds, with a floor that keeps a busy machine from false alarms and overload."""

    factor = 1.0

    def __init__(self, usual: float, *, floor: float) -> None:
        """`usual` applies in production."""
        self.usual, self.floor = usual, floor

    def scaled(self, factor: float) -> float:
        """Return the seconds on a node with this factor."""
        return max(self.usual * factor, self.floor)

    @property
    def seconds(self) -> float:
        """Return the seconds in this process."""
        return self.scaled(self.factor)


# musterd's polling in a formed cluster
HELLO = Period(30.0, floor=10.0)  # to each peer
INSTANCES_READ = Period(300.0, floor=60.0)  # while the cluster is healthy
TOKEN_READ = Period(120.0, floor=20.0)  # to notice the loss of its source
TOKEN_REREAD = Period(60.0, floor=10.0)  # when it may have changed
NOTICES_READ = Period(30.0, floor=5.0)  # a Spot Instance has two minutes after its notice
DISK_SPACE_READ = Period(30.0, floor=5.0)
HOLDERS_READ = Period(75.0, floor=15.0)  # EC2's view of the floating addresses
AWS_CHECK = Period(110.0, floor=30.0)  # of what a failover needs; an error is due in two minutes
AWS_RECHECK = Period(30.0, floor=5.0)  # while such a check fails
BALANCERS_READ = Period(60.0, floor=15.0)  # while they agree with the cluster
GROUP_READ = Period(30.0, floor=10.0)  # a quiet Auto Scaling group, by the conductor
OVERDUE_READ = Period(30.0, floor=5.0)  # a fenced instance that stays away, perhaps for hours
SURVEY = Period(300.0, floor=120.0)  # the stonith device may have been changed
DEVICE_SURVEY = Period(60.0, floor=20.0)  # only the helper sees whether a quorum device votes
FILES_RESTORE = Period(60.0, floor=20.0)  # on a working member, somebody may be replacing the file

# Between root's repair checks
REPAIR_PENDING = Period(15.0, floor=5.0)  # while time alone may change the decision
REPAIR_ABSENT = Period(60.0, floor=12.0)  # while a member is absent

# A node that is fenced again and again
START_PAUSE = Period(30.0, floor=15.0)  # the first one; it doubles
FENCES_FORGOTTEN = Period(900.0, floor=180.0)  # from a start without another fence

# Before a failed instance is given up, after a launch that has failed too; it doubles
LAUNCH_PAUSE = Period(300.0, floor=30.0)

# The supervisor
SUPERVISOR_TURN = Period(10.0, floor=5.0)  # from one observation to the next
DATA_LOOK = Period(30.0, floor=10.0)  # at where the services write
GUARD_LOOK = Period(60.0, floor=20.0)  # at who has asked the metadata service
OWN_STATE_READ = Period(120.0, floor=30.0)  # in EC2, without a sign of a fence; it starts Python
RESTARTS_FORGOTTEN = Period(600.0, floor=120.0)  # without a fault; resets the pauses
# Before a resource that is down is started again. The pause grows slowly, because a retry disturbs
# nothing and each second of the pause may be one of an outage.
RETRY_PAUSE = Period(20.0, floor=8.0)
RETRY_STEP = Period(15.0, floor=5.0)
RETRY_RECHECK = Period(60.0, floor=10.0)  # after the scheduler has objected
# Without a failure, until a resource is stable. Failures that are closer together add up to a move.
# The time doubles with each release of a node, which lets the resource move again.
RESOURCE_STABLE = Period(120.0, floor=30.0)
INQUIRY_PAUSE = Period(40.0, floor=10.0)  # from a hold of an unreachable address to the next one
MOVE_PAUSE = Period(600.0, floor=120.0)  # after a series of address moves; it doubles
BAN_REVIEW = Period(60.0, floor=15.0)  # while the cluster does not change

# muster-monitor
WARNING_NOTICE = Period(300.0, floor=60.0)  # for which a warning must last before it is sent
