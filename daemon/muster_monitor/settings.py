"""The parts of the spec that the monitor uses, read from root's files and never from musterd.

The spec names programs that run as hacluster, which musterd must not be able to choose.
"""

import json
import os
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from muster_common.pacemaker.values import is_false
from muster_common.paths import ALERT_PROGRAMS, INHERITED_FILE, SPEC_FILE, USER_DATA_FILE

FILES = (Path(USER_DATA_FILE), Path(SPEC_FILE), Path(INHERITED_FILE))
_MENTIONS = (b"monitoring", b"alert", b"\\u", b"\\U")  # a TOML key may contain escapes
_UNNAMED = "_unnamed_"  # placeholder for a cluster name that is only in the instance's tags


class Target(NamedTuple):
    """One recipient of an `[[alert]]`, with the options and meta attributes that apply to it."""

    alert: str
    program: str
    recipient: str
    options: Mapping[str, str]
    meta: Mapping[str, str]


class Settings(NamedTuple):
    """What to publish and whom to notify. `cluster` is "" if only the instance's tags name it."""

    cluster: str = ""
    cloudwatch: bool = False
    targets: tuple[Target, ...] = ()


class Source:
    """Follows the spec's files. While they are invalid, the last valid settings stay in effect."""

    def __init__(self, files: tuple[Path, Path, Path] = FILES) -> None:
        self._files = files
        self._content: list[bytes] | None = None
        self._settings = Settings()

    def current(self) -> Settings:
        """Return the settings, loading them again if a file has changed."""
        content = [_content(path) for path in self._files]
        if content == self._content:
            return self._settings
        mentioned = any(word in text for text in content for word in _MENTIONS)
        if mentioned or self._settings != Settings():
            if not (loaded := _in_child(lambda: json.dumps(_load(*self._files)))):
                return self._settings  # the child died; the next call tries again
            if (found := json.loads(loaded)) is not None:
                cluster, cloudwatch, targets = found
                self._settings = Settings(cluster, cloudwatch, tuple(Target(*t) for t in targets))
        self._content = content
        return self._settings


def _content(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""


def _in_child(work: Callable[[], str]) -> str:
    """Return the result of `work`, "" if it crashed. The spec loader would keep 25 MiB."""
    reader, writer = os.pipe()
    pid = os.fork()
    if pid == 0:
        try:
            with open(writer, "w", encoding="utf-8") as pipe:
                pipe.write(work())
        except Exception as error:  # noqa: BLE001 (the child must not return)
            os.write(sys.stderr.fileno(), f"cannot load the spec: {error!r}\n".encode())
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader, encoding="utf-8") as pipe:
        result = pipe.read()
    return result if os.waitpid(pid, 0)[1] == 0 else ""


def _load(user_data: Path, spec_file: Path, inherited: Path) -> Settings | None:
    """Return the settings, None if the spec is invalid: musterd reports why."""
    from muster_common.errors import NoClusterError, SettingsError
    from muster_spec.spec import loader
    from muster_spec.spec.schema import Tags
    from muster_spec.spec.sections.alerts import Recipient

    # The size only has to pass validation, also with a short list of static peers.
    for tags in (Tags(size=2), Tags(_UNNAMED, 2)):
        with suppress(NoClusterError, SettingsError):
            spec = loader.load(tags, user_data, spec_file, inherited).spec
            break
    else:
        return None
    targets = (
        Target(
            alert.id,
            alert.path if alert.path[0] == "/" else ALERT_PROGRAMS + alert.path.partition(":")[2],
            each.value,
            _texts({**alert.options, **each.options}),
            _texts({**alert.meta, **each.meta}),
        )
        for alert in spec.alert
        for each in alert.recipient or (Recipient(""),)  # Pacemaker still calls it once
    )
    return Settings(
        "" if spec.cluster.name == _UNNAMED else spec.cluster.name,
        spec.monitoring.cloudwatch,
        tuple(one for one in targets if not is_false(one.meta.get("enabled", ""))),
    )


def _texts(values: Mapping[str, object]) -> dict[str, str]:
    return {k: str(v).lower() if isinstance(v, bool) else str(v) for k, v in values.items()}
