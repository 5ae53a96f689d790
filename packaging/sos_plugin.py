"""Adds muster's report to `sos report`. Runs on the system Python, which is 3.6 on RHEL 8."""

from sos.report.plugins import (  # type: ignore[import-not-found]  # the package sos brings it
    DebianPlugin,
    Plugin,
    RedHatPlugin,
    UbuntuPlugin,
)


class Muster(Plugin, RedHatPlugin, DebianPlugin, UbuntuPlugin):  # type: ignore[misc]
    """The plugin. Each command redacts its own secrets."""

    short_desc = "muster, which forms Pacemaker clusters on EC2"
    plugin_name = "muster"
    profiles = ("cluster",)
    packages = ("muster",)

    def setup(self) -> None:
        """Register the commands."""
        archive = self.get_cmd_output_path() + "/muster-report.tar.gz"  # it creates the directory
        self.add_cmd_output(
            [
                "muster status",
                "muster history",
                "muster report --from 3d --output " + archive,
            ]
        )
