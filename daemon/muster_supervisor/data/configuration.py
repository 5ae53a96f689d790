"""The paths in a service's configuration files, such as the shares of a file server."""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from muster_common.host.unit_state import State
from muster_supervisor.data import contents, files, names
from muster_supervisor.data.layout import MountMap, ObservedService
from muster_supervisor.data.look import resolve

PROPERTIES = ("EnvironmentFiles", "PIDFile")
_FILES, _ENTRIES, _SIZE, _PATHS = 20, 200, 64 * 1024, 100
_COMMENT = re.compile(r"(?m)^\s*(?:[#;]|//).*")
_PATH = re.compile(r"""(?:^|[\s="':>])(/[\w.@+-][\w./@+-]*)""")  # up to a variable, such as %U


def find_paths(
    service: ObservedService, states: Sequence[State], places: Iterable[str], node: MountMap
) -> list[str]:
    """Return those that lead to the node's own disks; `places` are the service's directories."""
    # The unit smbd has its settings in /etc/samba.
    related = [x for state in states for x in files.find_paths(" ".join(state.words(*PROPERTIES)))]
    related += [entry.directory for entry in service.directories]
    words = {service.unit.rpartition(".")[0], *(x for path in related for x in path.split("/")[2:])}
    tops = [f"/etc/{word}" for word in sorted(words - {"", ".", "..", "default", "sysconfig"})]
    folders = [*tops, *(each for each in places if names.is_below(each, "/etc"))]
    listed = (entry.path for entry in files.Walk(folders).advance(_ENTRIES, node.is_local))
    candidates = (*(f"{top}.conf" for top in tops), *filter(names.is_settings, listed))
    named = dict.fromkeys(x for file in islice(candidates, _FILES) for x in _read_paths(file, node))
    real = (resolve(path, node) for path in islice(filter(node.is_local, named), _PATHS))
    return [
        path
        for path in dict.fromkeys(real)
        if node.is_local(path) and not (names.is_shared(path) or names.is_ignored(path))
    ]


def _read_paths(file: str, node: MountMap) -> Iterator[str]:
    text = os.fsdecode(contents.read_head(file, _SIZE)) if node.is_local(file) else ""
    return map(os.path.normpath, _PATH.findall(_COMMENT.sub("", text)))
