"""`make bench-resources`: a two-node cluster with the maximum number of resources.

Founds it, then times each command that handles all resources. Fails if any of them fails.
"""

import gzip
import json
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import large_specs
from muster_bench import options
from muster_bench.rounds import load
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package
from muster_spec.plan.validate import MOST_RESOURCES
from observe import ids, spec_as_user_data, status, tags, wait_for

PATIENCE = 1800.0  # seconds; Pacemaker probes and starts every resource
SPEC_FILE = "/etc/muster/muster.toml"
MEMBERS = "curl -sf --unix-socket /run/muster/status.sock http://localhost/v1/members"
MEMORY = "grep -E 'VmRSS|VmHWM' /proc/$(systemctl show -P MainPID musterd)/status"


@contextmanager
def timed(what: str) -> Iterator[None]:
    """Print how long a block takes."""
    began = time.monotonic()
    yield
    print(f"| {what} | {time.monotonic() - began:.1f} s |", flush=True)


def main() -> int:
    """Found the cluster and print one table row for each step."""
    parser = options.parser("resources", __doc__, "benchres", is_published=False)
    parser.add_argument("--count", type=int, default=MOST_RESOURCES, help="a multiple of 10")
    asked = parser.parse_args()
    spec, lab = large_specs.HEAD + large_specs.resources(asked.count), Lab(asked.name)
    lab.down()
    try:
        lab.start(lab.prepare(package=asked.deb or newest_package(CHECKOUT)))
        given = gzip.compress(spec_as_user_data(spec))
        with timed(f"launch until healthy, {asked.count} resources"):
            nodes = ids(lab.launch(2, tags=tags("web", 2), user_data=given))
            wait_for(lab, "healthy", nodes, timeout=PATIENCE)
        measure(lab, next(each for each in nodes if status(lab, each)["self"]["conductor"]), spec)
        print(f"load: {load()}")
    finally:
        lab.down()
    return 0


def measure(lab: Lab, node: str, spec: str) -> None:
    """Run the commands on the conductor."""

    def run(script: str, stdin: str = "") -> str:
        return lab.run(node, "sh", "-ec", script, stdin=stdin, timeout=PATIENCE).stdout

    with timed("`muster plan`, including the build"):
        run("rm -r /var/lib/muster-helper/cib-*.xml /var/lib/muster-helper/builds; muster plan")
    with timed("`muster plan` again"):
        run("muster plan")
    with timed("`muster status`"):
        run("muster status")
    [peer] = json.loads(run(MEMBERS))["members"]
    assert peer["status"]["phase"] == "formed", peer["why"]
    with timed("`muster backup`"):
        run("muster backup --output /root/kept.tar.gz")
    with timed("`muster spec push`"):
        run(f"cat > {SPEC_FILE}; muster spec push", spec.replace('"value 3"', '"other"'))
    with timed("`muster apply` of one change, with plan and prediction"):
        assert "app-3 on" in run("muster apply")
    with timed("`muster restore`"):
        assert "restored" in run("muster restore /root/kept.tar.gz")
    print("musterd:", *run(MEMORY).split())


if __name__ == "__main__":
    sys.exit(main())
