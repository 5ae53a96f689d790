"""The .rpm for RHEL 8 and 9: inspected with rpm's own tools, and installed into a scratch root."""

import hashlib
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

import host_debian
from muster_packages import libraries, rpm, tree
from muster_packages.checkout import Checkout
from muster_packages.distribution import RHEL_8

# Two builds, of five seconds each on a quiet machine.
pytestmark = [pytest.mark.system, pytest.mark.timeout(400)]

IMPORT_ALL = """
import importlib, pkgutil, sys
sys.path[:0] = sys.argv[1:]
for name in ("musterd", "muster_helper", "muster", "systemd"):
    package = importlib.import_module(name)
    for module in pkgutil.walk_packages(package.__path__, name + "."):
        importlib.import_module(module.name)
        print(module.name)
"""


@dataclass(frozen=True)
class Unpacked:
    """The package, and the tree that rpm made of it below a scratch root."""

    package: Path
    root: Path

    def at(self, path: str) -> Path:
        return self.root / path.lstrip("/")


def told(*words: object) -> str:
    done = subprocess.run(list(map(str, words)), check=True, capture_output=True, text=True)
    return done.stdout


def asked(package: Path, *query: str) -> list[str]:
    return told("rpm", "--query", "--package", *query, package).splitlines()


def installing(root: Path, *words: object) -> None:
    """Debian's rpm, on a database of its own; what the scripts do is tested apart."""
    told("rpm", "--root", root, "--nodeps", "--noscripts", *words)


@pytest.fixture(scope="module")
def unpacked(sources: Checkout, tmp_path_factory: pytest.TempPathFactory) -> Unpacked:
    root = tmp_path_factory.mktemp("root")
    package = rpm.build(sources)
    installing(root, "--ignoreos", "--install", package)
    return Unpacked(package, root)


def test_digests_hold(unpacked: Unpacked) -> None:
    assert "digests OK" in told("rpm", "--checksig", "--nosignature", unpacked.package)
    told("rpm", "--root", unpacked.root, "--verify", "--nodeps", "--noscripts", "muster")


def test_it_asks_for_appstreams_python_and_the_cluster(unpacked: Unpacked) -> None:
    requires = asked(unpacked.package, "--requires")
    libraries_too = ("python3.12", "python3.12-pyyaml")
    for wanted in (*libraries_too, "pcs >= 0.10.16", "corosync >= 3.1", "fence-agents-aws"):
        assert wanted in requires
    assert "(resource-agents-cloud if resource-agents >= 4.10)" in requires
    # Nothing was guessed from the bundled libraries, and RHEL 8's rpm can read the payload.
    assert not [each for each in requires if "libc" in each or each.startswith("python(abi)")]
    assert not [each for each in requires if "Zstd" in each]


def test_bundled_libraries_are_declared_with_their_versions(unpacked, sources) -> None:
    provides = asked(unpacked.package, "--provides")
    declared = set(re.findall(r"bundled\(python3dist\((\S+)\)\) = (\S+)", "\n".join(provides)))
    installed = {
        (path.name.removesuffix(".dist-info").rpartition("-")[0].replace("_", "-").lower(), version)
        for path in unpacked.at(tree.LIBRARIES).glob("*.dist-info")
        for version in [path.name.removesuffix(".dist-info").rpartition("-")[2]]
    }
    assert declared == installed
    assert f"muster = {sources.version}-1.el8" in provides


def test_changelog_and_license_are_declared(unpacked: Unpacked, sources: Checkout) -> None:
    assert sources.version in asked(unpacked.package, "--changelog")[0]
    notice = unpacked.at("/usr/share/doc/muster/copyright").read_text(encoding="utf-8")
    for name in unpacked.at(tree.LIBRARIES).glob("*.dist-info"):
        assert name.name.partition("-")[0].lower().replace("_", "-") in notice.lower().replace(
            "_", "-"
        )
    assert "see its dist-info" not in notice
    licences = list(unpacked.at(tree.LIBRARIES).glob("*.dist-info/licenses/*"))
    assert len(licences) > 15


def test_programs_run_by_python_3_12_isolated(unpacked: Unpacked) -> None:
    """As in test_deb.py; the reader of user data needs the distribution's PyYAML."""
    started = [f"/usr/libexec/muster/muster-{name}" for name in ("alert-sns", "helper", "rejoin")]
    options = dict.fromkeys(["/usr/bin/muster", "/usr/sbin/musterd", *started], "-IS")
    for name, given in (options | {"/usr/libexec/muster/muster-user-data": "-I"}).items():
        path = unpacked.at(name)
        assert path.read_text("utf-8").startswith(f"#!/usr/bin/python3.12 {given}\n"), name
        assert path.stat().st_mode & 0o777 == 0o755


