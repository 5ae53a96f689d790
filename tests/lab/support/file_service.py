"""A service that keeps files in a directory, and a client that stores twenty a second."""

import json
from itertools import groupby
from pathlib import Path

from muster_bench import commits

UNIT, PORT, DIRECTORY = "files", 8080, "/var/lib/files"
PACKAGES = ("kmod", "nfs-common")

# Each of its lives writes its own name into `lives` ten times a second. It keeps nothing open in
# the directory, so it does not prevent an unmount.
_SERVER = f"""\
import http.server, json, os, pathlib, socket, threading, time

TOP = pathlib.Path("{DIRECTORY}")

class Handler(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        with open(TOP / "stored" / str(int(self.path[1:])), "wb") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])))
            file.flush()
            os.fsync(file)
        self.answer(None)

    def do_GET(self):
        if self.path != "/all":
            return self.answer(socket.gethostname())
        files = (each for each in TOP.rglob("*") if each.is_file())
        self.answer(dict((str(each.relative_to(TOP)), each.read_text()) for each in files))

    def answer(self, value):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def log_message(self, *_):
        pass

def live(name):
    while True:
        with open(TOP / "lives", "a") as file:
            print(name, file=file)
        time.sleep(0.1)

threading.Thread(target=live, args=(f"{{socket.gethostname()}}@{{time.time()}}",)).start()
http.server.ThreadingHTTPServer(("", {PORT}), Handler).serve_forever()
"""

UNPACK = f"""\
#!/bin/sh
set -eu
id files || useradd --system --uid 800 files
install -d -o files -g files -m 750 {DIRECTORY} {DIRECTORY}/stored
hostname > {DIRECTORY}/installed-on
cat > /usr/local/bin/files <<'END'
{_SERVER}END
cat > /etc/systemd/system/{UNIT}.service <<'END'
[Service]
User=files
ExecStart=/usr/bin/python3 /usr/local/bin/files
[Install]
WantedBy=multi-user.target
END
"""


def storing(lab, host):
    """Store numbered files from the bastion while the block runs; each holds its number."""
    return commits.committing(
        lab, [f"{host}:{PORT}"], {}, Path(__file__).with_name("file_client.py"), ""
    )


def _get(lab, host, path):
    curl = ("curl", "--fail", "--silent", "--connect-timeout", "6", "--retry", "5")
    return json.loads(lab.outside(*curl, "--retry-all-errors", f"{host}:{PORT}{path}").stdout)


def holder(lab, host):
    """Return the node that answers."""
    name = _get(lab, host, "/")
    return next(node for node in lab.nodes() if node.hostname == name and node.state == "running")


def verified(lab, host, seen):
    """Assert that no acknowledged file is lost and no two lives overlap; return all files."""
    numbers = [str(row.number) for row in seen.acknowledged()]
    files = _get(lab, host, "/all")
    assert [each for each in numbers if files.get(f"stored/{each}") != each] == []
    lives = [name for name, _ in groupby(files["lives"].split("\n")[:-1])]
    assert len(lives) == len(set(lives)), lives
    return files
