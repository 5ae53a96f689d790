"""The commands that the sos plugin collects exist. A lab test runs sos itself."""

import runpy
import sys
from pathlib import Path
from types import ModuleType

import pytest

from muster.cli.main import VERBS

PLUGIN = Path(__file__).resolve().parents[2] / "packaging" / "sos_plugin.py"


class Sos:
    """What a plugin of sos inherits, as far as this one needs it."""

    commands: list[str]

    def get_cmd_output_path(self) -> str:
        """With a name, sos would make a folder of that name."""
        return "/sos"

    def add_cmd_output(self, commands: list[str]) -> None:
        self.commands = commands


def test_every_installed_command_belongs_to_muster(monkeypatch: pytest.MonkeyPatch) -> None:
    plugins = ModuleType("sos.report.plugins")
    systems = ("RedHatPlugin", "DebianPlugin", "UbuntuPlugin")
    for name, kind in {"Plugin": Sos, **{each: type(each, (), {}) for each in systems}}.items():
        setattr(plugins, name, kind)
    for name, module in {"sos": ModuleType("sos"), "sos.report": ModuleType("r")}.items():
        monkeypatch.setitem(sys.modules, name, module)
    monkeypatch.setitem(sys.modules, "sos.report.plugins", plugins)
    plugin = runpy.run_path(str(PLUGIN))["Muster"]()
    plugin.setup()
    verbs = {command.split()[1] for command in plugin.commands}
    assert verbs <= VERBS.keys()
    assert not verbs & {"config", "export", "plan"}, "only the report hides a check's arguments"
    assert plugin.commands[-1].endswith(" --output /sos/muster-report.tar.gz")
