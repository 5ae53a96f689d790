"""The errors of muster. Each reports one problem of the catalogue: what, why, fix.

MusterError
├── SettingsError      the spec: names file and key
│   └── NoClusterError no cluster is named yet: the node waits
├── MetadataError      IMDS: off, tags off, not answering
├── CloudError         EC2: refused, throttled, unreachable, wrong
├── SecretError        the token: not readable, malformed
├── PeerError          a peer: unreachable, or it rejected us
├── HelperError        muster-helper: it failed, or it refused
├── AgentError         the address agent: Pacemaker gets its exit status
└── StoreError         our own state on disk: broken, which is never "blank"
"""

from enum import StrEnum

from muster_common.messages.message import Problem


class MusterError(Exception):
    """An outcome that is reported to people, as one message of the catalogue."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.sentence)
        self.problem = problem

    @property
    def code(self) -> str:
        """Return the message's code."""
        return self.problem.code

    @property
    def what(self) -> str:
        """Return what happened."""
        return self.problem.what

    @property
    def why(self) -> str:
        """Return the cause, as far as it is known."""
        return self.problem.why

    @property
    def fix(self) -> str:
        """Return what to type or change next."""
        return self.problem.fix

    @property
    def sentence(self) -> str:
        """Return one line: what, and why where it is known."""
        return self.problem.sentence


class SettingsError(MusterError):
    """The spec cannot be used; `what` names the file and the key."""


class NoClusterError(SettingsError):
    """Nothing names a cluster, or it is not read yet: not a mistake, the node simply waits."""


class MetadataError(MusterError):
    """IMDS did not answer with what the node needs."""


class UnfitError(MetadataError):
    """IMDS or EC2 shows that an instance is unfit for a cluster; only a person can change that."""


class TagsOffError(MetadataError):
    """IMDS has no tags of this instance: that is an answer."""


class CloudErrorKind(StrEnum):
    """Why EC2 gave no answer. None of these is ever read as "no instances"."""

    REFUSED = "refused"
    THROTTLED = "throttled"
    UNREACHABLE = "unreachable"
    WRONG = "wrong"


class CloudError(MusterError):
    """An AWS API call failed."""

    def __init__(self, kind: CloudErrorKind, problem: Problem) -> None:
        super().__init__(problem)
        self.kind = kind


class SecretError(MusterError):
    """The cluster token could not be read from its configured source."""


class PeerError(MusterError):
    """A call to a peer failed; `rejected` is True for a refusal, False for silence."""

    def __init__(self, problem: Problem, *, rejected: bool) -> None:
        super().__init__(problem)
        self.rejected = rejected


class HelperError(MusterError):
    """A verb of muster-helper did not succeed; `refused` when it would have been unsafe."""

    def __init__(self, problem: Problem, *, refused: bool) -> None:
        super().__init__(problem)
        self.refused = refused


class AgentError(MusterError):
    """An action of the resource agent failed; `status` is its exit status (OCF)."""

    def __init__(self, problem: Problem, status: int) -> None:
        super().__init__(problem)
        self.status = status


class StoreError(MusterError):
    """A file of our own state exists but cannot be trusted; the node waits for a person."""
