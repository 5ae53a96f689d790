"""The named states of an instance. contributing/architecture.md has their diagram. Pure."""

from enum import Enum, auto


class Mode(Enum):
    """What the agent has made of this node's server. `Markers` stores it."""

    STOPPED = auto()
    JOINING = auto()  # it gets data, catches up, or stands for election
    FOLLOWING = auto()  # it has streamed as a voter
    RESTARTING = auto()  # a standby, for its settings
    FAILED = auto()  # a standby has not answered the monitor
    NEW_PRIMARY = auto()  # for a moment after the promotion
    PRIMARY = auto()
    RESTARTING_PRIMARY = auto()  # in place, or by a switchover
    FAILED_PRIMARY = auto()

    @property
    def is_promoted(self) -> bool:
        """Whether Pacemaker has promoted the instance."""
        return self.is_serving or self in {Mode.RESTARTING_PRIMARY, Mode.FAILED_PRIMARY}

    @property
    def is_serving(self) -> bool:
        """Whether it is a primary that is expected to answer."""
        return self in {Mode.NEW_PRIMARY, Mode.PRIMARY}

    @property
    def is_restarting(self) -> bool:
        """Whether the monitor accepts a silent server, and starts no job."""
        return self in {Mode.RESTARTING, Mode.RESTARTING_PRIMARY}

    @property
    def has_failed(self) -> bool:
        """Whether a stop or a demotion kills the server at once."""
        return self in {Mode.FAILED, Mode.FAILED_PRIMARY}
