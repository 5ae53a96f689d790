"""Messages about health checks, and those of the agents that run services and checks."""

from muster_common.messages.message import Message, Severity

# --- the spec ---

HEALTH_INVALID = Message(
    "health-invalid",
    "[[resource]] {resource} has an invalid {name}",
    "{why}",
    'correct it; for example: health = "http://localhost/"',
)
HEALTH_CANNOT_PASS = Message(
    "health-cannot-pass",
    "the health check of [[resource]] {resource} can never pass",
    "{why}",
    'correct it; for example: health = "http://localhost/"',
)
HEALTH_PROGRAM_MISSING = Message(
    "health-program-missing",
    "the health check of [[resource]] {resource} runs {program}, which this node lacks",
    "a check that is no URL is a command, and the service cannot start until it passes",
    "install the program on every node and make it executable, or write a whole URL, such as"
    ' health = "http://localhost:8080/health"',
)
HEALTH_HAS_PASSWORD = Message(
    "health-has-password",
    "the health check of [[resource]] {resource} contains a password",
    "the check is stored in the CIB, which must hold no secret",
    "let the command read it from a file, as with MariaDB's --defaults-extra-file or curl's"
    " --netrc-file, or move the command into a script",
)
HEALTH_UNRELIABLE = Message(
    "health-unreliable",
    "the health check of [[resource]] {resource} may not show whether the service works",
    "{why}",
    "change it so that it exits with 0 only while the service answers",
    Severity.WARNING,
)
TARGET_PORT_OF_SERVICE = Message(
    "spec-balancer-target-port-of-service",
    "the target_port {port} of [[address]] {address} is the port of [[resource]] {resource}",
    "the holder redirects target_port to port, so nothing may listen on target_port",
    "set port to the service's own port, and remove target_port or set it to an unused port",
)
UNIT_KIND_UNSUPPORTED = Message(
    "unit-kind-unsupported",
    "[[resource]] {resource} names a .{kind} unit",
    "the cluster runs only .service, .socket, .mount, .timer and .path units",
    "give each of its services a [[resource]] in one group. If it is a service, end its name with"
    " .service",
)
UNIT_NAMES_FILE = Message(
    "unit-names-file",
    "[[resource]] {resource} seems to name the file {file}, not a unit",
    "systemd would look for {file}.service",
    "{advice}. If the unit has this name, end it with .service",
    Severity.WARNING,
)
TOO_MANY_DIRECTORIES = Message(
    "spec-too-many-directories",
    "with what `data` needs, the spec has {count} {things}",
    "each directory adds two resources and two constraints, and muster supports at most {most}",
    "name a common parent directory, or distribute the services over several clusters",
)
FRESH_START_NEGATIVE = Message(
    "spec-fresh-start-negative",
    '[[resource]] {resource}: "{label}" does not turn fresh_start off',
    "every new label requests one start without the data of {directory}",
    "delete that entry. To request a fresh start, use a label such as today's date",
)
HEALTH_UNSUPPORTED = Message(
    "health-unsupported",
    "[[resource]] {resource} cannot have a health check",
    "in a bundle no check runs, and in a clone only that of a systemd unit without native_agent",
    "remove `health`, and use the agent's own monitor",
)
HEALTH_UNCHECKED = Message(
    "health-unchecked",
    "no health check for {resources}",
    "the monitor sees only that a process exists, so a frozen service is never recovered",
    'add `health = "http://localhost/"`, `"tcp://localhost:PORT"` or a command to its'
    " [[resource]], or `health = false` if it needs none",
    Severity.WARNING,
)
HEALTH_CHECKED = Message("health-checked", "health checks for {resources}", severity=Severity.OK)

# --- the agents ---

OPTION_INVALID = Message(
    "service-option-invalid",
    "resource {resource} has an invalid {option}",
    "{why}",
    "run `sudo pcs resource update {resource} {option}=VALUE`",
)
HEALTH_FAILED = Message(
    "health-check-failed",
    "{count} health checks of {resource} failed in a row",
    "{why}",
    "read the service's log; Pacemaker restarts the service, and moves it if that does not help",
)
HEALTH_NEVER_PASSED = Message(
    "health-check-never-passed",
    "{resource} did not pass its health check within {seconds} s of its start",
    "{why}",
    "read the service's log, and test what it depends on. If it needs longer, raise `start_timeout`"
    " in its `health`",
)
UNIT_NOT_LOADED = Message(
    "unit-not-loaded",
    "systemd cannot load {unit}",
    "it is {state}",
    "install, unmask or correct the unit; `systemctl status {unit}` shows the reason",
)
UNIT_NOT_RUNNING = Message(
    "unit-not-running", "{unit} is not running", "it is {state}", "read `sudo muster logs {unit}`"
)
UNIT_NOT_STOPPED = Message(
    "unit-not-stopped",
    "{unit} did not stop, even after SIGKILL",
    "it is {state}",
    "nothing to do: Pacemaker fences the node",
)
SYSTEMD_UNRESPONSIVE = Message(
    "systemd-unresponsive",
    "systemd did not report the state of {unit}",
    "{why}",
    "read `sudo journalctl _PID=1` on this node",
)
