"""muster-imds-guard without a kernel. tests/security/test_metadata_rules.py runs the real rules."""

import json
import pwd
from types import SimpleNamespace

from muster_common.host.runner import RunResult
from muster_common.imds_guard import policy
from muster_common.paths import GUARD_STAMP

UIDS = {"root": 0, "musterd": 990, "hacluster": 991, "postgres": 992, "www-data": 33, "app": 1000}
ARCHIVE = '<nvpair name="archive" value="s3://bucket/db"/>'


def cib(users=None, database=None):
    """Return a configured CIB; `database` has the nvpairs of one."""
    default = f'<nvpair name="muster-role-users" value="{users}"/>' if users else ""
    options = f"<instance_attributes>{database}</instance_attributes>"
    clone = f'<clone><primitive provider="muster" type="postgresql">{options}</primitive></clone>'
    return (
        f'<cib><configuration><resources><primitive id="fence"/>{"" if database is None else clone}'
        f"</resources><rsc_defaults><meta_attributes>{default}</meta_attributes></rsc_defaults>"
        "</configuration></cib>"
    )


class PlayedGuard:
    """The unit, with the node's users."""

    def __init__(self, paths, patch):
        self.paths, self.uids, self.noted = paths, dict(UIDS), set()
        self.access, self.loads, self.has_rules = None, 0, False
        patch.setattr(pwd, "getpwuid", self._find_name(pwd.getpwuid))
        patch.setattr(pwd, "getpwnam", lambda name: SimpleNamespace(pw_uid=self.uids[name]))
        for folder in (paths.cib_folder, paths.pacemaker_key.parent):
            folder.mkdir(parents=True, exist_ok=True)

    def _find_name(self, real):
        names = {uid: name for name, uid in UIDS.items() if uid}
        return lambda uid: SimpleNamespace(pw_name=names[uid]) if uid in names else real(uid)

    def load(self):
        self.access, self.has_rules = policy.read_access(self.paths), True
        self.loads += 1
        stamp = self.paths.below(GUARD_STAMP)
        stamp.parent.mkdir(parents=True, exist_ok=True)
        stamp.write_text(self.access.stamp)

    def answers(self, user):
        if self.access.admits(self.uids[user]):
            return True
        self.noted.add(self.uids[user])
        return not self.access.is_enforced

    def run(self, words):
        """Return the result of a command for the guard, None for any other."""
        if tuple(words[:2]) == ("systemctl", "reload"):
            self.load()
        elif words[0] == "systemd-run":
            users = {"name": "users", "elem": [{"elem": {"val": uid}} for uid in self.noted]}
            table = {"nftables": [{"set": users}, {"rule": {"chain": "local"}}]}
            file = self.paths.below(words[-1].rpartition(">")[2])
            file.write_text(json.dumps(table) if self.has_rules else "")
        else:
            return None
        return RunResult(0, "", "")
