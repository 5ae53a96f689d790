"""The two programs in the user data of the module's `install`; tests/terraform boots them."""

import ast
import hashlib
import os
import re
import runpy
import subprocess
from pathlib import Path

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from muster.workstation import launches

FILES = Path(__file__).resolve().parents[2] / "packaging" / "terraform" / "files"
ROLE = {"AccessKeyId": "ASIAEXAMPLE", "SecretAccessKey": "se/cret", "Token": "to+ken=="}


@pytest.fixture
def download():
    """The program's globals; it asks no metadata service."""
    found = runpy.run_path(str(FILES / "download.py"))["main"].__globals__
    found["role_credentials"] = lambda: ROLE
    return found


def test_signature_equals_botocores(download):
    url = "https://muster-install-1.s3.eu-west-1.amazonaws.com/muster.deb"
    request = AWSRequest("GET", url)
    S3SigV4Auth(Credentials(*ROLE.values()), "s3", "eu-west-1").add_auth(request)
    ours = download["signed_headers"](url, "eu-west-1", ROLE, request.headers["X-Amz-Date"])
    del ours["host"]
    assert ours == {name.lower(): value for name, value in request.headers.items()}


def test_only_a_file_with_the_checksum_is_kept(download, tmp_path):
    source, file = tmp_path / "object", tmp_path / "muster.deb"
    arguments = "eu-west-1", source.as_uri(), hashlib.sha256(b"package").hexdigest(), file
    with pytest.raises(SystemExit):
        download["main"](*arguments)
    source.write_text("pack")
    with pytest.raises(SystemExit):
        download["main"](*arguments)
    assert not file.exists()
    source.write_text("package")
    download["main"](*arguments)
    assert file.read_text() == "package"


def test_downloader_has_the_syntax_of_rhel_8s_python():
    tree = ast.parse((FILES / "download.py").read_text(), feature_version=(3, 6))
    functions = [each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef)]
    annotations = [one.annotation for each in functions for one in each.args.args]
    annotations += [each.returns for each in functions]
    assert all(isinstance(each, ast.Name | ast.Constant) for each in annotations)


def boot(root, *, failing="none", times=0, provision="provision", file="muster.deb"):
    """Run install.sh while a step fails so often; return the exit code and the steps."""
    folder, script = root / "var/lib/muster-install", root / "muster-install"
    for each in (folder, root / "bin"):
        each.mkdir(parents=True)
    held = f"grep -qx 'ConditionPathExists=!{script}' {root}/etc/systemd/system/musterd.service.d/*"
    for name in ("python3", "provision", "mount", "systemctl", "sleep", "sync"):
        logged = f"{held} 2>/dev/null && echo {name}:held >> log || echo {name} >> log\n"
        fails = f'[ {name} != {failing} ] || [ "$(grep -c ^{name} log)" -gt {times} ]\n'
        is_silent = name in {"sleep", "sync"}
        (root / "bin" / name).write_text("#!/bin/sh\n" + ("" if is_silent else logged + fails))
        (root / "bin" / name).chmod(0o755)
    python = root / "bin/python3"
    python.write_text(python.read_text().replace("\n", "\numask > umask\n", 1))
    (root / "bin/sync").write_text("#!/bin/sh\nrm -f unsynced\n")
    (folder / "provision.sh").write_text(provision)
    (folder / "settings").write_text("REGION='r'\nURL='u'\nMOUNT='mount'\n")
    (folder / "SHA256SUMS").write_text(f"0  {file}\n")
    text = (FILES / "install.sh").read_text().replace("left=30", "left=3")
    script.write_text(re.sub("/(?=etc/|var/)", f"{root}/", text))
    environment = {"PATH": f"{root}/bin:{os.defpath}"}
    done = subprocess.run(["sh", script], cwd=root, env=environment, umask=0o022)
    return done.returncode, (root / "log").read_text().split()


def test_musterd_starts_after_the_installation_and_the_mount(tmp_path):
    attempt = ["python3:held", "provision:held"]
    steps = [*attempt, *attempt, "mount:held", "systemctl", "systemctl"]
    assert boot(tmp_path, failing="provision", times=1) == (0, steps)
    assert not (tmp_path / "muster-install").exists(), "it would run again on a member"
    assert not [*tmp_path.glob("etc/systemd/system/*"), *tmp_path.glob("var/lib/*")]


def test_failed_download_runs_nothing_and_is_repeated_at_the_next_boot(tmp_path):
    assert boot(tmp_path, failing="python3", times=3) == (1, ["python3:held"] * 3)
    assert (tmp_path / "muster-install").exists()


@pytest.mark.parametrize(("file", "umask"), [("script", 0o077), ("muster.deb", 0o022)])
def test_only_root_can_read_the_owners_script(tmp_path, file, umask):
    assert boot(tmp_path, file=file)[0] == 0
    assert int((tmp_path / "umask").read_text(), 8) == umask


def test_generated_files_are_synced_while_the_installation_runs(tmp_path):
    wait = "timeout 5 sh -c 'while [ -e unsynced ]; do :; done'"
    assert boot(tmp_path, provision=f"touch unsynced; {wait}")[0] == 0


@pytest.mark.parametrize("state", ["new", "started", "installed", "removed"])
def test_cloud_init_writes_its_files_again_only_until_they_are_synced(tmp_path, state):
    done = tmp_path / "var/lib/cloud/instance/sem"
    done.mkdir(parents=True)
    modules = {
        f"config_{x}" for x in ("write_files", "runcmd", "ssh", "apt_configure", "disk_setup")
    }
    for name in modules:
        (done / name).touch()
    if state == "started":
        boot(tmp_path, failing="python3", times=3)
    if state == "installed":
        (tmp_path / "usr/sbin").mkdir(parents=True)
        (tmp_path / "usr/sbin/musterd").touch()
    if state == "removed":  # the installer would stop the services of a running member
        (tmp_path / "etc").mkdir()
        (tmp_path / "etc/muster-image.json").touch()
    values = dict(re.findall(r'(\w+) = "(.*)"', (FILES.parent / "install.tf").read_text()))
    command = values["rewrite_files"].replace("${local.install_folder}", values["install_folder"])
    subprocess.run(["sh", "-c", command.replace(" /", f" {tmp_path}/")], check=True)
    left = {each.name for each in done.iterdir()}
    assert left == ({"config_disk_setup"} if state == "new" else modules)


@pytest.mark.parametrize(("times", "has_failed"), [(1, False), (3, True)])
def test_the_workstation_understands_the_scripts_output(tmp_path, capfd, times, has_failed):
    boot(tmp_path, failing="provision", times=times)
    out, err = capfd.readouterr()
    assert launches.installation_error(err.splitlines()[0])
    assert bool(launches.installation_error(err + out)) == has_failed
