"""Failures of fence_muster, for Pacemaker's log, and limitations of the EC2 fence agents."""

from muster_common.messages.message import Message, Severity

FENCE_OPTION_WRONG = Message(
    "fence-option-wrong",
    "invalid option {option} for the fence agent",
    "{why}",
    "correct the option; `fence_muster --help` lists them",
)
FENCE_NO_METADATA = Message(
    "fence-no-metadata",
    "the fence agent cannot read its credentials from instance metadata",
    "{why}",
    "Pacemaker tries another node. If this persists, run `muster doctor` on this one",
)
FENCE_INSTANCE_UNKNOWN = Message(
    "fence-instance-unknown",
    "EC2 does not list the instance {instance}",
    "that does not prove that it is off",
    "check `region` and `pcmk_host_map` in `sudo pcs stonith config`. EC2 forgets an instance an"
    " hour after its termination: if you are sure of that, run `sudo pcs stonith confirm NODE`. If"
    " it still runs, its resources run twice and can corrupt shared data",
)
FENCE_OWN_INSTANCE_DOWN = Message(
    "fence-own-instance-down",
    "this node refuses to stop {instance}",
    "its own instance is {state}, and two nodes must not stop each other",
    "nothing to do: Pacemaker tries another node",
)
FENCE_STATE_NOT_REACHED = Message(
    "fence-state-not-reached",
    "{instance} is not {wanted}",
    "EC2 reports it as {state} after {seconds} s",
    "no immediate action is needed: Pacemaker retries a failed fence. Contact AWS Support about"
    " an instance that is stuck for ten minutes",
)
FENCE_WITHDRAWN = Message(
    "fence-withdrawn",
    "the fence of {node} is given up",
    "{why}, and Pacemaker would do nothing else until the fence has ended",
    "nothing to do. A stop that EC2 has accepted will still end the instance",
)

# --- muster doctor ----------------------------------------------------------------------------

FENCE_AWS_UNLIMITED = Message(
    "fence-aws-unlimited",
    "{path} sets no timeouts for the API calls of fence_aws",
    "Pacemaker does not try another node after a fence has timed out",
    "nothing to do: musterd adds the timeouts",
    Severity.WARNING,
)
SHUTDOWN_NOT_SKIPPED = Message(
    "fence-shutdown-not-skipped",
    "fencing a hung node takes about four minutes",
    "{why}, so EC2 waits for the operating system to shut down",
    "{fix}",
    Severity.WARNING,
)
SHUTDOWN_SKIP_REFUSED = Message(
    "fence-shutdown-skip-refused",
    "fence_aws may be unable to stop {instances}",
    "Xen instance types refuse skip_os_shutdown, and fence_aws does not fall back",
    'set agent = "fence_muster" in [fencing], or skip_os_shutdown = false in [fencing.options];'
    " then run `muster plan`",
    Severity.WARNING,
)
