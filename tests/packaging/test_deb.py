"""The contents of the .deb, and its dpkg metadata."""

import hashlib
import importlib.util
import marshal
import os
import platform
import re
import shutil
import stat
import subprocess
import sys
import tomllib
from dataclasses import replace
from pathlib import Path
from types import CodeType

import pytest

import host_debian
from muster_packages import deb, libraries, pages, tree
from muster_packages.checkout import Checkout
from muster_packages.lock import NOT_BUNDLED
from muster_packages.unpacked import Unpacked
from muster_pages import stubs

pytestmark = pytest.mark.system

UNITS = host_debian.TARGET.distribution.units
DISPATCHER = "usr/lib/NetworkManager/dispatcher.d/90-muster"
FOR_SH = {
    DISPATCHER,
    "usr/lib/ocf/resource.d/muster/postgresql",
    "usr/lib/ocf/resource.d/muster/service",
    "usr/sbin/umount.muster",
}
PLACES = (
    "usr/share/lintian/overrides/muster",
    f"{UNITS.removeprefix('/')}/",
    "usr/bin/muster",
    "usr/lib/muster/",
    "usr/lib/ocf/resource.d/muster/",
    "usr/lib/python3/dist-packages/muster",
    "usr/lib/python3/dist-packages/sos/report/plugins/muster.py",
    "usr/lib/systemd/system-preset/80-muster.preset",
    "usr/lib/sysusers.d/muster.conf",
    "usr/lib/tmpfiles.d/muster.conf",
    "usr/libexec/muster/",
    "usr/sbin/fence_muster",
    "usr/sbin/fence_muster_watchdog",
    "usr/sbin/musterd",
    "usr/sbin/umount.muster",
    DISPATCHER,
    "usr/share/bash-completion/completions/muster",
    "usr/share/doc/muster/",
    "usr/share/man/",
    "usr/share/zsh/vendor-completions/_muster",
)
SHELL_SCRIPTS = ("usr/libexec/muster/muster-patch", "usr/libexec/muster/prepare-packages.sh")
PROGRAMS = {
    "usr/bin/muster",
    "usr/lib/ocf/resource.d/muster/awsaddress",
    "usr/lib/ocf/resource.d/muster/balancer",
    "usr/lib/ocf/resource.d/muster/data",
    "usr/lib/ocf/resource.d/muster/health",
    "usr/libexec/muster/muster-alert-eventbridge",
    "usr/libexec/muster/muster-alert-sns",
    "usr/libexec/muster/muster-alert-webhook",
    "usr/libexec/muster/muster-aws",
    "usr/libexec/muster/muster-aws-text",
    "usr/libexec/muster/muster-balancer",
    "usr/libexec/muster/muster-data-volume",
    "usr/libexec/muster/muster-format-disk",
    "usr/libexec/muster/muster-grow",
    "usr/libexec/muster/muster-helper",
    "usr/libexec/muster/muster-imds-guard",
    "usr/libexec/muster/muster-late-stop",
    "usr/libexec/muster/muster-migrate",
    "usr/libexec/muster/muster-monitor",
    "usr/libexec/muster/muster-operate",
    "usr/libexec/muster/muster-own-state",
    "usr/libexec/muster/muster-package-check",
    *SHELL_SCRIPTS,
    "usr/libexec/muster/muster-rejoin",
    "usr/libexec/muster/muster-postgresql",
    "usr/libexec/muster/muster-service",
    "usr/libexec/muster/muster-supervisor",
    "usr/libexec/muster/muster-unmount",
    "usr/libexec/muster/muster-watchdog",
    "usr/libexec/muster/muster-user-data",
    "usr/sbin/fence_muster",
    "usr/sbin/fence_muster_watchdog",
    "usr/sbin/musterd",
}
# Other units start it. Enabled, it enforces its rules in any cluster.
OPTIONAL = {"muster-imds-guard.service"}

