"""The image build files: checks their formats, and runs them with stubs for missing tools."""

import hashlib
import json
import os
import re
import subprocess
import sys
import tomllib
from configparser import ConfigParser
from fnmatch import fnmatchcase
from io import StringIO
from pathlib import Path
from typing import Any

import hcl2
import pytest
import yaml  # type: ignore[import-untyped]  # it ships no types

from muster.cli import main as cli
from muster.cli.context import Context
from muster.init.services import postgresql
from muster_helper.checks import operating_system

ROOT = Path(__file__).resolve().parents[2]
IMAGE = ROOT / "packaging" / "image"
SHELLCHECK = Path(sys.executable).with_name("shellcheck")


def test_shell_scripts_are_clean() -> None:
    scripts = [*IMAGE.glob("*.sh"), ROOT / "packaging/terraform/files/install.sh"]
    scripts += [*(ROOT / "packaging/deb/" / n for n in ("preinst", "postinst", "prerm"))]
    done = subprocess.run(
        [SHELLCHECK, *scripts, ROOT / "packaging/deb/postrm"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout == ""


def test_blueprint_matches_the_commands_output(tmp_path: Path) -> None:
    out = StringIO()
    base = ["image", "blueprint", "--name", "rhel9-muster", "--region", "eu-west-1"]
    base += ["--bucket", "muster-image-123456789012-eu-west-1", "--output", str(tmp_path)]
    assert cli.main(base, Context(out=out, err=out)) == 0
    for made in tmp_path.iterdir():
        assert made.read_bytes() == (IMAGE / made.name).read_bytes()
    assert len(list(tmp_path.iterdir())) == 2


# --- Packer -----------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def template() -> Any:
    with (IMAGE / "muster.pkr.hcl").open(encoding="utf-8") as file:
        return hcl2.load(file)


def plain(value: Any) -> Any:
    """Strings as they were written, without the quotes that some versions of the parser keep."""
    if isinstance(value, dict):
        return {plain(key): plain(below) for key, below in value.items()}
    if isinstance(value, list):
        return [plain(each) for each in value]
    return value.strip('"') if isinstance(value, str) else value


def test_the_image_is_sealed_and_checked_last(template: Any) -> None:
    [build] = template["build"]
    kinds = [next(iter(plain(each))) for each in build["provisioner"]]
    assert kinds[-1] == "shell"
    last = plain(build["provisioner"][-1])["shell"]["inline"]
    assert last[-2:] == ["sudo muster seal --host-keys", "sudo muster seal --host-keys --check"]


def test_the_image_asks_for_imdsv2_and_carries_our_tag(template: Any) -> None:
    [source] = plain(template["source"])
    node = source["amazon-ebs"]["node"]
    assert node["imds_support"] == "v2.0"
    options = node["metadata_options"]
    options = options[0] if isinstance(options, list) else options
    assert options["http_tokens"] == "required"
    assert "muster:image" in node["tags"]


@pytest.mark.parametrize(
    ("base", "with_add_on", "plain_rhel"),
    [
        (
            "rhel-8",
            "RHEL_HA-8.10.0_HVM-20210504-x86_64-2-Hourly2-GP2",
            "RHEL-8.4.0_HVM-20210504-x86_64-2-Hourly2-GP2",
        ),
        (
            "rhel-9",
            "RHEL_HA-9.6.0_HVM-20240605-x86_64-82-Hourly2-GP3",
            "RHEL-9.5.0_HVM-20241211-x86_64-0-Hourly2-GP3",
        ),
        (
            "rhel-10",
            "RHEL_HA-10.0.0_HVM-20250423-x86_64-0-Hourly2-GP3",
            "RHEL-10.0.0_HVM-20250423-x86_64-0-Hourly2-GP3",
        ),
    ],
)
def test_a_rhel_base_has_the_high_availability_add_on(
    base: str, with_add_on: str, plain_rhel: str
) -> None:
    """By names in the form that Red Hat publishes."""
    assert fnmatchcase(with_add_on, default_filter(base))
    assert not fnmatchcase(plain_rhel, default_filter(base))


def default_filter(base: str) -> str:
    found = json.loads((IMAGE / "base-images.json").read_text(encoding="utf-8"))[base]
    return str(found["name"].replace("RELEASE", found["release"]))


@pytest.mark.parametrize("release", ["8.1", "8.8", "9.2"])
def test_provisioning_accepts_the_default_base(release: str) -> None:
    """Red Hat keeps publishing older minor releases, so one may be the most recent image."""
    name = f"RHEL_HA-{release}.0_HVM-20260101-x86_64-0-Hourly2-GP3"
    assert not fnmatchcase(name, default_filter(f"rhel-{release[0]}"))


# --- provisioning -----------------------------------------------------------------------------


RHEL9 = 'ID=rhel\nVERSION_ID="9.6"\nPRETTY_NAME="RHEL 9.6"\n'
DEBIAN = 'ID=debian\nVERSION_ID="12"\nPRETTY_NAME=Debian\n'
HA = "rhel-9-for-x86_64-highavailability-rhui-rpms"
# Name -> what it does after it has logged its arguments.
PROGRAMS = {
    **dict.fromkeys(("cloud-init", "curl", "firewall-offline-cmd"), ""),
    **dict.fromkeys(("gpgv", "journalctl", "semanage", "semodule", "systemd-tmpfiles"), ""),
    "apt-get": '[ "$1" != update ] || exit "${UPDATE_STATUS:-0}"',
    "dnf": """case "$*" in
        *repolist*--enabled) echo "$REPOSITORIES";;
        *repolist*--disabled) echo "$DISABLED";;
        esac""",
    "dracut": 'exit "${DRACUT_STATUS:-0}"',
    "python3.12": '[ -z "$OLD_EXPAT" ] || grep -q "upgrade expat" asked',
    "dpkg-query": """case "$2" in */nginx.service) echo "nginx-common: $2"; exit;;
        */*) exit 1;; esac
        case "$3" in *source:*) echo "$SOURCES"; exit;; esac
        printf '%s\\n' 'installed "muster 1 all"' 'config-files "old 1 all"'""",
    "rpm": """printf '%s\\n' '"pcs 1 all"' '"muster 1 all"'""",
    "subscription-manager": '[ "$1" != identity ]',
    "systemctl": """[ "$1" != show ] || echo "/lib/systemd/system/$4.service"
        [ "$1" != cat ] || [ -n "${HAS_AGENT:-}" ]""",
}


def provision(
    tmp_path: Path, system: str, repositories: str = HA, **variables: str
) -> tuple[int, list[str], str]:
    """Run provision.sh on a made-up system; return its exit code, its commands and its errors."""
    for folder in ("bin", "etc/dracut.conf.d", "etc/apt/apt.conf.d"):
        (tmp_path / folder).mkdir(parents=True, exist_ok=True)
    asked = tmp_path / "asked"
    asked.write_text("")
    for name, body in PROGRAMS.items():
        program = tmp_path / "bin" / name
        program.write_text(f'#!/bin/sh\necho "{name} $*" >> {asked}\n{body}\n')
        program.chmod(0o755)
    (tmp_path / "etc/os-release").write_text(system)
    package = tmp_path / ("muster.deb" if system == DEBIAN else "muster.rpm")
    package.write_text("package")
    text = (IMAGE / "provision.sh").read_text(encoding="utf-8")
    (tmp_path / "provision.sh").write_text(re.sub("/(?=etc/|var/)", f"{tmp_path}/", text))
    (tmp_path / "fetch-ssm-agent.sh").write_text('exit "${FETCH_FAILS:-0}"')
    (tmp_path / "prepare-packages.sh").write_text('echo "prepare $*" >>asked; exit $UPDATE_STATUS')
    given = {"PACKAGE": package.name, "REPOSITORIES": repositories, **variables}
    done = subprocess.run(
        ["sh", "provision.sh"],
        cwd=tmp_path,
        env={"PATH": f"{tmp_path / 'bin'}:{os.environ['PATH']}", **given},
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, asked.read_text().splitlines(), done.stderr


def installed(asked: list[str]) -> list[str]:
    """Return the names of the packages and package files, in their order."""
    lists = [each.partition(" install ")[2] for each in asked]
    return [Path(word).name for each in lists for word in each.split() if word[0] != "-"]


def test_rhel_with_rhui_gets_packages_drivers_and_firewall(tmp_path: Path) -> None:
    code, asked, _ = provision(tmp_path, RHEL9)
    assert code == 0
    assert installed(asked) == [
        "amazon-ssm-agent.rpm",
        "muster.rpm",
        "chrony",
        "logrotate",
        "nftables",
        "awscli2",
    ]
    assert "dracut --force --regenerate-all" in asked
    drivers = (tmp_path / "etc/dracut.conf.d/muster-ec2.conf").read_text().split('"')[1]
    assert {"nvme", "xen-blkfront"} <= set(drivers.split())
    opened = [each for each in asked if each.startswith("firewall-offline-cmd")]
    assert opened == [
        "firewall-offline-cmd --add-service=high-availability",
        "firewall-offline-cmd --add-port=7224/tcp",
    ]
    assert not [each for each in asked if each.startswith("subscription-manager")]


@pytest.mark.parametrize("system", [RHEL9, DEBIAN])
def test_script_and_blueprint_prepare_the_host_alike(system: str, tmp_path: Path) -> None:
    code, asked, _ = provision(tmp_path, system)
    assert code == 0
    blueprint = tomllib.loads((IMAGE / "rhel9-muster.toml").read_text(encoding="utf-8"))
    _, network, journal = blueprint["customizations"]["files"]
    for file in (network, journal):
        assert (tmp_path / file["path"].lstrip("/")).read_text() == file["data"]
    wanted = {"datasource": {"Ec2": {"apply_full_imds_network_config": False}}}
    assert yaml.safe_load(network["data"]) == wanted
    assert (tmp_path / "var/log/journal").is_dir()
    assert {f"systemctl disable --now {unit}" for unit in operating_system._KDUMP} <= {*asked}
    assert "systemctl enable --now amazon-ssm-agent.service" in asked


@pytest.mark.parametrize("system", [RHEL9, DEBIAN])
def test_users_script_runs_after_the_packages_and_before_units_are_disabled(system, tmp_path):
    script = tmp_path / "setup"
    script.write_text('#!/usr/bin/env bash\n[[ 1 ]] && echo "script" >> asked\n')
    given = {"PACKAGES": "nginx lib*", "SERVICES": "nginx", "SCRIPT": str(script)}
    (tmp_path / "libfile").touch()
    code, asked, _ = provision(tmp_path, system, **given)
    at = asked.index("script")
    assert (code, installed(asked[at - 1 : at])) == (0, ["nginx", "lib*"])
    assert asked[at + 1] == "systemctl disable --now nginx"
    manifest = json.loads((tmp_path / "etc/muster-image.json").read_text())
    assert manifest["packages"] == ["muster 1 all", *["pcs 1 all"] * (system == RHEL9)]
    assert manifest["package_sha256"] == hashlib.sha256(b"package").hexdigest()
    assert manifest["script_sha256"] == hashlib.sha256(script.read_bytes()).hexdigest()


@pytest.mark.parametrize("system", [RHEL9, DEBIAN])
def test_script_without_an_interpreter_runs_in_bash_until_a_command_fails(system, tmp_path):
    (tmp_path / "names").write_text("name=app")
    (tmp_path / "setup").write_text("source names\nmkdir -p $name/{data,log}\nfalse\ntouch app/x")
    assert provision(tmp_path, system, SCRIPT="setup")[0] == 1
    assert {each.name for each in (tmp_path / "app").iterdir()} == {"data", "log"}


def test_script_for_debians_sh_keeps_its_echo(tmp_path):
    (tmp_path / "setup").write_text(r"(echo 'a\nb'; echo -e 'c\nd') > lines")
    assert provision(tmp_path, DEBIAN, SCRIPT="setup")[0] == 0
    assert (tmp_path / "lines").read_text().split() == [*"abcd"]


@pytest.mark.parametrize("code", [0, 1])
def test_apt_and_debconf_ask_nothing_only_while_the_script_runs(code, tmp_path):
    (tmp_path / "etc/sudoers.d").mkdir(parents=True)
    script = f"cat etc/apt/apt.conf.d/* > apt; cat etc/sudoers.d/* > sudo; exit {code}"
    (tmp_path / "setup").write_text(script)
    assert provision(tmp_path, DEBIAN, SCRIPT="setup")[0] == code
    settings = subprocess.check_output(["apt-config", "-c", tmp_path / "apt", "dump"], text=True)
    assert 'APT::Get::Assume-Yes "true";' in settings
    assert '"--force-confold";' in settings
    assert "DEBIAN_FRONTEND" in (tmp_path / "sudo").read_text()
    assert not [*tmp_path.glob("etc/**/*provision")]


@pytest.mark.parametrize("code", [0, 1])
def test_dnf_asks_nothing_only_while_the_script_runs(code, tmp_path):
    settings = tmp_path / "etc/dnf/dnf.conf"
    settings.parent.mkdir(parents=True)
    settings.write_text("[main]\ngpgcheck=1\n")
    script = f"cp {settings} seen; echo best=False >> {settings}; exit {code}"
    (tmp_path / "setup").write_text(script)
    assert provision(tmp_path, RHEL9, SCRIPT="setup")[0] == code
    (seen := ConfigParser()).read(tmp_path / "seen")
    assert seen.getboolean("main", "assumeyes")
    assert settings.read_text() == "[main]\ngpgcheck=1\nbest=False\n"


@pytest.mark.parametrize("start", ["", "#!/bin/sh\r\n", "\ufeff#!/usr/bin/env bash\r\n"])
def test_script_from_a_windows_editor_runs(start, tmp_path):
    (tmp_path / "setup").write_bytes(f"{start}set -eu\r\necho script >> asked\r\n".encode())
    code, asked, _ = provision(tmp_path, DEBIAN, SCRIPT="setup")
    assert (code, "script" in asked) == (0, True)


@pytest.mark.parametrize(
    ("name", "release", "repository"),
    [
        ("rocky", "8.10", "ha"),
        ("almalinux", "9.6", "highavailability"),
        ("centos", "10", "highavailability"),
    ],
)
def test_rebuild_of_rhel_gets_its_own_repository(name, release, repository, tmp_path):
    system = f"ID={name}\nVERSION_ID={release}\nPRETTY_NAME={name}\n"
    disabled = f"{repository}   High Availability\n{repository}-source   Source"
    code, asked, _ = provision(tmp_path, system, "baseos", DISABLED=disabled)
    enabled = asked.index(f"dnf config-manager --set-enabled {repository}")
    assert (code, "muster.rpm" in installed(asked[enabled:])) == (0, True)
    assert provision(tmp_path, system, disabled)[0] == 0, "once it is enabled"
    assert provision(tmp_path, system, "baseos")[0] == 1


@pytest.mark.parametrize("old", ["", "yes"])
def test_expat_is_upgraded_only_if_python_cannot_load_it(old, tmp_path):
    code, asked, _ = provision(tmp_path, RHEL9, OLD_EXPAT=old)
    assert (code, "dnf --assumeyes upgrade expat" in asked) == (0, bool(old))


def test_postgresql_on_rhel_without_an_archive_needs_no_foreign_repository(tmp_path):
    (tmp_path / "setup").write_bytes(postgresql("db", has_archive=False).rhel.script)
    code, asked, _ = provision(tmp_path, RHEL9, SCRIPT="setup")
    assert (code, "pgdg" in "".join(asked)) == (0, False)
    assert any("install postgresql-server" in each for each in asked)
    assert any(each.startswith("semodule") for each in asked)


def test_debian_installs_without_recommendations_and_despite_a_missing_suite(tmp_path):
    code, asked, _ = provision(tmp_path, DEBIAN, UPDATE_STATUS="100")
    [command] = [each for each in asked if "muster.deb" in installed([each])]
    assert (code, "--no-install-recommends" in command) == (0, True)


def test_unattended_upgrades_leave_only_the_clusters_software_alone(tmp_path):
    siblings = {"libcib27": "pacemaker", "libcpg4": "corosync", "libc++1": "nginx"}
    siblings |= {"libknet1": "kronosnet", "libqb100": "libqb", "resource-agents": "resource-agents"}
    sources = {"pacemaker": "pacemaker", "corosync": "corosync", "nginx-common": "nginx"}
    sources |= {"libc6": "glibc", "pcscd": "pcsc-lite", **siblings}
    table = "\n".join(map(" ".join, sources.items()))
    assert provision(tmp_path, DEBIAN, SERVICES="own nginx", SOURCES=table)[0] == 0
    dump = ["apt-config", "-c", tmp_path / "etc/apt/apt.conf.d/90muster", "dump", "--format=%v%n"]
    listed = subprocess.check_output([*dump, "Unattended-Upgrade::Package-Blacklist"], text=True)
    held = {"corosync", "corosync-qdevice", "nginx-common", "pacemaker", "pcs", "postgresql-15"}
    held |= {*siblings}
    others = {"libc6", "linux-image-cloud-amd64", "openssh-server", "openssl", "pcscd", "systemd"}
    assert {name for name in held | others if re.match("|".join(listed.split()), name)} == held


NETWORKD = """
mount -t tmpfs none /run
mount -t sysfs none /sys
mkdir -p /run/systemd/network /run/udev/data
ip link add ens5 type veth peer name other
echo I:1 >"/run/udev/data/n$(cat /sys/class/net/ens5/ifindex)" # as udev would
ip link set other up
ip link set ens5 up
ip address add 192.168.100.10/32 dev ens5
printf '[Match]\\nName=ens5\\n[Network]\\nAddress=10.0.0.4/24\\n' >/run/systemd/network/10-a.network
$1
/usr/lib/systemd/systemd-networkd &
until ip address show ens5 | grep -q 10.0.0.4; do sleep 0.1; done
ip address show ens5
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")
def test_a_starting_networkd_keeps_the_floating_address(tmp_path):
    def survives(before):
        private = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
        command = [*private, "sh", "-ec", NETWORKD, "sh", before]
        return "192.168.100.10" in subprocess.check_output(command, text=True, timeout=120)

    provision(tmp_path, DEBIAN)
    unit = (tmp_path / "etc/systemd/system/systemd-networkd.service.d/90-muster.conf").read_text()
    assert (survives("true"), survives(unit.partition("ExecStartPre=-+")[2])) == (False, True)


RECONFIGURE = """
pid=$!
systemctl() {
    case "$*" in *restart\\ systemd-networkd.service)
        kill $pid; wait $pid
        $before_start
        /usr/lib/systemd/systemd-networkd &
    esac
}
# networkctl returns early. The new address shows that networkd has done this reconfiguration.
reconfigure() {
    echo "Address=$1/24" >>/run/systemd/network/10-a.network
    until networkctl reload; do sleep 0.1; done
    until ip address show ens5 | grep -q "$1"; do sleep 0.1; done
}
before_start=$2
. "$3"
reconfigure 10.0.0.5
ip address add 192.168.100.11/32 dev ens5
reconfigure 10.0.0.6
ip address show ens5
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="needs namespaces")
def test_a_networkd_that_ran_before_the_provisioning_keeps_the_floating_address(tmp_path):
    """`netplan apply` reconfigures the interface. The bus is in the test's own /run."""
    _, asked, _ = provision(tmp_path, DEBIAN)
    unit = (tmp_path / "etc/systemd/system/systemd-networkd.service.d/90-muster.conf").read_text()
    bus = "bus() { mkdir /run/dbus; dbus-daemon --system --fork --nosyslog; }"

    def survives(commands):
        (tmp_path / "commands").write_text("\n".join(commands))
        private = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
        words = ["bus", unit.partition("ExecStartPre=-+")[2], tmp_path / "commands"]
        command = [*private, "sh", "-ec", bus + NETWORKD + RECONFIGURE, "sh", *words]
        return "192.168.100.11" in subprocess.check_output(command, text=True, timeout=60)

    assert not survives([])
    assert survives(each for each in asked if each.startswith("systemctl"))


@pytest.mark.parametrize(("system", "kind"), [(RHEL9, "rpm"), (DEBIAN, "deb")])
def test_interrupted_work_is_completed_first(system, kind, tmp_path):
    assert provision(tmp_path, system)[1][0] == f"prepare {kind} {tmp_path}/muster.{kind}"


@pytest.mark.parametrize("system", [RHEL9, DEBIAN], ids=["rhel", "debian"])
def test_logs_are_rotated_from_the_first_boot_on(system, tmp_path):
    assert "systemctl enable --now logrotate.timer" in provision(tmp_path, system)[1]


def test_failed_script_leaves_no_manifest(tmp_path: Path) -> None:
    (tmp_path / "setup").write_text("false\ntrue\n")
    assert provision(tmp_path, DEBIAN, SCRIPT="setup")[0] == 1
    assert not (tmp_path / "etc/muster-image.json").exists()


def test_unverified_agent_ends_the_provisioning(tmp_path: Path) -> None:
    code, asked, _ = provision(tmp_path, DEBIAN, FETCH_FAILS="1")
    assert (code, installed(asked)) == (1, [])


@pytest.mark.parametrize("variables", [{"SSM_AGENT": "no"}, {"HAS_AGENT": "yes"}])
def test_agent_is_not_installed_if_unwanted_or_present(variables, tmp_path):
    code, asked, _ = provision(tmp_path, DEBIAN, FETCH_FAILS="1", **variables)
    assert (code, installed(asked)) == (0, ["muster.deb", "chrony", "logrotate", "nftables"])


def test_a_second_run_leaves_the_initramfs_and_the_time_source_alone(tmp_path: Path) -> None:
    provision(tmp_path, RHEL9)
    _, asked, _ = provision(tmp_path, RHEL9)
    assert not [each for each in asked if each.startswith("dracut")]
    assert (tmp_path / "etc/chrony.conf").read_text().count("server") == 1


def test_a_second_run_completes_the_initramfs(tmp_path: Path) -> None:
    assert provision(tmp_path, RHEL9, DRACUT_STATUS="1")[0] == 1
    assert "dracut --force --regenerate-all" in provision(tmp_path, RHEL9)[1]


def test_rhel_without_the_add_on_gets_a_fix(tmp_path: Path) -> None:
    code, asked, complaint = provision(tmp_path, RHEL9, "rhel-9-baseos")
    assert code == 1
    assert "subscription-manager register" in complaint
    assert "RHEL_HA-9" in complaint
    assert "muster.rpm" not in installed(asked)


@pytest.mark.parametrize(
    ("system", "variables"),
    [
        ('ID=sles\nVERSION_ID="15.6"\nPRETTY_NAME=SLES\n', {}),
        (RHEL9.replace("9.6", "9.2"), {}),
        (RHEL9.replace("9.6", "8.9").replace("rhel", "rocky"), {}),
        (RHEL9, {"PACKAGE": "missing.rpm"}),
        (RHEL9, {"PACKAGE": "provision.sh"}),
        (DEBIAN, {"SCRIPT": "missing"}),
    ],
)
def test_wrong_system_or_input_is_refused_before_any_change(system, variables, tmp_path):
    code, asked, complaint = provision(tmp_path, system, **variables)
    assert (code, asked, complaint[:6]) == (1, [], "error:")


# --- registration -----------------------------------------------------------------------------


DBUS = """
import sys
from pathlib import Path

LOG = Path(sys.path[0]) / "log"


class _Called:
    def __init__(self, name):
        self._name = name

    def __getattr__(self, method):
        def call(*arguments):
            with LOG.open("a") as log:
                log.write(f"{self._name}.{method}{arguments}\\n")
            return "unix:abstract=private"
        return call


class _Bus:
    def get_object(self, name, path):
        return path


def SystemBus():
    return _Bus()


def Interface(path, name):
    return _Called(name.rpartition(".")[2])


def Dictionary(values, signature):
    return dict(values)


class connection:
    @staticmethod
    def Connection(address):
        return _Bus()
"""


def test_activation_key_is_not_on_the_command_line(tmp_path: Path) -> None:
    """The embedded program, with stand-ins for D-Bus, cloud-init and the AWS command line."""
    config = yaml.safe_load((IMAGE / "subscription.yaml").read_text(encoding="utf-8"))
    [file] = config["write_files"]
    assert file["permissions"] == "0700"
    assert config["runcmd"] == [[file["path"]]]
    text = file["content"]
    assert text.startswith("#!/usr/libexec/platform-python -I\n")
    # RHEL 8's platform-python is 3.6: nothing newer than that.
    assert not re.search(r":=|\bmatch\b|capture_output|text=True", text)
    (tmp_path / "dbus.py").write_text(DBUS)
    (tmp_path / "program.py").write_text(text)
    for name, says in (
        ("cloud-init", "eu-west-1"),
        ("aws", '{"SecretString": "1234567 the-activation-key"}'),
    ):
        program = tmp_path / name
        program.write_text(f"#!/bin/sh\necho \"$@\" >> {tmp_path}/asked\necho '{says}'\n")
        program.chmod(0o755)
    done = subprocess.run(
        [sys.executable, str(tmp_path / "program.py")],
        env={"PATH": f"{tmp_path}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.stdout, done.stderr) == ("", "")
    lines = (tmp_path / "log").read_text().splitlines()
    assert lines == [
        "RegisterServer.Start('C',)",
        "Register.RegisterWithActivationKeys('1234567', ['the-activation-key'], {}, {}, 'C')",
        "RegisterServer.Stop('C',)",
    ]
    asked = (tmp_path / "asked").read_text()
    assert "--region eu-west-1" in asked
    assert "the-activation-key" not in asked
