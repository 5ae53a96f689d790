"""What root's programs say of the host: requests to the helper, programs, services, user data."""

from muster_common.messages.message import Message, Severity

_JOURNAL = "type `journalctl -u 'muster-helper@*' -n 50`; musterd tries again by itself"
_PREPARES = "nothing to do: musterd corrects this; `muster status` reports it if that fails"

REQUEST_INVALID = Message(
    "helper-request-invalid",
    "muster-helper received an unknown request",
    "{why}",
    "type `systemctl restart musterd`: both programs must have the same version",
)
CALLER_NOT_ALLOWED = Message(
    "helper-caller-not-allowed",
    "user {uid} is not allowed to use muster-helper",
    "only {daemon} and root are",
    "use the `muster` command, which every user can run",
)
HELPER_BUSY = Message(
    "helper-busy",
    "muster-helper has been busy for {seconds} s",
    "it makes one change at a time",
    "type `systemctl list-units 'muster-helper@*'` to see the running request; musterd tries"
    " again by itself",
)
FILE_NOT_CHANGED = Message(
    "helper-file-not-changed", "{verb} did not finish on this node", "{file}: {why}", _JOURNAL
)
ANSWER_TOO_LONG = Message(
    "helper-answer-too-long",
    "the response of muster-helper is too large",
    "it has {size} bytes, and the limit is {limit}",
    _JOURNAL,
)

# --- programs and services ---

PROGRAM_NOT_INSTALLED = Message(
    "host-program-not-installed",
    "{program} is not installed",
    fix="type `muster doctor` to see which package provides it",
)
COMMAND_TOO_SLOW = Message(
    "host-command-too-slow", "`{command}` timed out after {seconds} s", "{why}", _JOURNAL
)
SYSTEMD_NOT_ANSWERING = Message(
    "host-systemd-not-answering",
    "cannot read the state of the cluster services from systemd",
    fix="type `systemctl status` on this node",
)
UNITS_NOT_RELOADED = Message(
    "host-units-not-reloaded",
    "systemd did not reload its units",
    fix="type `systemctl daemon-reload` on this node to see why",
)
UNIT_NOT_CHANGED = Message(
    "host-unit-not-changed",
    "systemd did not {verb} {units}",
    fix="type `systemctl {verb} {units}` on this node to see why",
)
SERVICE_FAILED = Message(
    "host-service-failed",
    "systemd could not {verb} {units}",
    fix="type `systemctl status {units}` on this node",
)
SERVICE_MASKED = Message(
    "host-service-masked",
    "{unit} is masked on this node",
    "the cluster requires this unit, and systemd does not start masked units",
    "type `systemctl unmask {unit}`, then `muster join`",
)
FIREWALL_NOT_CHANGED = Message(
    "host-firewall-not-changed",
    "firewalld did not open the cluster's ports",
    fix="type `firewall-cmd {rules}` on this node to see why",
)
FIREWALLD_NOT_ANSWERING = Message(
    "host-firewalld-not-answering",
    "firewalld is running, but cannot list its open ports",
    fix="type `firewall-cmd --state`, and `systemctl status firewalld` if it is not running",
)
CLUSTER_USER_MISSING = Message(
    "host-cluster-user-missing",
    "this node has no user {user}",
    "the Pacemaker package creates it",
    "type `apt install pacemaker` or `dnf install pacemaker`",
)

# --- AWS, as root sees it ---

AWS_PROFILE_BROKEN = Message(
    "aws-profile-broken",
    "{path} is not a valid AWS CLI configuration file",
    "{why}",
    "correct {path}: the agents awsvip and awseip need its [default] section",
)
AWS_PROFILE_REGION_EMPTY = Message(
    "aws-profile-region-empty",
    "the [default] section of {path} has an empty region",
    "the agents awsvip and awseip need one, and muster does not overwrite your settings",
    "set the region, or remove the line",
)
PROXY_HIDES_METADATA = Message(
    "host-proxy-hides-metadata",
    "Pacemaker's agents would send metadata requests through a proxy",
    "Pacemaker has an HTTP proxy, and its NO_PROXY does not include {service}",
    "type `systemctl edit pacemaker`, and add {service} to NO_PROXY there or in the file that sets"
    " it; then type `pcs cluster stop`, `pcs cluster start` and `muster join`",
)
_METADATA = (
    "type `ip route get {service}`, and check the firewall's rules for root; musterd tries again"
    " by itself"
)
REGION_UNKNOWN = Message(
    "aws-region-unknown",
    "root cannot read the region from the instance metadata service",
    "{why}",
    _METADATA,
)
ANNOUNCEMENTS_UNKNOWN = Message(
    "ec2-events-unknown",
    "root cannot read scheduled events from the instance metadata service",
    "{why}",
    _METADATA,
)
EC2_NOT_ANSWERING = Message(
    "aws-ec2-not-answering",
    "root cannot read {what} from EC2",
    "{why}",
    "check the instance profile and the route to EC2; musterd tries again by itself",
)
SUBNET_UNKNOWN = Message(
    "host-subnet-unknown",
    "the kernel has no subnet on interface {interface}",
    "the interface has no link-scope route",
    "type `ip route show dev {interface}` on this node; musterd tries again by itself",
)

