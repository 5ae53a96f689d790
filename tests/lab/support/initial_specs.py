"""The specs that `muster init` writes, for nodes that the lab launches without OpenTofu."""

import re
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from muster_demo.cluster import PRIVATE

# These need the group and the route that the module creates.
_NEEDS_MODULE = r'(?m)^(\[auto-scaling\]\nenabled =|kind = "overlay"|route_tables =).*\n'


def initial_spec(service: str, *options: str) -> str:
    """Return the muster.toml of `muster init`, with the address `PRIVATE` and no Auto Scaling."""
    with TemporaryDirectory() as folder:
        command = (Path(sys.executable).with_name("muster"), "init", service, *options)
        subprocess.run(command, cwd=folder, check=True, capture_output=True)
        [file] = Path(folder).glob("*/muster.toml")
        spec = re.sub(_NEEDS_MODULE, "", file.read_text(encoding="utf-8"))
    return re.sub(r"(?m)^private_ip = .*", f'private_ip = "{PRIVATE}"', spec)
