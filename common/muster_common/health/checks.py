"""The syntax and the defaults of a health check, for the spec and for the agents that run it.

A monitor loads this module every few seconds, so it imports nothing.
"""

SERVICE_AGENT = "ocf:muster:service"  # runs a systemd unit, and its check
CHECK_AGENT = "ocf:muster:health"  # runs the check of a resource with another agent

INTERVAL = 2  # seconds, as are the following
TIMEOUT = 2
START_TIMEOUT = 100  # Pacemaker's recommendation for a unit
# Of a unit's start and stop: it leaves the decision to the unit's own timeouts.
UNIT_TIMEOUT = 990
STOP_WAIT = UNIT_TIMEOUT + 210  # for a command that waits until such a unit and its group have left
KILL_AFTER = 3
FAILURES = 3

COMMAND, TCP = "command", "tcp"
_PORTS = {"http": 80, "https": 443, TCP: 0}
_EXPECTED = "write http://HOST[:PORT]/PATH, https://HOST[:PORT]/PATH, tcp://HOST:PORT or a command"
_UNIT_SUFFIXES = (".service", ".socket", ".mount", ".timer", ".path")  # Pacemaker keeps these
_BASH_SYNTAX = (
    "&>",
    "|&",
    "<<<",
    "<(",
    ">&/",
    ">& /",
    " [[ ",
    " (( ",
    " == ",
    " $'",
    " source ",
    " pipefail",
    " echo -e",
    " echo -ne",
)


class Target:
    """A parsed check.

    Attributes:
        kind: `http`, `https`, `tcp` or `command`.
        text: the check as written.
        authority: host and port as written, for the Host header.
        host, port, path: the parts of a URL.

    Raises:
        ValueError: the text is no valid check; the message says why, without quoting it.
    """

    def __init__(self, text: str) -> None:
        self.text, self.kind = text.strip(), COMMAND
        self.authority, self.host, self.port, self.path = "", "", 0, ""
        if not self.text:
            raise ValueError(f"it is empty; {_EXPECTED}")
        if not self.text.isprintable():
            raise ValueError("it must be one line without control characters")
        word = self.text.split()[0]
        scheme, colon, rest = word.partition(":")
        if colon and scheme.isalnum() and (rest.startswith("/") or scheme.lower() in _PORTS):
            self._parse_url(scheme.lower(), self.text[len(scheme) + 1 :])
        elif word.isdecimal() or (colon and "=" not in word and rest[:1].isdecimal()):
            raise ValueError(f"it lacks a scheme; {_EXPECTED}")

    def _parse_url(self, scheme: str, rest: str) -> None:
        if scheme not in _PORTS or not rest.startswith("//"):
            raise ValueError(_EXPECTED)
        if " " in rest or not rest.isascii():
            raise ValueError("write only the URL, and percent-encode its special characters")
        rest = rest[2:].partition("#")[0]
        end = min((rest.index(mark) for mark in "/?" if mark in rest), default=len(rest))
        self.kind, self.authority = scheme, rest[:end]
        self.path = "/" + rest[end:].removeprefix("/")
        if "@" in self.authority:
            raise ValueError(
                "the CIB must hold no password; use a command that reads it from a file"
            )
        host, colon, port = self.authority.rpartition(":")
        if not colon or port.endswith("]"):
            host, port = self.authority, str(_PORTS[scheme])
        is_ipv6 = host.startswith("[") and host.endswith("]")
        self.host = host[1:-1] if is_ipv6 else host
        labels = self.host.replace(":", "0") if is_ipv6 else self.host
        if not all(map(_is_label, labels.removesuffix(".").split("."))):
            raise ValueError("it has no valid host")
        if not (port.isdecimal() and len(port) <= 5 and 0 < int(port) < 2**16):
            raise ValueError("it needs a port from 1 to 65535")
        if scheme == TCP and self.path != "/":
            raise ValueError("tcp://HOST:PORT takes no path")
        self.port = int(port)


def is_off(text: str) -> bool:
    """Return True for a value of `health` that means no check."""
    return text.strip().lower() in {"false", "none", "off", "no"}


def shell_for(command: str) -> str:
    """Return the shell for a command. Debian's sh rejects Bash's syntax, or misreads it."""
    unquoted = " " + strip_quoted(command).replace(";", " ")
    needs_bash = "/dev/tcp/" in command or any(each in unquoted for each in _BASH_SYNTAX)
    return "/bin/bash" if needs_bash else "/bin/sh"


def strip_quoted(command: str) -> str:
    """Return a command without what is quoted or escaped; each opening quote stays."""
    unquoted, quote, characters = "", "", iter(command)
    for each in characters:
        if each == "\\" and quote != "'":
            next(characters, "")
        elif quote:
            quote = "" if each == quote else quote
        else:
            unquoted += each
            quote = each if each in "'\"" else ""
    return unquoted


def _is_label(label: str) -> bool:
    return len(label) < 64 and label.replace("-", "0").replace("_", "0").isalnum()


def is_unit_name(name: str) -> bool:
    """Return False for a path or a pattern, which systemctl would accept too."""
    return bool(name) and all(each.isalnum() or each in ":-_.@\\" for each in name)


def unit_name(name: str) -> str:
    """Return the full name of the unit that `systemd:NAME` means, as Pacemaker completes it."""
    unit = name if name.endswith(_UNIT_SUFFIXES) else f"{name}.service"
    return unit.replace("@.", "@pacemaker.")