UNCHECKED_HASH = 0b01  # flags of PEP 552: hash-based, and not compared with the source


def files(unpacked: Unpacked) -> list[Path]:
    return [path for path in unpacked.tree.rglob("*") if path.is_file() or path.is_symlink()]


def test_package_installs_only_into_its_own_paths(unpacked: Unpacked) -> None:
    names = [str(path.relative_to(unpacked.tree)) for path in files(unpacked)]
    assert [name for name in names if not name.startswith(PLACES)] == []


def test_only_our_programs_are_executable_and_nothing_is_writable_by_others(
    unpacked: Unpacked,
) -> None:
    executable = set()
    for path in [unpacked.tree, *unpacked.tree.rglob("*")]:
        mode = path.lstat().st_mode
        if stat.S_ISLNK(mode):
            continue
        name = str(path.relative_to(unpacked.tree))
        assert stat.S_IMODE(mode) in {0o644, 0o755}, name
        if stat.S_ISREG(mode) and mode & 0o111:
            executable.add(name)
    assert executable == PROGRAMS | FOR_SH


def test_the_examples_that_the_documents_name_are_installed(
    unpacked: Unpacked, sources: Checkout
) -> None:
    folder = unpacked.at(f"{tree.DOCUMENTS}/examples")
    texts = [
        page.read_text(encoding="utf-8")
        for page in unpacked.at(tree.DOCUMENTS).glob("docs/**/*.md")
    ]
    named = {name for text in texts for name in re.findall(r"muster/examples/([\w.-]+)", text)}
    named |= {"node-policy.json"}
    workloads = {path.name for path in (sources.root / "packaging/examples").iterdir()}
    assert named | workloads <= {path.name for path in folder.iterdir()}


def test_the_installed_manual_is_complete(unpacked, sources):
    for page in sources.root.glob("docs/**/*.md"):
        installed = unpacked.at(tree.DOCUMENTS) / page.relative_to(sources.root)
        assert installed.read_text(encoding="utf-8") == stubs.read(page)


def test_everything_belongs_to_root(unpacked: Unpacked) -> None:
    listing = subprocess.run(
        ["dpkg-deb", "--contents", str(unpacked.package)],
        check=True,
        capture_output=True,
        text=True,
    ).stdout
    assert {line.split()[1] for line in listing.splitlines()} == {"root/root"}


def test_the_only_links_lead_to_the_certificates_and_to_the_client(unpacked: Unpacked) -> None:
    links = {path.name: os.readlink(path) for path in files(unpacked) if path.is_symlink()}
    assert links == {
        "cacert.pem": "/etc/ssl/certs/ca-certificates.crt",
        "muster": "/usr/lib/muster/app/muster",  # what scripts import
        "muster_api": "/usr/lib/muster/app/muster_api",  # its dependencies
        "muster_common": "/usr/lib/muster/app/muster_common",
    }


def test_dpkg_can_verify_every_file(unpacked: Unpacked) -> None:
    lines = (unpacked.control / "md5sums").read_text(encoding="utf-8").splitlines()
    promised = {name: digest for digest, name in (line.split("  ") for line in lines)}
    regular = [path for path in files(unpacked) if not path.is_symlink()]
    assert promised == {
        str(path.relative_to(unpacked.tree)): hashlib.md5(path.read_bytes()).hexdigest()
        for path in regular
    }


def test_installation_compiles_every_module_for_good(unpacked: Unpacked, tmp_path: Path) -> None:
    """Byte code is no part of the package: it is the installing Python's own."""
    assert list(unpacked.tree.rglob("*.pyc")) == []
    installed = tmp_path / "muster"
    shutil.copytree(unpacked.at("/usr/lib/muster"), installed, symlinks=True)
    subprocess.run([sys.executable, "-I", installed / Path(tree.BYTE_CODE).name], check=True)
    for source in installed.rglob("*.py"):
        compiled = Path(importlib.util.cache_from_source(str(source)))
        content = compiled.read_bytes()
        assert content[:4] == importlib.util.MAGIC_NUMBER
        assert int.from_bytes(content[4:8], "little") == UNCHECKED_HASH, source
        code = marshal.loads(content[16:])
        assert isinstance(code, CodeType)
        assert code.co_filename == str(source)


