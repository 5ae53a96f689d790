"""`muster-patch` and prepare-packages.sh, with the real apt and a stand-in for dnf."""

import shutil
import signal
import subprocess

import pytest

from apt_root import AptRoot, install_patch

KILLED = -signal.SIGKILL


@pytest.fixture
def apt(tmp_path):
    if not shutil.which("apt-get"):
        pytest.skip("needs apt")
    return AptRoot(tmp_path)


def prepare(apt, *file):
    return apt.run(["prepare-packages.sh", "deb", *file]).code


def test_repair_removes_no_working_package(apt):
    apt.run(["dpkg", "--force-depends", "--install", apt.build("app", Depends="missing")])
    apt.build("other")
    assert apt.patch() != 0
    assert apt.packages() == {"app": 1}


def test_repair_does_not_begin_a_removal(apt):
    apt.install(apt.build("kept"))
    assert apt.install(apt.build("app"), kill_at=2) == KILLED
    apt.run(["sh", "-c", "echo kept deinstall | dpkg --set-selections"])
    assert (prepare(apt), apt.packages()) == (0, {"app": 1, "kept": 1})


@pytest.mark.parametrize("step", range(1, 9))
def test_installation_that_is_killed_anywhere_can_be_repeated(apt, step):
    """As in provision.sh: a local package, whose dependency replaces one of the image."""
    apt.install(apt.build("timesyncd"))
    apt.build("lib", Depends="chrony")
    apt.build("chrony", Conflicts="timesyncd", Depends="lib")
    file = apt.build("muster", suite="", Depends="chrony")
    assert apt.install(file, kill_at=step) == KILLED
    assert (prepare(apt, file), apt.install(file)) == (0, 0)
    assert apt.packages() == {"chrony": 1, "lib": 1, "muster": 1}


@pytest.mark.parametrize("step", range(1, 9))
def test_patch_completes_an_upgrade_that_was_killed_anywhere(apt, step):
    apt.install(apt.build("lib"), apt.build("app", Depends="lib (= 1)"))
    apt.write("etc/app.conf", "edited")
    apt.build("lib", 2)
    apt.build("app", 2, Depends="lib (= 2)")
    assert apt.install("app", kill_at=step) == KILLED
    assert (apt.patch(), apt.packages()) == (0, {"app": 2, "lib": 2})
    assert (apt.root / "etc/app.conf").read_text() == "edited"


def test_local_package_that_was_never_installed_blocks_nothing(apt):
    assert apt.install(apt.build("agent", suite=""), kill_at=1) == KILLED
    assert (apt.patch(), apt.packages()) == (0, {})


@pytest.mark.parametrize("step", range(1, 4))
def test_local_package_that_has_worked_waits_for_its_file(apt, step):
    apt.install(apt.build("agent", suite=""))
    assert apt.install(file := apt.build("agent", 2, suite=""), kill_at=step) == KILLED
    assert apt.patch() != 0
    assert (apt.root / "opt/agent").exists()
    assert (prepare(apt, file), apt.packages()) == (0, {"agent": 2})


@pytest.mark.parametrize("state", ["installed", "triggers-pending\nTriggers-Pending: ldconfig"])
def test_configured_local_package_that_needs_a_reinstallation_is_kept(apt, state):
    apt.install(apt.build("agent", suite=""))
    status = apt.root / "var/lib/dpkg/status"
    status.write_text(status.read_text().replace("ok installed", f"reinstreq {state}"))
    done = apt.run(["muster-patch"])
    assert (apt.root / "opt/agent").exists()
    assert "dpkg --install FILE" in done.err


@pytest.mark.parametrize("files", ["lib/apt/lists/*Packages*", "cache/apt/archives/*_2_*"])
def test_downloads_that_never_reached_the_disk_are_replaced(apt, files):
    apt.install(apt.build("app"))
    apt.build("app", 2)
    apt.install("--download-only", "app")
    [file] = (each for each in apt.root.glob(f"var/{files}") if "-security" not in each.name)
    file.write_bytes(bytes(file.stat().st_size if file.suffix == ".deb" else 0))
    assert (apt.patch(), apt.packages()) == (0, {"app": 2})


def test_unreachable_repository_fails_the_patch_and_keeps_its_lists(apt):
    apt.install(apt.build("app"))
    apt.build("app", 2, "stable-security")
    shutil.rmtree(apt.root / "repository/stable")
    done = apt.run(["muster-patch"])
    assert (done.code, apt.packages()) == (1, {"app": 1})
    assert done.out.count("Reading package lists") == 3
    assert "/stable " in apt.run(["apt-cache", "madison", "app"]).out


@pytest.mark.parametrize(
    ("gone", "code"),
    [(["old-backports"], 0), (["old-security"], 1), (["old-backports", "old-security"], 1)],
)
def test_only_the_backports_may_be_gone(apt, gone, code):
    apt.write("etc/apt/sources.list", "".join(f"deb file:{apt.root} {x} main\n" for x in gone))
    assert apt.patch() == code


def test_neither_repair_nor_upgrade_may_start_services(apt):
    apt.install(apt.build("lib"))
    apt.install(apt.build("app"), kill_at=1)
    apt.build("lib", 2)
    apt.write("etc/apt/apt.conf.d/log", 'DPkg::Pre-Invoke:: "echo offline=$SYSTEMD_OFFLINE";')
    said = [each for each in apt.run(["muster-patch"]).out.split() if each.startswith("offline=")]
    assert (set(said), len(said) > 1) == ({"offline=1"}, True)


def test_generated_files_are_synced_during_repair_and_upgrade(apt):
    apt.install(apt.build("lib"))
    apt.install(apt.build("app"), kill_at=1)
    apt.build("lib", 2)
    file = apt.root / "unsynced"
    apt.write("bin/sync", f"#!/bin/sh\nrm -f {file}; /bin/sleep 0.1")
    apt.write("generate", f"#!/bin/sh\ntouch {file}; while [ -e {file} ]; do /bin/sleep 0.1; done")
    apt.write("etc/apt/apt.conf.d/wait", f'DPkg::Pre-Invoke:: "timeout 10 {apt.root}/generate";')
    done = apt.run(["muster-patch"])
    assert (done.code, apt.packages()) == (0, {"app": 1, "lib": 2})
    assert "still broken" not in done.err


@pytest.mark.parametrize(
    ("manager", "duplicates", "status", "expected"),
    [
        ("dnf", "", 0, (0, ["1 upgrade"])),
        ("dnf", "", 1, (1, ["1 upgrade"])),
        ("dnf", "app-0:1-1.noarch", 0, (0, ["1 remove", "1 upgrade"])),
        ("zypper", "", 0, (1, [])),
    ],
)
def test_only_a_complete_upgrade_succeeds(tmp_path, manager, duplicates, status, expected):
    (tmp_path / manager).write_text(f"""#!/bin/sh
        for word; do case $word in
            repoquery) echo {duplicates};; remove | upgrade) echo "$SYSTEMD_OFFLINE $word";;
        esac; done
        exit {status}""")
    (tmp_path / manager).chmod(0o755)
    program = install_patch(tmp_path)
    done = subprocess.run([program], env={"PATH": str(tmp_path)}, capture_output=True, text=True)
    assert (done.returncode, done.stdout.splitlines()) == expected
