"""Reads user data, writes what it says for musterd, and says in one line what was done.

User data without the mapping, or none at all, removes the file. What could not be read is no empty
answer: until there is one, the file holds a table `[unreadable]` with the code of a message, and
musterd founds nothing and says why.
A table `[awaited]` has it wait for /etc/muster/muster.toml.
"""

import argparse
import os
import socket
import sys
import time
import traceback
from pathlib import Path

from muster_user_data import mapping, metadata, toml
from muster_user_data.refusals import Refusal, SilentError, UserDataError

DEADLINE = 10.0  # seconds, all attempts together: the boot waits for this
PAUSE = 5.0  # seconds until the next look at a metadata service that gave no answer
SPEC_FILE = Path("/etc/muster/muster.toml")
UNREADABLE = "[unreadable]\n"  # how a file begins that tells why there is no mapping


def replace(path: Path, text: str) -> None:
    """Write the file as a whole, mode 0640."""
    beside = path.with_name(path.name + ".new")
    beside.unlink(missing_ok=True)
    descriptor = os.open(beside, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o640)
    with os.fdopen(descriptor, "w", encoding="utf-8") as file:
        file.write(text)
    beside.rename(path)


def usable(path: Path) -> bool:
    """Return True if an earlier run left a mapping there."""
    try:
        return not path.read_text(encoding="utf-8", errors="replace").startswith(UNREADABLE)
    except FileNotFoundError:
        return False


def refusal(error: UserDataError) -> str:
    """Return the file that keeps musterd from founding a cluster without its spec."""
    return toml.document({"unreadable": {"code": error.code.value, **error.params}})


def put(output: Path, endpoint: str, spec_file: Path) -> str:
    """Have the file say what the user data says; return in words what was done.

    Args:
        output: the file that musterd reads.
        endpoint: the metadata service.
        spec_file: /etc/muster/muster.toml, which cloud-init may have written already.

    Raises:
        UserDataError: it cannot be used; with which, or why, is known to the file as well.
    """
    kept = usable(output)
    if not output.exists():
        # First of all: a killed process has no moment to say so.
        replace(output, refusal(SilentError(Refusal.UNFINISHED)))
    try:
        user_data = metadata.read(endpoint, DEADLINE)
        found = mapping.read(user_data)
        if mapping.makes_spec_file(user_data) and not spec_file.exists():
            found = {**(found or {}), "awaited": {}}
        if found is not None:
            replace(output, toml.document(found))
            return f"wrote {output} from user data"
    except Exception as error:  # noqa: BLE001 - whatever it is, it is no empty answer
        known = error if isinstance(error, UserDataError) else _unforeseen(error)
        if not kept:
            replace(output, refusal(known))
        raise known from None
    output.unlink(missing_ok=True)
    return "user data has no muster mapping"


def _unforeseen(error: Exception) -> UserDataError:
    # Its own words may quote the cluster token; the lines of code where it arose do not.
    print("".join(traceback.format_tb(error.__traceback__)), file=sys.stderr)
    return UserDataError(Refusal.READER_FAILED)


def ready() -> None:
    """Tell systemd that the boot may go on (sd_notify(3))."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if address:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.connect(address.replace("@", "\0", 1) if address[0] == "@" else address)
            sender.sendall(b"READY=1")


def main(arguments: list[str] | None = None) -> int:
    """Read, translate, write.

    While the metadata service is silent and no earlier run left a mapping, it is asked for ever:
    musterd waits for the answer, the boot does not.
    """
    parser = argparse.ArgumentParser(prog="muster-user-data")
    parser.add_argument("--output", type=Path, required=True, metavar="FILE")
    parser.add_argument("--endpoint", default=metadata.ENDPOINT, metavar="HOST[:PORT]")
    parser.add_argument("--spec-file", type=Path, default=SPEC_FILE, metavar="FILE")
    options = parser.parse_args(arguments)
    said = ""
    while True:
        try:
            print(put(options.output, options.endpoint, options.spec_file))
        except SilentError as error:
            if usable(options.output):
                print(f"error: {error}", file=sys.stderr)
                return 1
            if said != str(error):
                said = str(error)
                print(f"error: {said}", file=sys.stderr, flush=True)
            ready()
            time.sleep(PAUSE)
        except (UserDataError, OSError) as error:
            print(f"error: {error}", file=sys.stderr)
            return 1
        else:
            ready()
            return 0


if __name__ == "__main__":
    sys.exit(main())
