"""The results of earlier offline builds, by their input.

A change of one option needs the CIB of the new and of the former spec, and `apply` compares four
times. pcs runs only for the commands after the longest prefix that was built before.
"""

import hashlib
import json
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from muster_common import atomic_files
from muster_helper.cluster import offline
from muster_helper.cluster.agent_metadata import OCF
from muster_helper.system.node import Host

MOST_BYTES = 4 * 1024**2  # of all files but the two newest
_FOLDER = "builds"
# pcs, Pacemaker's tools, the fence agents and the units: an upgrade renames files in these.
_PROGRAMS = ("/usr/sbin", "/usr/lib/systemd/system", "/lib/systemd/system", "/etc/systemd/system")


def build(host: Host, draft: Path, seed: bytes, commands: Sequence[offline.Arguments]) -> None:
    """Write to `draft` what the commands make of the seed. Raises PcsRefusedError."""
    draft.write_bytes(seed)
    offline.run(
        host, draft, commands, lambda words: host.say(f"configuration: {' '.join(words[:3])}")
    )


def resume(host: Host, draft: Path, seed: bytes, commands: Sequence[offline.Arguments]) -> None:
    """Do what `build` does, from the latest stored result on, and store the new ones."""
    # Stencils are learned within one run, so a long list is kept only as a whole.
    steps = [commands] if len(commands) > offline.MANY else [[each] for each in commands]
    folder = host.paths.state / _FOLDER
    files = [folder / f"{key}.xml" for key in _chain_keys(host, seed, steps)]
    done, content = _find_latest(files)
    draft.write_bytes(content or seed)
    for step, file in zip(steps[done:], files[done:], strict=True):
        build(host, draft, draft.read_bytes(), step)
        with suppress(OSError):  # a full disk only makes the next build slower
            folder.mkdir(mode=0o700, exist_ok=True)
            atomic_files.replace(file, draft.read_bytes(), 0o600)
    with suppress(OSError):
        _prune(folder)


def _chain_keys(
    host: Host, seed: bytes, steps: Sequence[Sequence[offline.Arguments]]
) -> Iterator[str]:
    """Yield a digest for each step, which covers all that its result depends on."""
    digest = hashlib.sha256(seed)
    digest.update(json.dumps([host.read(host.paths.corosync_conf), *_stamp_tools(host)]).encode())
    for step in steps:
        digest.update(json.dumps(step).encode())
        yield digest.hexdigest()


def _stamp_tools(host: Host) -> Iterator[tuple[str, int]]:
    """Yield the times that change with pcs or an agent, whose metadata supplies defaults."""
    agents = sorted(host.paths.below(f"{OCF}/resource.d").glob("*/*"))
    for path in (*map(host.paths.below, _PROGRAMS), *agents):
        with suppress(OSError):
            yield str(path), path.stat().st_ctime_ns


def _find_latest(files: Sequence[Path]) -> tuple[int, bytes]:
    """Return how many steps have a stored result, and that result."""
    for done in range(len(files), 0, -1):
        with suppress(OSError):
            content = files[done - 1].read_bytes()
            if content.rstrip().endswith(b"</cib>"):
                os.utime(files[done - 1])
                return done, content
    return 0, b""


def _prune(folder: Path) -> None:
    """Remove the files that were not used for longest, and what a crash has left."""
    stats = {file: file.stat() for file in folder.iterdir()}
    size = 0
    for rank, file in enumerate(sorted(stats, key=lambda each: -stats[each].st_mtime_ns)):
        size += stats[file].st_size
        if file.suffix != ".xml" or (rank >= 2 and size > MOST_BYTES):
            file.unlink()
