"""packaging/ocf/postgresql in a folder of its own, with programs that a test provides."""

import os
import subprocess
from pathlib import Path

from muster_agent.postgresql.programs import Job

_SCRIPT = Path(__file__).parents[2] / "packaging/ocf/postgresql"


class Wrapper:
    """The resource `db`, in a switchover from the node `former` to the node `candidate`."""

    def __init__(self, root):
        self.root, self.run = root, root / "run/db"
        self.agent, self.address = root / "muster-postgresql", root / "awsaddress"
        self.run.mkdir(parents=True)
        for each in (self.agent, self.address):
            self.install(each, "#!/bin/sh\n")
        script = _SCRIPT.read_text().replace("/run/muster-postgresql", str(self.run.parent))
        for folder in ("/usr/libexec/muster", "/usr/lib/ocf/resource.d/muster"):
            script = script.replace(folder, str(root))
        self.install(root / "postgresql", script)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        (self.run / "claim.lock").unlink(missing_ok=True)
        for lock in self.run.glob("*.lock"):
            Job(lock).stop()

    def install(self, program, text):
        program.write_text(text)
        program.chmod(0o755)

    def begin(self, action, **variables):
        environment = {"PATH": os.defpath, "OCF_RESOURCE_INSTANCE": "db:1", **variables}
        command = [self.root / "postgresql", action]
        return subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True)

    def act(self, action, **variables):
        with self.begin(action, **variables) as process:
            errors = process.communicate()[1]
        return subprocess.CompletedProcess(action, process.returncode, "", errors)

    def notify(self, kind, operation, node, candidate="candidate"):
        meta = {"notify_type": kind, "notify_operation": operation, "on_node": node}
        meta |= {"notify_promote_uname": f"{candidate} ", "notify_demote_uname": "former "}
        ran = self.act("notify", **{f"OCF_RESKEY_CRM_meta_{key}": meta[key] for key in meta})
        assert (ran.returncode, ran.stderr) == (0, "")
