"""Where the agent records the work of its unit."""

from pathlib import Path

from muster_agent import ocf
from muster_common.host import unit_work


def record_path() -> Path:
    """Return the file of the current resource; the agent's shell script looks for it too."""
    return Path(ocf.STATE, unit_work.RECORD.format(resource=ocf.resource()))
