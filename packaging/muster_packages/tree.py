"""The tree that a package installs, staged under one directory."""

import gzip
import os
import shutil
import stat
from collections.abc import Iterator
from pathlib import Path

from muster_packages import libraries, notices, pages
from muster_packages.checkout import Checkout
from muster_packages.distribution import Distribution, Target

APPLICATION = "/usr/lib/muster/app"
LIBRARIES = "/usr/lib/muster/lib"
BYTE_CODE = "/usr/lib/muster/byte_code.py"  # compiles the two above at installation
# Programs that systemd starts. Not in /usr/lib: SELinux lets systemd execute nothing there.
STARTED = "/usr/libexec/muster"
DOCUMENTS = "/usr/share/doc/muster"
MANUAL = "/usr/share/man"
# Below packaging.
EXAMPLES = (
    "aws/*.json",
    "aws/cluster.yaml",
    "cloud-init/*.txt",
    "cloud-init/*.yaml",
    "examples/*",
    "image/subscription.yaml",
    "monitoring/[agm]*",
)
# NetworkManager runs the scripts in this directory (NetworkManager-dispatcher(8)). SELinux leaves
# a script unconfined only if it is a regular file there, not a link.
DISPATCHER = "/usr/lib/NetworkManager/dispatcher.d/90-muster"
BASH_COMPLETION = "/usr/share/bash-completion/completions/muster"

PACKAGES = (
    "common/muster_api",
    "common/muster_common",
    "common/muster_spec",
    "daemon/muster_agent",
    "daemon/muster_helper",
    "daemon/muster_monitor",
    "daemon/muster_supervisor",
    "daemon/muster_user_data",
    "daemon/musterd",
    "client/muster",
    "client/muster_check",
)

# Isolated (-I): neither PYTHON* variables nor the caller's folder or user site reach a program
# that root runs. Without `site` (-S) the distribution's own libraries do not either: botocore would
# load its pyOpenSSL and awscrt, whatever their versions, for 12 MiB. A start takes half the time.
LAUNCHER = """\
#!{python} {options}
# Starts {module} from muster's private folders.
import gc
import sys

sys.path[:0] = {path}
gc.disable()  # imports leave little garbage, and later collections need not scan the modules
from {module} import main

gc.freeze()
gc.enable()
sys.exit(main())
"""
# For the agents that an outage waits for, and that leave no job behind. Collecting garbage during
# the imports, and taking the interpreter apart at the end, cost a quarter of their time.
BRIEF_LAUNCHER = """\
#!{python} {options}
# Starts {module} from muster's private folders.
import gc
import posix
import sys

gc.set_threshold(100_000)
sys.path[:0] = {path}
from {module} import main

status = main()
for stream in filter(None, (sys.stdout, sys.stderr)):
    stream.flush()
posix._exit(status)
"""
_BRIEF = {f"muster_agent.{name}.__main__" for name in ("address", "balancer", "fence", "service")}

USER_DATA = f"{STARTED}/muster-user-data"

