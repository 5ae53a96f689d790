"""Reads user data, writes its `muster:` mapping for musterd, and logs the result in one line.

Without a mapping the file is removed. Unreadable user data is not the same as none: the file then
has a table `[unreadable]` with a message code, and musterd reports it and founds no cluster. A
table `[awaited]` makes musterd wait for /etc/muster/muster.toml. Comments at the top list mistakes
that prevent only a founding.

An upgrade saves the file, because a node cannot convert its user data. The saved file stands in for
user data that is not plain UTF-8 text, until the first boot with user data that can be read.
"""

import argparse
import sys
import time
import traceback
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files
from muster_common.host import notify
from muster_common.paths import KEPT_USER_DATA, SPEC_FILE
from muster_common.text import toml_writer
from muster_common.text.toml_text import NOTE
from muster_user_data import mapping, metadata
from muster_user_data.refusals import Refusal, SilentError, UserDataError

DEADLINE = 10.0  # seconds, all attempts together: this blocks the boot
PAUSE = 5.0  # seconds between retries while the metadata service does not respond
UNREADABLE = "[unreadable]\n"  # header of a file that explains why there is no mapping
_NOT_PLAIN = {Refusal.ENCODING, Refusal.FENCE, Refusal.PASTED}


def _write(path: Path, text: str) -> None:
    atomic_files.replace(path, text.encode(), 0o640)


def has_mapping(path: Path) -> bool:
    """Return True if an earlier run left a mapping there."""
    try:
        return not path.read_text(encoding="utf-8", errors="replace").startswith(UNREADABLE)
    except FileNotFoundError:
        return False


def refusal(error: UserDataError) -> str:
    """Return the file that keeps musterd from founding a cluster without its spec."""
    return toml_writer.format_compact({"unreadable": {"code": error.code.value, **error.params}})


def put(output: Path, endpoint: str, spec_file: Path, saved: Path | None = None) -> str:
    """Update the file from user data; return a line for the log.

    Args:
        output: the file that musterd reads.
        endpoint: the metadata service.
        spec_file: /etc/muster/muster.toml, which cloud-init may have written already.
        saved: the output as it was at the last upgrade; the file may not exist.

    Raises:
        UserDataError: it is unusable. The file records why, unless it has an earlier mapping.
    """
    kept = has_mapping(output)
    if not output.exists():
        # Written first, in case this process is killed.
        _write(output, refusal(SilentError(Refusal.UNFINISHED)))
    try:
        reading = mapping.reading(metadata.read(endpoint, DEADLINE))
        if saved and saved.exists():
            if reading.errors and reading.errors[0].code in _NOT_PLAIN:
                note = f"{NOTE}{Refusal.KEPT};{reading.errors[0].problem().why}\n"
                _write(output, note + saved.read_text(encoding="utf-8"))
                return f"wrote {output} from {saved}\n{reading.errors[0]}"
            if not reading.errors:
                with suppress(OSError):  # a read-only disk must not cost the node its spec
                    atomic_files.remove(saved)
        found = reading.mapping()
        if reading.boot.awaited and not spec_file.exists():
            found = {**(found or {}), "awaited": {}}
        mistakes = [*reading.mistakes, *reading.boot.mistakes]
        if found is not None or mistakes:
            notes = (f"{NOTE}{each.code};{each.params['where']}\n" for each in mistakes)
            _write(output, "".join(notes) + toml_writer.format_compact(found or {}))
            return "\n".join((f"wrote {output} from user data", *map(str, mistakes)))
    except Exception as error:  # noqa: BLE001 - whatever it is, it is no empty answer
        known = error if isinstance(error, UserDataError) else _unexpected_error(error)
        if not kept:
            _write(output, refusal(known))
        raise known from None
    output.unlink(missing_ok=True)
    return "user data has no muster mapping"


def _unexpected_error(error: Exception) -> UserDataError:
    # The exception's message may contain the cluster token; its traceback does not.
    print("".join(traceback.format_tb(error.__traceback__)), file=sys.stderr)
    return UserDataError(Refusal.READER_FAILED)


def main(arguments: list[str] | None = None) -> int:
    """Fetch, convert and write the mapping.

    If the metadata service does not respond and no earlier run left a mapping, retry indefinitely:
    musterd waits for the response, the boot does not.
    """
    parser = argparse.ArgumentParser(prog="muster-user-data")
    parser.add_argument("--output", type=Path, required=True, metavar="FILE")
    parser.add_argument("--endpoint", default=metadata.ENDPOINT, metavar="HOST[:PORT]")
    parser.add_argument("--spec-file", type=Path, default=Path(SPEC_FILE), metavar="FILE")
    options = parser.parse_args(arguments)
    last_error = ""
    while True:
        try:
            print(put(options.output, options.endpoint, options.spec_file, Path(KEPT_USER_DATA)))
        except SilentError as error:
            if has_mapping(options.output):
                print(f"error: {error}", file=sys.stderr)
                return 1
            if last_error != str(error):
                last_error = str(error)
                print(f"error: {last_error}", file=sys.stderr, flush=True)
            notify.send(b"READY=1")
            time.sleep(PAUSE)
        except (UserDataError, OSError) as error:
            print(f"error: {error}", file=sys.stderr)
            return 1
        else:
            notify.send(b"READY=1")
            return 0


if __name__ == "__main__":
    sys.exit(main())
