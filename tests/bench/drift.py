"""CPU time of a drift check: parse both CIBs, generate the commands, read and compare.

Every tenth resource has drifted. Exits with 1 if 1,000 resources take more than 15 times as long as
100, or more than `MOST` times as long as parsing the CIBs alone.
"""

import sys
import time
from xml.etree import ElementTree

from generated_specs import compared, made
from muster_spec.spec.loader import of_tables

MOST = 30


def seconds(count: int) -> tuple[float, float]:
    """Return the best of five runs, and of their parsing."""
    operations = {name: {"timeout": "20s"} for name in ("start", "stop", "monitor", "reload")}
    common = {"agent": "ocf:pacemaker:Dummy", "options": {"fake": 1}, "operations": operations}
    spec = of_tables(
        {
            "cluster": {"name": "web", "size": 3},
            "resource": [{"id": f"r{n}", "group": f"g{n // 5}", **common} for n in range(count)],
            "constraint": [
                {"type": "location", "resource": f"g{n}", "node": "a"} for n in range(count // 5)
            ],
        }
    )
    root = made(spec)
    wanted = ElementTree.tostring(root)
    for each in root.findall(".//nvpair[@name='fake']")[::10]:
        each.set("value", "2")
    live, times, parsing = ElementTree.tostring(root), [], []
    for _ in range(5):
        start = time.process_time()
        cibs = ElementTree.fromstring(live), ElementTree.fromstring(wanted)
        parsing.append(time.process_time() - start)
        found = compared(spec, *cibs)
        times.append(time.process_time() - start)
        assert len(found.differences) == count // 10
    return min(times), min(parsing)


if __name__ == "__main__":
    (small, _), (large, parsing) = seconds(100), seconds(1000)
    print(f"drift: 100 resources {small:.3f} s, 1,000 {large:.3f} s, ratio {large / small:.1f}")
    print(f"drift: that is {large / parsing:.1f} times as long as parsing the CIBs")
    sys.exit(large > MOST * parsing or large > 15 * small)