# The application's folder holds no libraries: client and agent need the standard library alone, the
# reader of user data the distribution's PyYAML as well.
LAUNCHERS = {
    "/usr/bin/muster": ("muster.__main__", [APPLICATION]),
    "/usr/sbin/fence_muster": ("muster_agent.fence.__main__", [APPLICATION]),
    "/usr/sbin/fence_muster_watchdog": ("muster_agent.watchdog.fence", [APPLICATION]),
    "/usr/sbin/musterd": ("musterd.__main__", [APPLICATION, LIBRARIES]),
    f"{STARTED}/muster-data-volume": (
        "muster_helper.data_volume.__main__",
        [APPLICATION, LIBRARIES],
    ),
    f"{STARTED}/muster-format-disk": ("muster_helper.data_volume.shared", [APPLICATION, LIBRARIES]),
    f"{STARTED}/muster-grow": ("muster_supervisor.grow_mount", [APPLICATION]),
    f"{STARTED}/muster-helper": ("muster_helper.__main__", [APPLICATION, LIBRARIES]),
    f"{STARTED}/muster-imds-guard": ("muster_helper.host_setup.imds_rules", [APPLICATION]),
    f"{STARTED}/muster-late-stop": ("muster_agent.fence.late_stop", [APPLICATION]),
    f"{STARTED}/muster-migrate": ("muster_helper.migration.__main__", [APPLICATION, LIBRARIES]),
    f"{STARTED}/muster-monitor": ("muster_monitor.__main__", [APPLICATION, LIBRARIES]),
    f"{STARTED}/muster-operate": ("muster.jobs.__main__", [APPLICATION, LIBRARIES]),
    f"{STARTED}/muster-own-state": ("muster_agent.fence.own_state", [APPLICATION]),
    f"{STARTED}/muster-package-check": ("muster_supervisor.package_check", [APPLICATION]),
    f"{STARTED}/muster-rejoin": ("muster_supervisor.rejoin_delay", [APPLICATION]),
    f"{STARTED}/muster-supervisor": ("muster_supervisor.service", [APPLICATION]),
    f"{STARTED}/muster-unmount": ("muster_agent.unmount.__main__", [APPLICATION]),
    f"{STARTED}/muster-watchdog": ("muster_agent.watchdog.__main__", [APPLICATION]),
    USER_DATA: ("muster_user_data.__main__", [APPLICATION]),
    **{
        f"{STARTED}/muster-alert-{kind}": ("muster_monitor.alerts.__main__", [APPLICATION])
        for kind in ("eventbridge", "sns", "webhook")
    },
    f"{STARTED}/muster-aws-text": ("muster_agent.address.aws_text", [APPLICATION]),
    f"{STARTED}/muster-aws": ("muster_agent.address.aws_command", [APPLICATION]),
    "/usr/lib/ocf/resource.d/muster/awsaddress": ("muster_agent.address.__main__", [APPLICATION]),
    "/usr/lib/ocf/resource.d/muster/balancer": ("muster_agent.balancer.__main__", [APPLICATION]),
    f"{STARTED}/muster-balancer": ("muster_agent.balancer.__main__", [APPLICATION]),
    "/usr/lib/ocf/resource.d/muster/data": ("muster_agent.data.__main__", [APPLICATION]),
    "/usr/lib/ocf/resource.d/muster/health": ("muster_agent.service.__main__", [APPLICATION]),
    f"{STARTED}/muster-postgresql": ("muster_agent.postgresql.__main__", [APPLICATION]),
    f"{STARTED}/muster-service": ("muster_agent.service.__main__", [APPLICATION]),
}
# Installed path -> its source below packaging/. The agents are wrappers around their launchers.
SCRIPTS = {
    DISPATCHER: "network-manager/90-muster",
    f"{STARTED}/muster-patch": "muster-patch",
    f"{STARTED}/prepare-packages.sh": "image/prepare-packages.sh",
    "/usr/lib/ocf/resource.d/muster/postgresql": "ocf/postgresql",
    "/usr/lib/ocf/resource.d/muster/service": "ocf/service",
    "/usr/sbin/umount.muster": "umount.muster",
}

METADATA = """\
Metadata-Version: 2.1
Name: muster
Version: {version}
"""


