"""The supervisor's observation of real processes and mounts, in namespaces of their own.

The root is an empty overlay, and the store a tmpfs. Only the answers of Pacemaker, systemd and the
helper are scripted. `ObservedNode` runs as process 1 there, and `observed_node` is its proxy.
"""

import json
import os
import subprocess
import sys
import time
from contextlib import contextmanager
from html import escape
from pathlib import Path
from xml.etree.ElementTree import fromstring

from muster_common.host import processes
from muster_common.host.paths import Paths
from muster_common.host.runner import RunResult
from muster_common.model.reports import unconfirmed, unit_reports
from muster_common.model.reports.local_data import parse_attributes
from muster_common.pacemaker.data_request import Request, Verb
from muster_supervisor import drill_files
from muster_supervisor.data.inspection import Inspector
from muster_supervisor.duties.data import DataWatch
from muster_supervisor.observation import Observation, Ring
from supervisor_host import ScriptedHost

ACCOUNT, STORE = 4321, "/mnt/muster/disk"
_ROOT = """set -e
cd "$0"; mkdir disk memory; mount -t tmpfs tmpfs memory; cd memory; mkdir lower upper work root
mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work root; cd root
mkdir -p usr dev proc etc/muster opt srv tmp var/log var/lib/pacemaker/cib .{store}
for top in bin sbin lib lib64; do
    if [ -L /$top ]; then cp -P /$top .
    elif [ -d /$top ]; then mkdir $top; mount --bind /$top $top; fi
done
mount --bind /usr usr; mount -o remount,bind,ro usr; mount --rbind /dev dev
mkdir home; mount --bind ../../disk home  # the kernel counts no writes to memory
mount -t proc proc proc; mount -t tmpfs tmpfs .{store}
echo vendor:x:{account}:{account}::/nonexistent:/bin/false > etc/passwd
"""
_CIB = """<cib><configuration><resources><group id="disk-store">{members}</group>{service}
</resources>{defaults}</configuration></cib>"""
_DIRECTORY = """<primitive id="bind{index}-copy" class="ocf" provider="muster" type="data">
<instance_attributes><nvpair name="store" value="{store}"/><nvpair name="users" value="app"/>
<nvpair name="directory" value="{directory}"/></instance_attributes></primitive>"""
_MOUNT = """<primitive id="{id}" class="ocf" provider="heartbeat" type="Filesystem">
<instance_attributes><nvpair name="directory" value="{directory}"/></instance_attributes>
</primitive>"""
_STATUS = """<r><summary><current_dc present="true" name="a" with_quorum="true"/></summary>
<nodes><node name="a" online="true" pending="false" health="green" type="member"/></nodes>
<resources>{resources}</resources>
<node_attributes><node name="a">{attributes}</node></node_attributes>
<node_history><node name="a"><resource_history id="app">
<operation_history task="start" rc="0" last-rc-change="{began}"/>
</resource_history></node></node_history></r>"""


