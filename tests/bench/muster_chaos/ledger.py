#!/usr/bin/python3
"""A service that stores numbers (`serve FILE`), and its client (`write ADDRESS`).

Files in /run/ledger hold seconds: `delay` for an answer, `flush` for a stop, and `doom` until a
start fails. It runs in the lab, with the image's Python.
"""

import http.client
import itertools
import os
import signal
import sys
import time
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


def pause(name):
    with suppress(OSError, ValueError):
        time.sleep(float(Path("/run/ledger", name).read_text(encoding="ascii")))
        return True
    return False


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        pause("delay")
        if number := self.path[1:]:
            with Path(sys.argv[2]).open("a", encoding="ascii") as file:
                # The padding makes a full disk felt at once.
                file.write(f"\n{number}".ljust(1024))
                file.flush()
                os.fsync(file.fileno())
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def stop(*_):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    pause("flush")
    print(f"[{os.getpid()}] the system is shut down", flush=True)
    os._exit(0)


def serve():
    if pause("doom"):
        sys.exit(1)
    signal.signal(signal.SIGTERM, stop)
    server = ThreadingHTTPServer(("", 80), Handler)
    server.handle_error = lambda *_: None
    print(f"[{os.getpid()}] the system is ready", flush=True)
    server.serve_forever()


def write():
    for number in itertools.count(time.time_ns() // 1000):
        connection = http.client.HTTPConnection(sys.argv[2], timeout=0.3)
        with closing(connection), suppress(OSError, http.client.HTTPException):
            connection.request("GET", f"/{number}")
            connection.sock.settimeout(4.5)
            if connection.getresponse().status == http.client.OK:
                print(number, time.time(), flush=True)
        time.sleep(0.1)


if __name__ == "__main__":
    {"serve": serve, "write": write}[sys.argv[1]]()