# --- what `prepare` still has to do ---

STUB_CLUSTER_FOUND = Message(
    "host-stub-cluster-found",
    "the distribution's default one-node cluster is still configured on this node",
    fix=_PREPARES,
    severity=Severity.WARNING,
)
PCSD_OFF = Message(
    "host-pcsd-off",
    "pcsd is not running, or is not enabled at boot",
    fix=_PREPARES,
    severity=Severity.WARNING,
)
CLOUD_SETUP_ON = Message(
    "host-cloud-setup-on",
    "nm-cloud-setup is active and interferes with floating addresses",
    "before NetworkManager 1.42 it removes them; later versions restore addresses that Pacemaker"
    " has removed",
    fix=_PREPARES,
    severity=Severity.WARNING,
)
FIREWALL_CLOSED = Message(
    "host-firewall-closed",
    "firewalld blocks the cluster's ports in zone {zone}",
    fix=_PREPARES,
    severity=Severity.WARNING,
)
AWS_PROFILE_WITHOUT_REGION = Message(
    "aws-profile-without-region",
    "{path} has no region for the AWS agents",
    fix=_PREPARES,
    severity=Severity.WARNING,
)

# --- what must be installed ---

PACKAGE_MISSING = Message(
    "host-package-missing",
    "{what} is not installed",
    fix="type `{command}`, then `muster join`",
)
AWS_CLI_MISSING = Message(
    "host-aws-cli-missing",
    "the AWS CLI, which the AWS resource agents require, is not installed",
    fix=(
        "type `{command}`, then `muster join`. RHEL 9.0 to 9.4 do not package it: download AWS's"
        " installer, and type `./aws/install --bin-dir /usr/bin`"
    ),
)
AWS_CLI_ELSEWHERE = Message(
    "host-aws-cli-elsewhere",
    "the AWS resource agents cannot find the AWS CLI",
    "it is installed as {path}, and they call /usr/bin/aws",
    "type `ln -s {path} /usr/bin/aws`, then `muster join`",
)
KERNEL_MODULE_MISSING = Message(
    "host-kernel-module-missing",
    "this kernel has no module {module}, which [[resource]] {resource} needs",
    fix=(
        "run a kernel that has it, or remove the resource from the spec; then type `muster"
        " join`. Debian's cloud kernels lack it, linux-image-amd64 has it; RHEL 10 does not ship"
        " it"
    ),
)
AGENT_MISSING = Message(
    "host-agent-missing",
    "agent {agent} of [[resource]] {resource} is not installed",
    fix="install the package that provides it, or correct the spec; then type `muster join`",
)
UNIT_UNUSABLE = Message(
    "host-unit-unusable",
    "systemd cannot use {unit}",
    fix="type `systemctl status {unit}` to see why; then `muster join`",
)
AGENT_AMBIGUOUS = Message(
    "host-agent-ambiguous",
    "agent {agent} of [[resource]] {resource} is ambiguous",
    fix="write {choices} in the spec, then type `muster join`",
)
AGENT_FENCES = Message(
    "host-agent-fences",
    "agent {agent} of [[resource]] {resource} is a fence agent",
    fix="name it in [fencing] agent instead, then type `muster join`",
)
AGENT_METADATA_MISSING = Message(
    "host-agent-metadata-missing",
    "agent {agent} does not provide metadata",
    fix="type `{command}` on this node",
)
AGENT_METADATA_INVALID = Message(
    "host-agent-metadata-invalid",
    "the metadata of agent {agent} is not valid XML",
    "{why}",
    "type `{command}` on this node; reinstall the agent's package",
)

# --- user data --------------------------------------------------------------------------------
# `muster-user-data` writes the code for musterd, which says the words. It loads this module only
# after it has refused something: the boot waits for it.

_AGAIN = "type `systemctl restart muster-user-data`, then `muster join`"
USER_DATA_CORRECT = (
    ": stop the instance, correct its user data (`aws ec2 modify-instance-attribute`), start it"
    " again"
)


def _unread(code: str, why: str, fix: str) -> Message:
    """Return a message for what may pass by itself."""
    return Message(code, "user data was not read yet", why, fix)


def _unusable(code: str, why: str, fix: str) -> Message:
    return Message(code, "user data cannot be used", why, fix)


def _wrong(code: str, why: str, fix: str) -> Message:
    """Return a message for user data that must be written otherwise; `where` has key and line."""
    return _unusable(code, f"{why}{{where}}", f"{fix}{USER_DATA_CORRECT}")