class ObservedNode:
    """Node `a`, with the one service `app`."""

    def __init__(self):
        self.directories, self.local, self.holder = [], [], "a"
        self.agent = 'class="systemd" type="app"'
        self.attributes, self.commands = {}, []
        self.process, self.began, self.now = None, 0.0, 0.0
        self.is_copying = False
        self.defaults = ""  # the CIB's `rsc_defaults`
        self.neighbour = None  # the process of a second service, `other`
        self.units, self.verified, self.transient = {}, [], {}
        self.restart_supervisor()

    def restart_supervisor(self):
        self.duty = DataWatch(ScriptedHost(self._run, lambda: self.now, Paths()))

    def sh(self, script):
        return subprocess.run(["sh", "-ec", script], check=True, stdout=-1, text=True).stdout

    def configure(self, **values):
        """Set attributes of this class, as a change of the spec and the CIB."""
        vars(self).update(values)
        for path in (Paths().cib, Paths().spec):
            path.unlink(missing_ok=True)
            path.touch()
            os.utime(path, (time.time(), time.time()))

    def mount(self, directory):
        """Add a directory to `data`, with a copy of the node's files."""
        self.sh(
            f"mkdir -p {directory} {STORE}{directory}; chown {ACCOUNT} {directory}\n"
            f"cp -a {directory}/. {STORE}{directory}; mount --bind {STORE}{directory} {directory}"
        )
        self.configure(directories=[*self.directories, directory])

    def start(self, script, account=ACCOUNT, prefix=()):
        """Start the service. It runs the script, and then each line from `tell`."""
        self.began, self.holder = time.monotonic(), "a"
        time.sleep(0.05)  # the clock of files lags by a tick, and earlier files must stay earlier
        become = ("setpriv", f"--reuid={account}", f"--regid={account}", "--clear-groups")
        self.process = subprocess.Popen(
            [*prefix, *become, "sh", "-e"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "OCF_RESOURCE_INSTANCE": "app"},
        )
        self.tell(script)

    def start_neighbour(self, properties=""):
        """Start the service `other` as root. It shares the `data` of `app`."""
        self.neighbour = subprocess.Popen(["sh", "-e"], stdin=-1, stdout=-1, text=True, env={})
        own = f"MainPID={self.neighbour.pid}\n{properties}"
        self.configure(units={**self.units, "other.service": own})

    def tell(self, script, *, is_neighbour=False):
        process = self.neighbour if is_neighbour else self.process
        print(f"{script}\necho done", file=process.stdin, flush=True)
        assert process.stdout.readline() == "done\n"

    def stop(self):
        """Stop the service and unmount its directories, as for a failover to node `b`."""
        self.process.communicate()
        self.holder = "b"
        self.sh("\n".join(f"umount {each}" for each in self.directories))

    def turns(self, count=3):
        """Return the node's reports after some turns of the supervisor."""
        for _ in range(count):
            self.now += 100
            ring = Ring(1, {1: 1}, 1, 1, quorate=True)
            status = fromstring(self._status())
            self.duty.seen = Observation(0, 0, ring=ring, names={1: "a"}, status=status)
            self.duty.work(self.duty.seen)
        return {mark.directory: mark.cause for mark in parse_attributes({"a": self.attributes})}

    def blame(self):
        """Return the resource, the directory and the cause of each report."""
        marks = parse_attributes({"a": self.attributes})
        return sorted((mark.resource, mark.directory, mark.cause) for mark in marks)

    def warnings(self):
        """Return the code and the sentence of what status says about unconfirmed `data`."""
        reports = unit_reports.parse_values({"a": "".join(self.transient.values())})
        return {each.code: each.sentence for each in map(unconfirmed.describe, reports)}

    def stored_cib(self):
        """Return the CIB with the node's reports."""
        pairs = "".join(f'<nvpair name="{x}" value="{y}"/>' for x, y in self.attributes.items())
        node = f'<node uname="a"><instance_attributes>{pairs}</instance_attributes></node>'
        return self._cib().replace("<resources>", f"<nodes>{node}</nodes><resources>")

    def stored_causes(self):
        """Return the causes in the first field of the attributes."""
        return [value.partition(":")[0] for value in self.attributes.values()]

    def store_as_warnings(self):
        """Store each report as `beside`, with its cause appended."""
        for name, value in self.attributes.items():
            cause, _, rest = value.partition(":")
            self.attributes[name] = f"beside:{rest}:{cause}"

    def look_for_drill(self, paths=()):
        """Return the answer and the detail of the reply to a drill's `look`."""
        resources = ("app", *(f"bind{index}" for index in range(len(self.directories))))
        request = Request(Verb.LOOK, "0" * 16, "a", resources, tuple(paths))
        inspector = Inspector(Paths(), self._run, "a")
        return drill_files.look(request, fromstring(self._cib()), inspector)

    def count(self, program):
        return sum(program in command[0] for command in self.commands)

    def count_entries(self):
        """Return the number of directory entries that one turn reads."""
        scandir, read = os.scandir, []

        @contextmanager
        def counting(folder):
            with scandir(folder) as entries:
                yield (read.append(None) or entry for entry in entries)

        os.scandir = counting
        try:
            self.turns(1)
        finally:
            os.scandir = scandir
        return len(read)

    def _status(self):
        mounted = 0 if self.is_copying else len(self.directories)
        names = ("app", *(f"bind{index}" for index in range(mounted)))
        names += ("other",) if self.neighbour else ()
        running = '<resource id="{}" role="Started"><node name="{}"/></resource>'
        pairs = [(key, escape(text)) for key, text in (self.attributes | self.transient).items()]
        return _STATUS.format(
            resources="".join(running.format(name, self.holder) for name in names),
            attributes="".join(f'<attribute name="{key}" value="{text}"/>' for key, text in pairs),
            began=self.began,
        )

    def _cib(self):
        members = [_MOUNT.format(id="disk-mount", directory=STORE)]
        for index, directory in enumerate(self.directories):
            members.append(_DIRECTORY.format(index=index, store=STORE, directory=directory))
            members.append(_MOUNT.format(id=f"bind{index}", directory=directory))
        service = f'<primitive id="app" {self.agent}/>'
        if self.neighbour:
            service += '<primitive id="other" class="systemd" type="other"/>'
            members = [each.replace('value="app"', 'value="app other"') for each in members]
        return _CIB.format(members="".join(members), service=service, defaults=self.defaults)

    def _show(self, unit):
        started = f"InactiveExitTimestampMonotonic={self.began * 1e6:.0f}"
        own = self.units.get(unit, f"MainPID={self.process.pid}")
        return "\n".join([f"Id={unit}", "LoadState=loaded", started, *own.splitlines()])

    def _run(self, command, **_):
        self.commands.append(command)
        match command:
            case ["cibadmin", "--query", *_]:
                printed = self._cib()
            case ["crm_mon", *_]:
                printed = self._status()
            case ["systemctl", "show", _, *units]:
                printed = "\n\n".join(map(self._show, units))
            case ["attrd_updater", name, change]:
                self.transient[name.partition("=")[2]], printed = change.partition("=")[2], ""
            case [_, "local-directories"]:
                result = {"resources": {"app": self.local}, "verified": {"app": self.verified}}
                printed = json.dumps({"result": result})
            case ["crm_attribute", "--node", "a", "--name", name, "--update", value]:
                self.attributes[name], printed = value, ""
            case ["crm_attribute", "--node", "a", "--name", name, "--delete"]:
                printed = self.attributes.pop(name)
            case _:
                raise AssertionError(f"the observation must not run {command}")
        return RunResult(0, printed, "")