def test_the_python_that_the_extension_modules_need_is_demanded(unpacked: Unpacked) -> None:
    control = (unpacked.control / "control").read_text(encoding="utf-8")
    depends = re.search(r"^Depends: ((?:.|\n )*)", control, re.MULTILINE)
    assert depends is not None
    names = [entry.strip() for entry in depends[1].replace("\n", "").split(",")]
    major, minor = map(int, host_debian.TARGET.distribution.python_version.split("."))
    assert names[:2] == [f"python3 (>= {major}.{minor})", f"python3 (<< {major}.{minor + 1})"]
    modules = [path.name for path in unpacked.libraries.rglob("*.so")]
    assert modules
    ours = re.compile(rf"\.(cpython-{major}{minor}-{platform.machine()}|abi3)")
    assert [name for name in modules if not ours.search(name)] in (
        [],
        ["_cffi_backend.so"],
    )


def test_maintainer_scripts_are_shell(unpacked: Unpacked) -> None:
    for name in deb.SCRIPTS:
        script = unpacked.control / name
        assert script.stat().st_mode & 0o111
        assert script.read_text(encoding="utf-8").startswith("#!/bin/sh\n")
        subprocess.run(["sh", "-n", str(script)], check=True)


def test_every_unit_that_can_be_enabled_is_enabled_and_purged(unpacked: Unpacked) -> None:
    units = unpacked.at(UNITS)
    files = [unit for unit in units.iterdir() if unit.is_file()]
    wanted = {unit.name for unit in files if "[Install]" in unit.read_text("utf-8")}
    for name, listed in (("postinst", wanted - OPTIONAL), ("postrm", wanted)):
        script = (unpacked.control / name).read_text(encoding="utf-8")
        lists = re.findall(r'^(?:units|sockets)="([^"]*)"', script, re.MULTILINE)
        assert {unit for words in lists for unit in words.split()} == listed, name


@pytest.mark.parametrize("name", sorted(set(PROGRAMS) - set(SHELL_SCRIPTS)))
def test_programs_are_isolated(unpacked: Unpacked, name: str) -> None:
    """-S keeps the distribution's libraries out. Only the reader of user data needs one."""
    first = unpacked.at(name).read_text(encoding="utf-8").partition("\n")[0]
    options = "-I" if name.endswith("/muster-user-data") else "-IS"
    assert first == f"#!/usr/bin/python3 {options}"