USER_DATA_AWAITED = Message(
    "user-data-awaited",
    "user data was not carried out yet",
    "it has cloud-init write /etc/muster/muster.toml or run `muster join`, which is not done yet",
    "wait for cloud-init; if it failed, /var/log/cloud-init-output.log says why, and `muster join"
    " --cluster NAME --size N` goes on without it",
)
USER_DATA_UNFINISHED = _unread("user-data-unfinished", "its reader has not finished", _AGAIN)
USER_DATA_SILENT = _unread(
    "user-data-silent",
    "cannot read user data from {endpoint}: {why}",
    "check that the instance's metadata service is enabled with IMDSv2; it is asked again by"
    f" itself, and at once if you {_AGAIN}",
)
USER_DATA_PASSING = frozenset({USER_DATA_UNFINISHED.code, USER_DATA_SILENT.code})

USER_DATA_LIBRARY_MISSING = _unusable(
    "user-data-library-missing",
    "the library that reads its `muster:` mapping is missing",
    "install python3-yaml (on RHEL 10 python3-pyyaml, on RHEL 8 and 9 python3.11-pyyaml: what"
    f" cloud-init brings is another Python's), {_AGAIN}",
)
USER_DATA_READER_FAILED = _unusable(
    "user-data-reader-failed",
    "muster failed to read it, which is a fault of muster",
    "type `journalctl -u muster-user-data` and report the lines it shows; meanwhile launch"
    " instances with simpler user data",
)

# --- how it must be written; docs/user-data.md lists each, which a test checks -----------------

USER_DATA_TORN = _wrong("user-data-torn", "it is gzipped and cannot be unpacked", "pack it again")
USER_DATA_LARGE = _wrong("user-data-too-large", "it unpacks to more than 1 MiB", "make it shorter")
USER_DATA_PACKED = _wrong(
    "user-data-packed-otherwise",
    "it is packed with another program than gzip",
    "pack it with gzip, or not at all",
)
USER_DATA_ENCODING = _wrong(
    "user-data-not-utf8", "its `muster:` mapping is not written in UTF-8", "save it as UTF-8"
)
USER_DATA_HEADER = _wrong(
    "user-data-without-header",
    "`muster:` stands in a text that does not begin with `#cloud-config`",
    "make `#cloud-config` the first line of that text",
)
USER_DATA_TEMPLATE = _wrong(
    "user-data-template",
    "`muster:` stands in a Jinja template, whose expressions only cloud-init can fill in",
    "give `muster:` a cloud-config part of its own, without expressions",
)
USER_DATA_INCLUDE = _wrong(
    "user-data-include",
    "it includes a text from a URL, which may have a `muster:` mapping",
    "add a last cloud-config part with the mapping, or with `muster: {{}}` if there is none",
)
USER_DATA_PATCH = _wrong(
    "user-data-patch",
    "a JSON patch (`#cloud-config-jsonp`) changes `muster`",
    "write the mapping into a cloud-config part",
)
USER_DATA_MERGE = _wrong(
    "user-data-merge",
    "several parts may have a `muster:` mapping, and the last says how to merge them",
    "write the whole mapping into one part",
)
USER_DATA_SOME = _wrong(
    "user-data-launch-index",
    "its `muster:` mapping is for one instance of a launch alone (`launch-index`)",
    "write it without: every node of a cluster needs the same",
)
USER_DATA_TOML = _wrong(
    "user-data-toml",
    "it is a muster.toml, which cloud-init does not take",
    "write the same as YAML, below `#cloud-config` and `muster:`",
)
USER_DATA_YAML = _wrong("user-data-not-yaml", "it is no valid YAML", "correct that line")
USER_DATA_PLACE = _wrong(
    "user-data-misplaced",
    "`muster:` is not at the top of its cloud-config",
    "write `muster:` at the start of a line, outside of any list",
)
USER_DATA_SPELLING = _wrong(
    "user-data-misspelled",
    "it has `muster:` in other letters",
    "write `muster:` in small letters",
)
USER_DATA_SECTIONS = _wrong(
    "user-data-without-sections",
    "`muster:` is not a mapping of sections",
    "write `cluster:` and the other sections below it",
)
USER_DATA_TWICE = _wrong("user-data-key-twice", "a key stands twice", "keep one of the two")
USER_DATA_EMPTY = _wrong(
    "user-data-value-missing",
    "a key has no value",
    "give it one, in quotes if it is the word null or ~",
)
USER_DATA_TAG = _wrong(
    "user-data-yaml-tag",
    "a value has a YAML tag",
    "put the value in quotes, without the tag",
)
USER_DATA_KEY = _wrong("user-data-key-unusable", "a key is not plain text", "put the key in quotes")
USER_DATA_SIZE = _wrong(
    "user-data-mapping-too-large",
    "its `muster:` mapping refers to itself, or is too large",
    "write it without anchors and aliases",
)
