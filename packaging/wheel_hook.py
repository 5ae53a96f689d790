"""Hatch's build hook: puts the Terraform module and the Packer template into the wheel."""

from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class BundleHook(BuildHookInterface):
    """Copies what bundle.txt lists, and so no state or provider that lies beside the module."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Name the files. An editable installation reads them from the checkout."""
        if version == "editable":
            return
        source = Path(self.root, "packaging")
        patterns = Path(self.root, "client/muster/init/bundle.txt").read_text("utf-8").split()
        for path in sorted(path for pattern in patterns for path in source.glob(pattern)):
            target = Path("muster/init/bundled", path.relative_to(source))
            build_data["force_include"][str(path)] = target.as_posix()
