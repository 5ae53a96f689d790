"""`make bench-observation`: CPU time of the supervisor's look at where MariaDB writes.

A second process on the holder runs that duty alone, in turns of the usual length. The time of its
child processes counts too.
"""

import json
import sys
from argparse import ArgumentParser
from dataclasses import replace

from clusters import found
from kinds.data import DATA
from kinds.services import holder_of

MOST = 1.0  # of the CPU time of the one crm_mon that the supervisor runs in each turn
_MEASURE = """
import json, os, sys, time
sys.path.insert(0, "/usr/lib/muster/app")
from muster_common.host.paths import Paths
from muster_common.host.runner import HardenedRunner
from muster_common.pacemaker.live import Tools
from muster_supervisor.duties.data import DataWatch
from muster_supervisor.host import Host
from muster_supervisor.observation import Observation, Ring

host = Host(Paths(), HardenedRunner())
duty, ring = DataWatch(host), Ring(1, {1: 1}, 1, 1, True)
duty.seen = seen = Observation(
    0, 0, ring=ring, names={1: os.uname().nodename}, status=Tools(host.run, 30).status()
)
for _ in range(12):  # the first looks after a start
    duty.work(seen)
spent = []
for _ in range(int(sys.argv[1]) // 10):
    time.sleep(10)
    before = time.process_time() + sum(os.times()[2:4])
    duty.work(seen)
    spent.append(time.process_time() + sum(os.times()[2:4]) - before)
print(json.dumps(spent))
"""
_PEER = """
import os, subprocess
for _ in range(50):
    subprocess.run(["crm_mon", "--output-as=xml"], stdout=subprocess.DEVNULL, check=True)
print(sum(os.times()[2:4]) / 50)
"""
# They are older than the service, so the search never ends with a finding.
_FILL = """
import os, pwd
os.setuid(pwd.getpwnam("mysql").pw_uid)
for folder in range(100):
    os.mkdir(f"/srv/many/{folder}")
    for link in range(10_000):
        name = f"/srv/many/{folder}/{link}"
        if link:
            os.link(f"/srv/many/{folder}/0", name)
        else:
            with open(name, "w") as file:
                file.write("x")
            os.utime(name, (1, 1))
"""


def main() -> int:
    """Measure, print the results, and check them against the limit."""
    parser = ArgumentParser(prog="observation", description=__doc__)
    parser.add_argument("--seconds", type=int, default=180, help="of each row (default 180)")
    asked, turns = parser.parse_args(), {}
    with found(replace(DATA, scaled=False)) as cluster:
        holder = cluster.named(holder_of(cluster, "db")).instance_id

        def run(script: str, *arguments: str) -> str:
            command = ("python3", "-c", script, *arguments)
            return cluster.lab.run(holder, *command, timeout=asked.seconds + 900).stdout

        peer = float(run(_PEER))
        turns["as installed"] = json.loads(run(_MEASURE, str(asked.seconds)))
        cluster.run(holder, "install -d -o mysql /srv/many")
        run(_FILL)
        turns["with a million more files"] = json.loads(run(_MEASURE, str(asked.seconds)))
    shares = {name: sum(spent) / asked.seconds * 100 for name, spent in turns.items()}
    rows = (f"| {x} | {shares[x]:.3f} | {max(turns[x]) * 1000:.0f} |" for x in turns)
    head = f"| the holder, for {asked.seconds} s | % of one core | longest turn, ms of CPU |"
    print("\n".join((head, "|---|---|---|", *rows)))
    ratio = max(sum(spent) / len(spent) for spent in turns.values()) / peer
    print(f"\nA turn takes {ratio:.2f} of the CPU time of crm_mon; the limit is {MOST}.")
    return int(ratio > MOST)


if __name__ == "__main__":
    sys.exit(main())