def test_nothing_of_the_caller_reaches_a_program(unpacked: Unpacked, tmp_path: Path) -> None:
    """A planted `muster` in the folder, on PYTHONPATH and in the user's site is not imported."""
    planted = "import sys; sys.exit('planted')"
    site = tmp_path / f".local/lib/python3.{sys.version_info.minor}/site-packages"
    for folder in (tmp_path, tmp_path / "path", site):
        folder.mkdir(parents=True, exist_ok=True)
        for module in ("muster", "json", "sitecustomize"):
            (folder / f"{module}.py").write_text(planted, encoding="utf-8")
    launcher = unpacked.at("/usr/bin/muster").read_text(encoding="utf-8")
    moved = tmp_path / "launcher"
    moved.write_text(
        launcher.replace("/usr/lib/muster", str(unpacked.at("/usr/lib/muster"))), encoding="utf-8"
    )
    told = subprocess.run(
        [sys.executable, "-I", str(moved), "--version"],
        cwd=tmp_path,
        env={"HOME": str(tmp_path), "PYTHONPATH": str(tmp_path / "path"), "PATH": ""},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (told.stdout, told.stderr, told.returncode) == ("muster 0.6.0\n", "", 0)


IMPORT_ALL = """
import importlib, pkgutil, sys
sys.path[:0] = sys.argv[1:]
shared = ("muster_common", "muster_spec", "muster_api")
for name in (*shared, "musterd", "muster_helper", "muster_supervisor", "muster_agent", "muster"):
    package = importlib.import_module(name)
    for module in pkgutil.walk_packages(package.__path__, name + "."):
        importlib.import_module(module.name)
        print(module.name)
"""


def test_every_module_imports_with_the_bundled_libraries(unpacked: Unpacked) -> None:
    """-S: without the site-packages of the Python that runs the tests."""
    told = subprocess.run(
        [
            *(host_debian.PYTHON, "-I", "-S", "-c", IMPORT_ALL),
            *(str(unpacked.application), str(unpacked.libraries)),
        ],
        capture_output=True,
        text=True,
        check=False,
    )
    assert told.stderr == ""
    assert {"muster_spec.spec.loader", "muster_helper.dispatcher", "muster.cli.main"} <= set(
        told.stdout.split()
    )


def test_a_script_imports_the_client_with_the_systems_python(unpacked, tmp_path) -> None:
    """A script sees only the linked packages: none of the others, and no bundled library."""
    for link in unpacked.at("/usr/lib/python3/dist-packages").glob("muster*"):
        (tmp_path / link.name).symlink_to(unpacked.at(str(link.readlink())))
    script = f"import sys; sys.path.append('{tmp_path}'); from muster.client import Client"
    done = subprocess.run(
        [host_debian.PYTHON, "-ISB", "-c", script], capture_output=True, text=True
    )
    assert (done.returncode, done.stderr) == (0, "")


def test_the_same_sources_give_the_same_package(sources: Checkout, tmp_path: Path) -> None:
    """Whatever the folder they lie in, whenever it is built."""
    snapshot = tmp_path  # nobody edits it while the test runs
    entries = (*tree.PACKAGES, "units", "packaging", "docs", pages.GENERATOR)
    for entry in entries:
        shutil.copytree(sources.root / entry, snapshot / entry, dirs_exist_ok=True)
    cached = (libraries.build(sources, host_debian.TARGET), pages.install_tools(sources))
    built = []
    for name in ("one", "another"):
        root = sources.build / f"reproduced-{name}"
        shutil.rmtree(root, ignore_errors=True)
        for entry in entries:
            shutil.copytree(snapshot / entry, root / entry, dirs_exist_ok=True)
        (root / "build").mkdir()
        for folder in cached:
            (root / "build" / folder.name).symlink_to(folder)
        copy = replace(sources, root=root)
        package = deb.build(copy, host_debian.TARGET)
        built.append(package.read_bytes())
        if name == "one":  # a damaged package is not up to date
            package.write_bytes(b"damaged")
            deb.build(copy, host_debian.TARGET)
        subprocess.run(["sha256sum", "-c", f"{package}.sha256"], cwd=copy.dist, check=True)
        shutil.rmtree(root)
    assert built[0] == built[1]


def test_lock_file_satisfies_the_dependencies(sources: Checkout) -> None:
    project = tomllib.loads((sources.root / "pyproject.toml").read_text(encoding="utf-8"))
    locked = dict(re.findall(r"^(\S+)==(\S+)", sources.lock.read_text("utf-8"), re.MULTILINE))
    assert "awscrt" not in locked
    dependencies = project["project"]["dependencies"]
    for wanted in (one for one in dependencies if not one.startswith(NOT_BUNDLED)):
        name, bounds = re.fullmatch(r"([a-z0-9-]+)(.*)", wanted).groups()  # type: ignore[union-attr]
        for operator, version in re.findall(r"(>=|<|==)([0-9.]+)", bounds):
            have, want = _numbers(locked[name]), _numbers(version)
            assert {">=": have >= want, "<": have < want, "==": have == want}[operator], wanted


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(int(part) for part in version.split(".") if part.isdigit())
