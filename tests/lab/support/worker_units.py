"""Units that behave like awkward real ones, and their resources."""

from collections.abc import Iterable

WORKER, SETTINGS, UNITS = "/usr/local/bin/worker", "/run/worker", "/etc/systemd/system"
_WANTED = "[Install]\nWantedBy=multi-user.target\n"
# The file `flush` in SETTINGS holds the seconds that a worker needs to stop.
_PROGRAM = f"""#!/usr/bin/python3
import http.server, os, pathlib, signal, socket, sys, time
name, port, folder = sys.argv[1], int(sys.argv[2]), pathlib.Path("{SETTINGS}")

def flush_seconds():
    try:
        return float((folder / "flush").read_text() or 0)
    except FileNotFoundError:
        return 0

def stop(*_):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    began = time.time()
    while time.time() < began + flush_seconds():
        time.sleep(0.5)
    (folder / f"{{name}}.flushed").touch()
    os._exit(0)

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
    def log_message(self, *_):
        pass

folder.mkdir(exist_ok=True)
signal.signal(signal.SIGTERM, stop)
is_activated = "LISTEN_FDS" in os.environ
server = http.server.ThreadingHTTPServer(("", port), Handler, not is_activated)
server.handle_error = lambda *_: None
if is_activated:
    server.socket = socket.socket(fileno=3)
server.serve_forever()
"""
_TOOLS = {
    WORKER: _PROGRAM,
    "/usr/local/bin/halt-worker": """#!/bin/sh
pkill -f "^/usr/bin/python3 .*worker $1 "
while pgrep -f "^/usr/bin/python3 .*worker $1 " > /dev/null; do sleep 1; done
""",
    # A vendor's daemon and its client, which muster cannot know by name.
    "/usr/local/bin/vendord": f"""#!/bin/sh
mkfifo /run/vendord; exec 3<> /run/vendord
while read -r name port <&3; do {WORKER} "$name" "$port" & done
""",
    "/usr/local/bin/vendorctl": '#!/bin/sh\necho "$@" > /run/vendord; exec sleep infinity\n',
    f"{UNITS}/vendord.service": f"[Service]\nExecStart=/usr/local/bin/vendord\n{_WANTED}",
}

# The [Service] sections; {run} is the worker's command line, and {port} its port.
_PLAIN = "ExecStart={run}\n"
_HALT = "ExecStop=/usr/local/bin/halt-worker %N\n"
OUTSIDE = {
    # Like podman: the work descends from the unit.
    "scope": "ExecStart=/bin/sh -c 'systemd-run --scope {run} & wait'\n" + _HALT,
    # Like Docker: a daemon starts the work, and the unit has only a client.
    "client": "ExecStart=/usr/bin/systemd-run --wait --collect {run}\n" + _HALT,
    # Like `su - oracle -c dbstart`: the unit has no process.
    "detached": "Type=oneshot\nRemainAfterExit=yes\n"
    "ExecStart=/usr/bin/systemd-run --scope su - root -c 'setsid -f {run}'\n" + _HALT,
    "vendor": "ExecStart=/usr/local/bin/vendorctl %N {port}\n" + _HALT,
}
TRIGGERED = dict.fromkeys(("by-socket", "by-timer", "by-timer-native"), _PLAIN)
_SERVICES = OUTSIDE | TRIGGERED
PORTS = {name: port for port, name in enumerate(_SERVICES, 9000)}
_TIMER = f"[Timer]\nOnCalendar=*:*:0/3\nAccuracySec=1s\n{_WANTED}"
TRIGGERS = {
    "by-socket.socket": f"[Socket]\nListenStream={PORTS['by-socket']}\n{_WANTED}",
    "by-timer.timer": _TIMER,
    "by-timer-native.timer": _TIMER,
}
FILES = {
    **_TOOLS,
    **{
        f"{UNITS}/{name}.service": "[Service]\n"
        + _SERVICES[name].format(run=f"{WORKER} {name} {port}", port=port)
        for name, port in PORTS.items()
    },
    **{f"{UNITS}/{name}": text for name, text in TRIGGERS.items()},
}

# A failed stop keeps the resource where it is, which takes less time than a fence.
_OUTSIDE_KEYS = """meta.migration-threshold = 1
operations.stop = { timeout = "30s", on-fail = "block" }
"""
_KEYS = {
    **dict.fromkeys(OUTSIDE, _OUTSIDE_KEYS),
    "by-socket": f'health = "http://localhost:{PORTS["by-socket"]}/"\n',
    "by-timer-native": "native_agent = true\n",
}
RESOURCES = "".join(
    f'[[resource]]\nid = "{name}"\nagent = "systemd:{name}"\ndata = []\n{_KEYS.get(name, "")}'
    for name in _SERVICES
)


def patterns(names: Iterable[str]) -> dict[str, str]:
    """Return the witness's pattern for each worker."""
    return {name: f"/usr/bin/python3 {WORKER} {name} " for name in names}
