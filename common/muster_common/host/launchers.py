"""Recognizes the programs by which a unit starts work outside its control group."""

import re
from contextlib import suppress
from pathlib import Path

from muster_common.host.unit_state import State

SESSION, ENGINE, MANAGER = "session", "engine", "manager"
_ENGINES = r"(?:docker|podman)(?:-compose)?|nerdctl"
_PROGRAMS = {
    SESSION: r"su|runuser|sudo",  # pam_systemd moves their child into a session's scope
    ENGINE: rf"{_ENGINES}|ctr|runc|crun|lxc|lxc-start|incus|virsh|machinectl|systemd-run|cgexec",
    MANAGER: r"supervisorctl|pm2|systemctl(?: --\S+)* (?:re)?start",
}
_SCRIPT_BYTES = 1 << 16
# Anything else may be on a mount that hangs.
_SCRIPT = re.compile(r"(?<!\S)/(?:usr|etc|opt|bin|sbin|srv|home|root)/\S+")


def used_by(state: State) -> set[str]:
    """Return the kinds of launchers in a unit's commands, and in the scripts that they name."""
    text = "\n".join(state.commands("ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"))
    text = "\n".join((text, *map(_read_script, _SCRIPT.findall(text))))
    word = r"""(?:^|[\s;&|(`"'=]|bin/)(?:{})(?:[\s"']|$)"""
    return {kind for kind, names in _PROGRAMS.items() if re.search(word.format(names), text)}


def engine_confirms_stop(state: State) -> bool:
    """Return True if a stop command calls a container engine, and fails the unit if it fails."""
    command = rf"argv\[\]=(?:\S*/)?(?:{_ENGINES}) (?:\S+ )*?(?:stop|down|rm) .*ignore_errors=no"
    return re.search(command, state["ExecStop"]) is not None


def _read_script(name: str) -> str:
    with suppress(OSError):
        if Path(name).is_file():
            with open(name, "rb") as file:
                if file.read(2) == b"#!" or name.endswith((".sh", ".py")):
                    return re.sub(r"(?m)^\s*#.*", "", file.read(_SCRIPT_BYTES).decode("latin-1"))
    return ""
