"""The real apt and dpkg in a private root, with a repository of tiny packages."""

import hashlib
import os
import subprocess
from email.utils import formatdate
from pathlib import Path

from muster_common.host.runner import RunResult

PACKAGING = Path(__file__).resolve().parents[2] / "packaging"
_FOLDERS = """bin etc/apt/apt.conf.d etc/apt/preferences.d run/muster-supervisor
    var/lib/dpkg/updates var/lib/apt/lists/partial var/cache/apt/archives/partial var/log/apt"""
_SUITES = ("stable", "stable-security")
# Every maintainer script counts down, and the last one kills the process group of `AptRoot.run`.
_SCRIPT = """#!/bin/sh
[ -n "$KILL_AT" ] || exit 0
echo >>"$DPKG_ROOT/steps"
[ "$(wc -l <"$DPKG_ROOT/steps")" != "$KILL_AT" ] || kill -KILL 0
"""


def install_patch(folder):
    """Put `muster-patch` into a folder as the package does, and return it."""
    for name in ("image/prepare-packages.sh", "muster-patch"):
        (folder / Path(name).name).symlink_to(PACKAGING / name)
    return folder / "muster-patch"


class AptRoot:
    def __init__(self, root):
        self.root, self._entries = root, dict.fromkeys(_SUITES, "")
        for folder in _FOLDERS.split():
            (root / folder).mkdir(parents=True)
        self.write("var/lib/dpkg/status", "")
        self.write("etc/debian_version", "12")
        settings = f"""Dir "{root}"; Dir::Bin::dpkg "{root}/bin/dpkg"; Dpkg::Use-Pty "false";
            Dir::State::status "{root}/var/lib/dpkg/status"; APT::Sandbox::User "root";
            Acquire::Languages "none"; DPkg::Inhibit-Shutdown "false";"""
        self.write("apt.conf", settings)
        sources = (f"deb [trusted=yes] copy:{root}/repository/{each} ./\n" for each in _SUITES)
        self.write("etc/apt/sources.list", "".join(sources))
        options = "--log=/dev/null --force-script-chrootless,not-root,bad-path,unsafe-io"
        self.write("bin/dpkg", f'#!/bin/sh\nexec /usr/bin/dpkg --root={root} {options} "$@"')
        self.write("bin/dpkg-query", f'#!/bin/sh\nexec /usr/bin/dpkg-query --root={root} "$@"')
        self.write("bin/sleep", "#!/bin/sh\n")
        self.write("bin/sync", "#!/bin/sh\nexec /bin/sleep 0.1\n")  # paces the patch's loop
        install_patch(root / "bin")
        self._publish()

    def write(self, name, text):
        (file := self.root / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.parent.chmod(0o755)
        file.chmod(0o755 if text.startswith("#!") else 0o644)

    def run(self, argv, timeout=120, **variables):
        variables |= {"PATH": f"{self.root}/bin:{os.defpath}", "APT_CONFIG": self.root / "apt.conf"}
        done = subprocess.run(
            argv,
            env=variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout,
            start_new_session=True,
        )
        print(*argv, done.stdout, done.stderr)
        return RunResult(done.returncode, done.stdout, done.stderr)

    def build(self, name, version=1, suite="stable", **fields):
        """Return a new package's file. Without a suite, no repository has it."""
        fields = {"Package": name, "Version": version, "Architecture": "all", **fields}
        control = "".join(f"{key}: {value}\n" for key, value in fields.items())
        control += "Maintainer: test\nDescription: test\n"
        files = {f"DEBIAN/{each}": _SCRIPT for each in ("preinst", "postinst", "prerm", "postrm")}
        files |= {"DEBIAN/control": control, "DEBIAN/conffiles": f"/etc/{name}.conf\n"}
        files |= dict.fromkeys((f"opt/{name}", f"etc/{name}.conf"), str(version))
        for path, text in files.items():
            self.write(f"build/{name}/{path}", text)
        file = self.root / "repository" / suite / f"{name}_{version}_all.deb"
        assert self.run(["dpkg-deb", "-Znone", "-b", self.root / "build" / name, file]).code == 0
        if suite:
            digest, size = hashlib.sha256(file.read_bytes()).hexdigest(), file.stat().st_size
            self._entries[suite] += (
                f"{control}Filename: {file.name}\nSize: {size}\nSHA256: {digest}\n\n"
            )
            self._publish()
        return file

    def _publish(self):
        for suite, entries in self._entries.items():
            digest = hashlib.sha256(entries.encode()).hexdigest()
            head = f"Suite: {suite}\nDate: {formatdate(usegmt=True)}\nSHA256:\n"
            self.write(f"repository/{suite}/Packages", entries)
            self.write(f"repository/{suite}/Release", f"{head} {digest} {len(entries)} Packages\n")

    def install(self, *packages, kill_at=""):
        """Return apt's exit code. `kill_at` numbers the maintainer script that kills it."""
        assert self.run(["apt-get", "update"]).code == 0
        command = ["apt-get", "-y", "-o", "Dpkg::Options::=--force-confold", "install", *packages]
        return self.run(command, KILL_AT=str(kill_at)).code

    def patch(self):
        return self.run(["muster-patch"]).code

    def packages(self):
        """Return name -> version, or the state of a package that is not installed completely."""
        query = ["dpkg-query", "-Wf", "${Package} ${db:Status-Status}\n"]
        return {
            name: int((self.root / "opt" / name).read_text()) if state == "installed" else state
            for name, state in map(str.split, self.run(query).out.splitlines())
            if state not in {"config-files", "not-installed"}
        }