def test_every_module_imports_with_the_bundled_libraries(unpacked, sources) -> None:
    """-S hides this Python's site-packages. The compiled libraries are those for its version."""
    compiled = libraries.build(sources, host_debian.TARGET)
    folders = [unpacked.at(tree.APPLICATION), compiled, unpacked.at(tree.LIBRARIES)]
    assert {each.name for each in compiled.glob("*.dist-info")} == {
        each.name for each in unpacked.at(tree.LIBRARIES).glob("*.dist-info")
    }
    done = subprocess.run(
        [host_debian.PYTHON, "-I", "-S", "-B", "-c", IMPORT_ALL, *map(str, folders)],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stderr == ""
    modules = set(done.stdout.split())
    assert {
        "musterd.engine.loop",
        "muster_helper.dispatcher",
        "muster.cli.main",
        "systemd.daemon",
    } <= modules


def test_compiled_modules_run_on_rhel_8(unpacked: Unpacked) -> None:
    """Glibc 2.28 is RHEL 8's; each symbol names the version that it needs."""
    newest = (0, 0)
    for module in unpacked.at(tree.LIBRARIES).rglob("*.so"):
        for found in re.findall(r"GLIBC_(\d+)\.(\d+)", told("objdump", "-T", module)):
            newest = max(newest, (int(found[0]), int(found[1])))
    assert (2, 0) < newest <= (2, 28)


def test_files_are_where_red_hat_has_them(unpacked: Unpacked) -> None:
    units = unpacked.at("/usr/lib/systemd/system")
    assert (units / "musterd.service").exists()
    for service in ("corosync", "pacemaker_remote", "pcsd"):
        assert (units / f"{service}.service.d/muster.conf").exists()
    assert not unpacked.at("/lib").exists()
    certificates = unpacked.at(f"{tree.LIBRARIES}/botocore/cacert.pem").readlink()
    assert str(certificates) == "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
    listed = asked(unpacked.package, "--list")
    assert "/usr/share/man/man1/muster.1.gz" in listed
    for shared in ("/usr/bin", "/usr/lib/systemd/system", "/usr/lib", "/usr/share/man"):
        assert shared not in listed, "another package owns it"
    assert {"root"} == set(
        told("rpm", "-qp", "--qf", "[%{FILEUSERNAME}\n]", unpacked.package).split()
    )


def test_preset_enables_every_installable_unit(unpacked: Unpacked) -> None:
    preset = unpacked.at("/usr/lib/systemd/system-preset/80-muster.preset").read_text("utf-8")
    units = unpacked.at("/usr/lib/systemd/system")
    wanted = {
        unit.name
        for unit in units.iterdir()
        if unit.is_file() and "[Install]" in unit.read_text("utf-8")
    }
    optional = {"muster-imds-guard.service"}  # an administrator's choice, as on Debian
    assert set(re.findall(r"^enable (\S+)$", preset, re.MULTILINE)) == wanted - optional
    assert set(re.findall(r"^disable (\S+)$", preset, re.MULTILINE)) == optional


# --- life -------------------------------------------------------------------------------------


def test_state_survives_an_upgrade_and_a_removal(unpacked: Unpacked, tmp_path: Path) -> None:
    """The package owns no file of the node's memory, so rpm has none to remove."""
    state = {"var/lib/musterd/record.json", "etc/muster/muster.toml", "etc/corosync/corosync.conf"}
    installing(tmp_path, "--ignoreos", "--install", unpacked.package)
    for name in state:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("kept")
    installing(tmp_path, "--ignoreos", "--upgrade", "--force", unpacked.package)
    # What %post does; rpm knows the byte code and removes it.
    told(sys.executable, "-I", tmp_path / tree.BYTE_CODE.lstrip("/"))
    compiled = list((tmp_path / "usr/lib/muster").rglob("*.pyc"))
    assert compiled
    for file in compiled:  # as the package's Python names them
        file.rename(file.with_name(file.name.replace(sys.implementation.cache_tag, "cpython-312")))
    installing(tmp_path, "--erase", "muster")
    assert not (tmp_path / "usr/bin/muster").exists()
    assert not (tmp_path / "usr/lib/muster").exists()
    assert not (tmp_path / "usr/libexec/muster").exists()
    assert {name for name in state if (tmp_path / name).read_text() == "kept"} == state


@pytest.fixture
def commands(tmp_path: Path) -> Path:
    """A PATH whose systemctl and friends write down what they are asked."""
    folder = tmp_path / "bin"
    folder.mkdir()
    for name in ("systemctl", "systemd-sysusers", "systemd-tmpfiles"):
        script = folder / name
        script.write_text(f'#!/bin/sh\necho "{name} $*" >> {tmp_path}/asked\n')
        script.chmod(0o755)
    return folder


def script(package: Path, name: str) -> str:
    return told("rpm", "-qp", "--qf", f"%{{{name}}}", package)


@pytest.mark.parametrize(
    ("name", "left", "wanted"),
    [
        ("POSTIN", "1", "systemctl --no-reload preset"),
        ("POSTIN", "2", "systemctl try-restart musterd.service"),
        ("PREUN", "0", "systemctl stop"),
        ("PREUN", "1", ""),
        ("POSTUN", "0", "systemctl daemon-reload"),
        ("POSTUN", "1", "systemctl daemon-reload"),
    ],
)
@pytest.mark.parametrize("live", [True, False])
def test_scripts_never_touch_the_cluster(
    name: str, left: str, wanted: str, live: bool, unpacked: Unpacked, commands: Path
) -> None:
    text = script(unpacked.package, name)
    running = "/" if live else "/nonexistent"
    text = text.replace("/run/systemd/system", running).replace("/etc/fapolicyd", "/nonexistent")
    subprocess.run(
        ["/bin/sh", "-eu", "-c", text, "sh", left], check=True, env={"PATH": str(commands)}
    )
    log = commands.parent / "asked"
    asked = log.read_text() if log.exists() else ""
    changes = asked.replace("systemctl --quiet is-active pacemaker.service", "")
    assert not re.search(r"corosync|pacemaker(?!-)|pcsd", changes)
    if live:
        assert wanted in asked
        assert (asked == "") is (wanted == "")
    else:
        assert not re.search(r"systemctl (start|stop|try-restart|daemon-reload)", asked)
    if (name, left) == ("POSTIN", "2"):
        assert "muster-helper" not in asked, "a verb under way is not interrupted"


def test_byte_code_is_in_fapolicyds_trust_file(unpacked, commands, tmp_path):
    """The scripts, with their paths in a scratch folder and this Python."""
    tool, rules = tmp_path / "lib/byte_code.py", tmp_path / "trust.d"
    for folder in (tool.parent, rules):
        folder.mkdir()
    shutil.copyfile(unpacked.at(tree.BYTE_CODE), tool)
    (commands / "fapolicyd-cli").write_text(f"#!/bin/sh\necho $* > {tmp_path}/updated\n")
    (commands / "fapolicyd-cli").chmod(0o755)
    (commands / "rm").symlink_to(shutil.which("rm"))

    def run(text, left):
        for old, new in (
            ("/etc/fapolicyd/trust.d", rules),
            (tree.BYTE_CODE, tool),
            (RHEL_8.python, sys.executable),
            ("/run/systemd/system", "/nonexistent"),
        ):
            text = text.replace(old, str(new))
        words = ["/bin/sh", "-eu", "-c", text, "sh", left]
        subprocess.run(words, check=True, env={"PATH": str(commands)})

    run(script(unpacked.package, "POSTIN"), "1")
    [compiled] = tool.parent.rglob("*.pyc")
    content = compiled.read_bytes()
    entry = f"{compiled} {len(content)} {hashlib.sha256(content).hexdigest()}\n"
    assert (rules / "muster").read_text() == entry
    assert (tmp_path / "updated").read_text() == "--update\n"
    run(script(unpacked.package, "POSTUN"), "1")
    assert (rules / "muster").exists(), "an upgrade keeps it"
    run(script(unpacked.package, "POSTUN"), "0")
    assert not (rules / "muster").exists()
    assert script(unpacked.package, "TRIGGERNAME") == "fapolicyd"  # installed after muster
    run(script(unpacked.package, "TRIGGERSCRIPTS"), "1")
    assert (rules / "muster").read_text() == entry


def test_an_upgrade_is_prepared_as_on_debian(unpacked):
    shared = Path(__file__).resolve().parents[2] / "packaging/deb/preinst"
    assert script(unpacked.package, "PREIN").strip() == shared.read_text().strip()


def test_scripts_are_plain_shell(unpacked: Unpacked, tmp_path: Path) -> None:
    for name in ("PREIN", "POSTIN", "PREUN", "POSTUN"):
        file = tmp_path / f"{name.lower()}.sh"
        file.write_text(script(unpacked.package, name), encoding="utf-8")
        told(Path(sys.executable).with_name("shellcheck"), "--shell=sh", file)
