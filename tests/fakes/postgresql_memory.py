"""Releases the shared memory of killed servers, as only a restart in the same directory would."""

import re
import signal
import subprocess
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import NamedTemporaryFile

from muster_agent.postgresql import processes

# In /proc/PID/maps: the id of a System V segment, or a file.
MAPPED = rb"(?<= )\d+(?= +/SYSV)|/dev/shm/PostgreSQL\.\d+"


@contextmanager
def releasing(monkeypatch):
    """Note what each process has mapped before it is killed, and release that at the end."""
    send = processes.send

    def note_and_send(pids, number):
        pids = [*pids]
        for pid in pids if number == signal.SIGKILL else ():
            with suppress(OSError), Path(notes.name).open("ab") as file:
                maps = Path(f"/proc/{pid}/maps").read_bytes()
                file.write(b"".join(name + b"\n" for name in re.findall(MAPPED, maps)))
        send(pids, number)

    # A file, because the agents' jobs are forks.
    with NamedTemporaryFile("r", prefix="muster-pg-memory-") as notes:
        monkeypatch.setattr(processes, "send", note_and_send)
        try:
            yield
        finally:
            for name in {*notes.read().split()}:
                if name.isdecimal():
                    subprocess.run(["ipcrm", "--shmem-id", name], capture_output=True, check=False)
                else:
                    Path(name).unlink(missing_ok=True)
