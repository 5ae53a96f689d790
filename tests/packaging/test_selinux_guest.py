"""No gate boots the SELinux guest, so a moved module must not break it unnoticed."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def test_modules_whose_timeouts_the_guest_extends_exist():
    script = (ROOT / "tests/selinux/guest/steps.sh").read_text()
    folder, listed = re.search(r"agent=(\S+)\s+set -- (.*?)\n +sed", script, re.DOTALL).groups()
    paths = listed.replace("$agent", folder).replace("\\", "").split()
    missing = [x for x in paths if not any((ROOT / y / x).exists() for y in ("common", "daemon"))]
    assert paths
    assert missing == []