class _ProcessInUnit(processes.Process):
    """There is no systemd, so the variable UNIT stands for the control group."""

    def _read(self, name):
        variables = super()._read("environ").split("\0")
        unit = next((each[5:] for each in variables if each.startswith("UNIT=")), "")
        scripted = {"cgroup": f"0::/{unit}", "loginuid": "1" * unit.startswith("session-")}
        return scripted[name] if unit and name in scripted else super()._read(name)


class _Proxy:
    def __init__(self, process):
        self._process = process

    def __getattr__(self, name):
        def call(*arguments, **options):
            print(json.dumps([name, arguments, options]), file=self._process.stdin, flush=True)
            return json.loads(self._process.stdout.readline())

        return call


@contextmanager
def observed_node(folder):
    """Yield an `ObservedNode`. All its processes and mounts end with the block."""
    command = ["unshare", "--mount", "--pid", "--kill-child", sys.executable, __file__, folder]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with subprocess.Popen(command, stdin=-1, stdout=-1, text=True, env=environment) as process:
        yield _Proxy(process)


def _serve(folder):
    subprocess.run(["sh", "-c", _ROOT.format(store=STORE, account=ACCOUNT), folder], check=True)
    # The modules that these load late are out of reach afterwards.
    "".encode("ascii")
    list(Path(folder).glob("*"))
    os.chdir(Path(folder, "memory/root"))
    subprocess.run(["mount", "-n", "-c", "--move", ".", "/"], check=True)
    os.chroot(".")
    os.chdir("/")
    os.umask(0o022)
    processes.Process = _ProcessInUnit
    node = ObservedNode()
    node.configure()
    for name, arguments, options in map(json.loads, sys.stdin):
        print(json.dumps(getattr(node, name)(*arguments, **options)), flush=True)


if __name__ == "__main__":
    _serve(sys.argv[1])
