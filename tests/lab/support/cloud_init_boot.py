"""Boots user data with cloud-init's modules and the installed muster, in a throwaway root.

It executes the user data's scripts, so only `throwaway_root.boot` may start it. Standard input is a
JSON list of user data in base64. The output has an object for each: the `spec` with which
the node would found a cluster, or else the `code` of what stops it; and `is_early`
if it would have accepted a spec before muster.toml was written.
"""

import base64
import json
import logging
import os
import pwd
import shutil
import subprocess
import sys
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import Any

MARK = Path("/throwaway-root")
OUTPUT, SPEC = Path("/run/muster/user-data.toml"), Path("/etc/muster/muster.toml")
CLOUD = Path("/srv/cloud")
MODULES = ("bootcmd", "write-files", "runcmd", "scripts-per", "scripts-user")


def reset() -> None:
    for folder in (SPEC.parent, OUTPUT.parent, CLOUD, Path("/srv/files")):
        shutil.rmtree(folder, ignore_errors=True)
    subprocess.run(["systemd-tmpfiles", "--create", "--prefix=/etc/muster", "--prefix=/run/muster"])
    Path("/srv/files").mkdir()


def run_muster_user_data(user_data: bytes) -> None:
    from muster_user_data import __main__ as program
    from muster_user_data.refusals import UserDataError

    program.metadata.read = lambda *_: user_data
    with suppress(UserDataError):
        program.put(OUTPUT, "", SPEC)
    if OUTPUT.exists():
        shutil.chown(OUTPUT, group="musterd")  # the unit's group


def run_cloud_init(user_data: bytes) -> None:
    """Run the modules that write files or run commands, in the distribution's order."""
    from cloudinit import util

    from cloud_init_reader import consume

    stages = util.read_conf("/etc/cloud/cloud.cfg")
    names = [name for key in ("init", "config", "final") for name in stages[f"cloud_{key}_modules"]]
    init, config = consume(user_data, CLOUD)
    for name in filter(lambda name: name.startswith(MODULES), names):
        module = import_module(f"cloudinit.config.cc_{name.replace('-', '_')}")
        with suppress(Exception):  # cloud-init logs it, and continues with the next module
            module.handle(name, config, init.cloudify(), logging.getLogger(), [])


def load_as_musterd() -> dict[str, Any]:
    from muster_common.errors import MusterError
    from muster_common.messages.message import Severity
    from muster_spec.spec import loader
    from muster_spec.spec.schema import Tags

    account = pwd.getpwnam("musterd")
    os.setgroups([])
    os.setegid(account.pw_gid)
    os.seteuid(account.pw_uid)
    try:
        settings = loader.load(Tags("shop"))
    except MusterError as error:
        return {"code": error.code}
    finally:
        os.seteuid(0)
        os.setegid(0)
    errors = [each.code for each in settings.mistakes if each.severity is Severity.ERROR]
    return {"code": errors[0]} if errors else {"spec": loader.public(settings.spec)}


def main() -> None:
    if not MARK.exists():
        sys.exit("this is not a throwaway root")
    sys.path += ["/usr/lib/muster/app", "/usr/lib/muster/lib", str(MARK)]
    logging.disable()
    os.umask(0o022)
    given, results = json.load(sys.stdin), []
    with open(os.dup(1), "w", encoding="utf-8") as output:
        os.dup2(2, 1)  # the scripts print too
        for user_data in map(base64.b64decode, given):
            reset()
            run_muster_user_data(user_data)
            before = load_as_musterd()
            run_cloud_init(user_data)
            results.append({**load_as_musterd(), "is_early": "spec" in before and SPEC.exists()})
        json.dump(results, output)


if __name__ == "__main__":
    main()
