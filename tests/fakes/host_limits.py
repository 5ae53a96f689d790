"""What a host may lack that no package provides. The gate lists these skips; others fail it."""

import re
from pathlib import Path

import pytest

from release_gate import HOST_LIMITATION

_CAP_SYS_RESOURCE = 24  # <linux/capability.h>


def unless(is_available, reason):
    """Return a mark that skips a test on a host that cannot do its work."""
    return pytest.mark.skipif(not is_available, reason=HOST_LIMITATION + reason)


def needs_cap_sys_resource(purpose):
    """Some containers lack this capability, and then so do the lab's nodes."""
    effective = int(re.search(r"CapEff:\s*(\w+)", Path("/proc/self/status").read_text())[1], 16)
    return unless(effective >> _CAP_SYS_RESOURCE & 1, f"{purpose} needs CAP_SYS_RESOURCE")