def stage(checkout: Checkout, target: Path, wanted: Target) -> None:
    """Stage the whole tree under `target`, which is replaced."""
    distribution = wanted.distribution
    shutil.rmtree(target, ignore_errors=True)
    bundled = libraries.build(checkout, wanted)
    # Hard links: the cached files are never changed in place.
    shutil.copytree(
        bundled, _at(target, LIBRARIES), symlinks=True, copy_function=_link, dirs_exist_ok=True
    )
    _libraries_of(distribution, checkout.root, _at(target, LIBRARIES))
    _application(checkout, _at(target, APPLICATION))
    shutil.copyfile(checkout.root / "packaging" / "byte_code.py", _at(target, BYTE_CODE))
    for path, (module, folders) in LAUNCHERS.items():
        _program(
            _at(target, path),
            (BRIEF_LAUNCHER if module in _BRIEF else LAUNCHER).format(
                python=distribution.python,
                options="-I" if path == USER_DATA else "-IS",
                module=module,
                path=folders,
            ),
        )
    for path, script in SCRIPTS.items():
        _program(_at(target, path), (checkout.root / "packaging" / script).read_text("utf-8"))
    _units(checkout.root / "units", _at(target, distribution.units), target)
    generated = pages.build(checkout)
    _documents(checkout.root, generated, _at(target, DOCUMENTS))
    _for_shells(generated, target, distribution)
    scripts = _at(target, distribution.scripts)
    scripts.mkdir(parents=True)
    for package in ("muster", "muster_api", "muster_common"):
        (scripts / package).symlink_to(f"{APPLICATION}/{package}")
    (_at(target, DOCUMENTS) / "copyright").write_text(
        notices.text(_at(target, LIBRARIES)), encoding="utf-8"
    )
    for name, path in distribution.files:
        _at(target, path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(checkout.root / "packaging" / name, _at(target, path))


def normalise(target: Path, epoch: int) -> None:
    """Set the mode and date of every directory, file and link, for a reproducible package."""
    for path in walk(target):
        if not path.is_symlink():
            program = path.is_dir() or _is_program(path)
            path.chmod(0o755 if program else 0o644)
        os.utime(path, (epoch, epoch), follow_symlinks=False)


def walk(target: Path) -> Iterator[Path]:
    """Yield the tree's paths, the root first, sorted."""
    yield target
    yield from sorted(target.rglob("*"))


def _is_program(path: Path) -> bool:
    # pip marks extension modules executable; nothing executes them.
    return path.suffix != ".so" and bool(path.stat().st_mode & stat.S_IXUSR)


def _at(target: Path, path: str) -> Path:
    return target / path.removeprefix("/")


def _link(source: str, destination: str) -> None:
    Path(destination).hardlink_to(source)


def _application(checkout: Checkout, target: Path) -> None:
    for package in PACKAGES:
        source = checkout.root / package
        shutil.copytree(
            source, target / source.name, ignore=shutil.ignore_patterns("__pycache__", ".*")
        )
    metadata = target / f"muster-{checkout.version}.dist-info" / "METADATA"
    metadata.parent.mkdir()
    metadata.write_text(METADATA.format(version=checkout.version), encoding="utf-8")


def _program(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(0o755)


def _libraries_of(distribution: Distribution, root: Path, target: Path) -> None:
    """Make of the libraries those of one distribution."""
    certificates = target / "botocore" / "cacert.pem"
    certificates.unlink()
    certificates.symlink_to(distribution.certificates)
    for source in distribution.stand_ins:
        module = root / "packaging" / source
        ignored = shutil.ignore_patterns("__pycache__")
        shutil.copytree(module, target / module.name, ignore=ignored)


def _units(source: Path, units: Path, target: Path) -> None:
    units.mkdir(parents=True)
    for unit in source.iterdir():
        if unit.is_file():
            shutil.copyfile(unit, units / unit.name)
    for additions in source.glob("*.service.d"):
        shutil.copytree(additions, units / additions.name)
    for name in ("sysusers.d/muster.conf", "tmpfiles.d/muster.conf"):
        (target / "usr/lib" / name).parent.mkdir(parents=True)
        shutil.copyfile(source / name, target / "usr/lib" / name)


def _for_shells(generated: Path, target: Path, distribution: Distribution) -> None:
    """Install manual pages, compressed as distributions want them, and completions."""
    for page in sorted((generated / "man").iterdir()):
        place = _at(target, f"{MANUAL}/man{page.suffix[1:]}/{page.name}.gz")
        place.parent.mkdir(parents=True, exist_ok=True)
        place.write_bytes(gzip.compress(page.read_bytes(), compresslevel=9, mtime=0))
    for name, path in (("muster.bash", BASH_COMPLETION), ("_muster", distribution.zsh)):
        place = _at(target, path)
        place.parent.mkdir(parents=True)
        shutil.copyfile(generated / "completions" / name, place)


def _documents(root: Path, generated: Path, target: Path) -> None:
    target.mkdir(parents=True)
    for name in ("README.md", "CHANGELOG.md", "LICENSE"):
        if (root / name).exists():
            shutil.copyfile(root / name, target / name)
    for source in (root, generated):
        shutil.copytree(source / "docs", target / "docs", dirs_exist_ok=True)
    examples = target / "examples"
    examples.mkdir()
    for pattern in EXAMPLES:
        for path in sorted((root / "packaging").glob(pattern)):
            shutil.copyfile(path, examples / path.name)
