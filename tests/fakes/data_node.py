"""The data agent as Pacemaker calls it, on plain folders, with a CIB in memory. No root needed."""

import io
import json
import shutil
import signal
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from subprocess import CompletedProcess
from types import SimpleNamespace
from xml.etree.ElementTree import fromstring, tostring

from data_cibs import create_cib, write_entry
from muster_agent import ocf, optional_work
from muster_agent.data import __main__ as agent
from muster_agent.data import directory, files, older_copy
from muster_common import data_directories, process
from muster_common.host import mounts
from muster_common.records import data_ledger


def fill(folder, *names):
    folder.mkdir(parents=True, exist_ok=True)
    for name in names:
        (folder / name).write_text(name)
    return folder


def drain(folder):
    for each in folder.iterdir():
        shutil.rmtree(each) if each.is_dir() else each.unlink()


class DataNode:
    """Node `a`. The service NAME has the directory `image / NAME`, and the resource `NAME-copy`."""

    def __init__(self, folder, monkeypatch):
        self.store, self.image, self.state = (fill(folder / x) for x in ("store", "srv", "run"))
        self.cib, self.status = create_cib(services=()), "<crm_mon/>"
        self.commands, self.exit_status = [], None
        self._patch, self._real_run = monkeypatch, process.run
        mount = SimpleNamespace(point=self.store, type="nfs4")
        monkeypatch.setattr(mounts, "parse", lambda _: (mount,))
        monkeypatch.setattr(data_directories, "_SYSTEM", ("/etc/muster",))
        monkeypatch.setattr(directory, "FSTAB", folder / "fstab")
        monkeypatch.setattr(ocf, "STATE", str(self.state))
        self.notes = fill(folder / "notes")  # unlike `state`, they outlast a reboot
        monkeypatch.setattr(older_copy, "NOTES", str(self.notes))
        monkeypatch.setattr(process, "run", self._run)
        monkeypatch.setattr(files, "user_of", lambda _: "")
        monkeypatch.setattr(signal, "alarm", lambda _: None)
        monkeypatch.setattr(optional_work, "attempt", lambda work, _: work())

    def add(self, name, *image, **options):
        """Configure a service or change it, with these files in its image; return its place."""
        local = str(fill(Path(options.pop("directory", self.image / name)), *image))
        own = create_cib(local, services=[name], store=str(self.store), **options)
        self.remove(name)
        (copy := own.find(".//group/primitive")).set("id", f"{name}-copy")
        self.cib.find(".//group").extend([copy, fromstring(f'<primitive id="{name}"/>')])
        return self.store / options.get("path", local).lstrip("/")

    def remove(self, name):
        group = self.cib.find(".//group")
        group[:] = [each for each in group if each.get("id") not in {name, f"{name}-copy"}]

    def mark_as_run(self, name, node="a"):
        operation = f'<op id="{name}_last_0" operation="start" rc-code="0"/>'
        resource = f'<lrm_resource id="{name}">{operation}</lrm_resource>'
        history = f"<lrm><lrm_resources>{resource}</lrm_resources></lrm>"
        self.cib.find("status").append(
            fromstring(f'<node_state uname="{node}">{history}</node_state>')
        )

    def forget_ledger(self):
        self.cib.find(".//crm_config").clear()

    def downgrade(self):
        """Leave the first format: records with six fields, and no ledger."""
        self.forget_ledger()
        kept = ("path", "cluster", "source", "is_complete", "owners", "moving")
        for file in self.store.glob(".muster-*.json"):
            file.write_text(json.dumps({key: json.loads(file.read_text())[key] for key in kept}))

    def start(self, name):
        """Return the code of the refusal, "" for none. Without a stop, it follows a power cut."""
        return self._perform("start", name)

    def stop(self, name):
        assert self._perform("stop", name) == ""

    def call(self, *arguments):
        """Return the output of an action that only reads."""
        self._patch.setattr("sys.argv", ["data", *arguments])
        with redirect_stdout(io.StringIO()) as printed:
            self.exit_status = agent.main()
        return printed.getvalue()

    def _perform(self, action, name):
        pairs = self.cib.iterfind(f".//primitive[@id='{name}-copy']//nvpair")
        with self._patch.context() as patch, redirect_stderr(io.StringIO()) as errors:
            for each in pairs:
                patch.setenv(f"OCF_RESKEY_{each.get('name')}", each.get("value"))
            patch.setenv("OCF_RESOURCE_INSTANCE", f"{name}-copy")
            patch.setenv("OCF_RESKEY_CRM_meta_on_node", "a")
            self.call(action)
        assert bool(self.exit_status) == bool(errors.getvalue())
        return errors.getvalue().strip().rpartition("\n")[2].partition(":")[0]

    def _run(self, words, **options):
        if words[-1] == "/cib/status/tickets":
            return CompletedProcess(words, 105, "", "No such device or address")
        self.commands.append(words)
        if (program := Path(words[0]).name) == "cp":
            return self._real_run(words, **options)
        if program == "cibadmin" and "--modify" in words:
            new = f"<cib><configuration><crm_config>{words[-1]}</crm_config></configuration></cib>"
            write_entry(self.cib, *data_ledger.read(fromstring(new)).values())
        printed = {"cibadmin": tostring(self.cib).decode(), "crm_mon": self.status}
        return CompletedProcess(words, 0, printed.get(program, ""), "")
