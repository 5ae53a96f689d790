"""`muster init` for any unit, with its data, and across zones."""

import asyncio
import base64
import filecmp
import gzip
import io
import os
import random
import shlex
import string
import subprocess
import tracemalloc
from pathlib import Path

import pytest
from tests.unit.muster.image.conftest import environment as environment
from tests.unit.muster.image.conftest import timing as timing
from tests.unit.muster.init.test_init import ALARM, GIVEN, PACKAGING, muster, spec, tree
from tests.unit.muster.init.test_init import offline as offline

from fake_ec2.testing import ca_directory as ca_directory
from fake_ec2.testing import machines as machines
from fake_ec2.testing import region as region
from muster.cli import main as cli
from muster.cli.context import Context
from muster.commands import init as command
from muster.init import install_script, service_options
from muster.init.service_options import LONGEST
from muster_check import checker
from named_packages import ARM_RPM, DEB, package_in

DATA, NO_DATA, SURVIVE = "--data=/srv/shop", "--data=none", "--survive-zone-loss"
UNIT = ("shop", "--port=8080", ALARM)
SHOP = (*UNIT, NO_DATA)
MARIADB = ("mariadb", "--port=3306", "--data=/var/lib/mysql", ALARM)


def notes(*words):
    out = io.StringIO()
    assert cli.main(["init", *words, ALARM], Context(out=out)) == 0
    return [line for line in out.getvalue().splitlines() if line.startswith("  note:")]


@pytest.mark.parametrize("survives", [False, True])
@pytest.mark.parametrize(
    "words",
    [
        ("nginx",),
        ("nginx", "--port=8080", "--data=/var/www"),
        ("postgresql",),
        SHOP,
        (*UNIT, DATA),
        (*SHOP, "--health=none"),
        ("jenkins", "--port=65535", "--data=/var/lib/jenkins/", "--health=http://localhost/login"),
        ("redis-server", "--port=6379", "--data=none"),
        ("data", "--port=1", DATA),
    ],
)
def test_spec_passes_the_strict_check_and_survives_a_zone_only_on_request(words, survives):
    said = notes(words[0], "made", *words[1:], *[SURVIVE] * survives)
    report = checker.check_file("made/muster.toml", checker.Given(zones=(*"abc",)), build=False)
    assert report.problems == ()
    assert {each.as_document()["survives"] == "yes" for each in report.zones} == {survives}
    assert sum(SURVIVE in each for each in said) == (not survives)


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("postgresql",), "standbys refuse"),
        (("postgresql", SURVIVE), "standbys refuse"),
        (("nginx",), "nothing else proves"),
        (("nginx", SURVIVE), "watchdog has reset"),
        (MARIADB, "shared disk"),
    ],
)
def test_init_and_check_have_the_same_line_on_a_failed_host(words, said):
    out = io.StringIO()
    assert cli.main(["init", words[0], "made", *words[1:], ALARM], Context(out=out)) == 0
    assert cli.main(["check", "--strict", "--no-build", "made/muster.toml"], Context(out=out)) == 0
    first, second = (line for line in out.getvalue().splitlines() if "failed host: " in line)
    assert first == second
    assert said in first
    assert "fix:" not in first


@pytest.mark.parametrize(
    ("words", "directories"),
    [
        ("/srv/a /var/log/a/", ["/srv/a", "/var/log/a"]),
        ("/srv/a,/srv/ab /srv/c", ["/srv/a", "/srv/ab", "/srv/c"]),
        ("/srv/a/db /srv/a /srv/b /srv/a/", ["/srv/a", "/srv/b"]),
    ],
)
def test_every_directory_follows(words, directories):
    assert muster("init", *UNIT, *(f"--data={each}" for each in words.split())) == 0
    assert [each["directory"] for each in spec("shop")["resource"][0]["data"]] == directories


def checked(folder):
    report = checker.check_file(f"{folder}/muster.toml", checker.Given(), build=False)
    return [each.code for each in report.problems]


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        *((unit, "--data none") for unit in ("smbd", "vsftpd", "postfix", "apache2", "mariadb")),
        ("mariadb --data=/var/lib/mariadb", "add --data /var/lib/mysql."),
        (f"jenkins --data=/var/jenkins_home {SURVIVE}", "add --data /var/lib/jenkins."),
        ("gitea --data=/var/lib/gitea", "add --data /etc/gitea."),
        ("rabbitmq-server --data=/var/lib/rabbitmq", "--script that writes NODENAME"),
        (f"grafana-server --data=/var/lib/grafana {SURVIVE}", "in /etc/grafana/grafana.ini"),
        (f"shop {DATA} {NO_DATA}", "leave one out"),
        (f"shop {NO_DATA} {DATA}", "leave one out"),
        (f"shop {DATA} /var/spool/shop", "repeat --data"),
        (f"shop {NO_DATA} --health=https://app.example.com/health {SURVIVE}", "write localhost"),
        (f"shop.container {NO_DATA}", "Podman"),
        (f"shop {NO_DATA} '--health=curl -f localhost?a=1&b=2'", "&"),
    ],
)
def test_nothing_is_written_if_files_would_stay_behind_or_check_would_warn(
    line, advice, tmp_path, monkeypatch
):
    err, words, written = io.StringIO(), shlex.split(line), []
    # One case names a folder outside.
    monkeypatch.setattr(command.folder, "write", lambda target, *_: written.append(target))
    assert (cli.main(["init", *words, "--port=443"], Context(err=err)), written) == (2, [])
    assert (advice in err.getvalue(), tree(tmp_path)) == (True, {})


@pytest.mark.parametrize(
    "line",
    [
        "mariadb --data=/var/lib/mariadb --data=/var/lib/mysql",
        f"grafana-server --data=/var/lib/grafana --data=/etc/grafana {SURVIVE}",
    ],
)
def test_advice_of_a_refusal_is_accepted(line):
    assert muster("init", *line.split(), "--name=made", "--port=443", ALARM) == 0
    assert checked("made") == []


@pytest.mark.parametrize("more", [(), (SURVIVE,)])
def test_zones_are_advised_for_sqlite_only_with_a_database_server(more):
    said = notes("gitea", "--port=3000", "--data=/var/lib/gitea,/etc/gitea", *more)
    assert sum("SQLite" in each for each in said) == 1


@pytest.mark.parametrize(
    ("script", "is_fixed"),
    [
        ("echo NODENAME=rabbit@localhost >> /etc/rabbitmq/rabbitmq-env.conf", True),
        ('cat > env <<END\nRABBITMQ_NODENAME="mq@localhost"\nEND', True),
        ("true\n# NODENAME=rabbit@localhost", False),
        ("echo NODENAME=rabbit@$(hostname) > env", False),
    ],
)
def test_rabbitmq_needs_a_script_that_fixes_its_name(script, is_fixed):
    Path("script").write_text(script)
    words = ("--port=5672", "--data=/var/lib/rabbitmq", "--script=script", ALARM)
    assert muster("init", "rabbitmq-server", "made", *words) == (0 if is_fixed else 2)
    assert checked("made") == [] if is_fixed else not Path("made").exists()


@pytest.mark.parametrize(
    ("unit", "package", "has_context", "has_note"),
    [("nginx", ARM_RPM, True, False), ("shop", ARM_RPM, False, True), ("nginx", DEB, False, False)],
)
def test_efs_on_rhel_gets_a_label_or_a_note(unit, package, has_context, has_note, tmp_path):
    words = (
        "--port=80",
        DATA,
        SURVIVE,
        "--packages=a",
        f"--package={package_in(tmp_path, package)}",
    )
    said = notes(unit, "made", *words)
    assert ("context" in spec("made")["efs"][0], checked("made")) == (has_context, [])
    assert any("SELinux" in each for each in said) == has_note


@pytest.mark.parametrize(("words", "count"), [("443", 1), (f"{DATA} b", 0)])
def test_second_port_that_becomes_the_folder_is_warned_of(words, count):
    options = cli.parse(cli.parser_of("init", command, 80), [*UNIT, *words.split()])
    assert len([*service_options.warnings(options)]) == count


@pytest.mark.parametrize("port", ["51820/udp", "7000-7100"])
def test_zones_are_not_advised_for_ports_that_no_balancer_serves(port):
    [note] = [each for each in notes("shop", f"--port={port}", NO_DATA) if "zone" in each]
    assert SURVIVE not in note


def test_option_is_not_advised_where_it_would_be_refused():
    assert muster("init", *MARIADB, SURVIVE) == 2
    [note] = [each for each in notes(*MARIADB) if "zone" in each]
    assert SURVIVE not in note


@pytest.mark.parametrize(
    ("typed", "unit", "resource"),
    [
        ("shop.service", "shop", "shop"),
        ("systemd:shop", "shop", "shop"),
        ("openvpn-server@eu.1.service", "openvpn-server@eu.1", "openvpn-server-eu-1"),
        ("3proxy", "3proxy", "unit-3proxy"),
        ("a" * 40, "a" * 40, "a" * 40),
    ],
)
def test_unit_names_its_resource_and_its_cluster_and_is_disabled(typed, unit, resource):
    assert muster("init", typed, "--port=8080", NO_DATA, "--packages=shop", "--package", deb()) == 0
    [folder] = (each.parent for each in Path().glob("*/muster.toml"))
    [found] = spec(folder)["resource"]
    assert (found["id"], found["agent"]) == (resource, f"systemd:{unit}")
    assert found["health"] == "tcp://localhost:8080"
    assert f'services = ["{unit}"]' in (folder / "main.tf").read_text()


def deb():
    return package_in(Path.cwd(), DEB)


def test_health_check_stays_text():
    check = """probe "a\\b" '${x}' %{y} {name} CLUSTER é😀 # ]]"""
    assert muster("init", *SHOP, f"--health={check}") == 0
    assert spec("shop")["resource"][0]["health"] == check


@pytest.mark.parametrize(
    ("package", "more", "tools"),
    [(DEB, (), "xfsprogs"), (DEB, (SURVIVE,), "nfs-common"), (ARM_RPM, (SURVIVE,), "nfs-utils")],
)
def test_image_gets_the_packages_and_the_tools_of_its_storage(package, more, tools, tmp_path):
    words = ("--packages=a, g++", "--packages=a", "--package", package_in(tmp_path, package))
    assert muster("init", *UNIT, DATA, *words, *more) == 0
    assert f'["a", "g++", "psmisc", "{tools}"]' in Path("shop/image.pkrvars.hcl").read_text()


@pytest.mark.parametrize("mode", [0o600, 0o644])
@pytest.mark.parametrize(
    "content", [b"\xef\xbb\xbf#!/bin/sh\r\ntrue\r\n", b"\necho ${x} {y}\nexit\n\0\xff" * 9999]
)
def test_script_is_copied_unchanged_and_stays_private(content, mode):
    script = Path('my "${script}"')
    script.write_bytes(content)
    script.chmod(mode)
    assert muster("init", *SHOP, "--script", script, "--package", deb()) == 0
    copy = Path("shop/setup.sh")
    assert (copy.read_bytes(), copy.stat().st_mode & 0o777) == (content, mode)
    assert '"${path.module}/setup.sh"' in Path("shop/main.tf").read_text()


def test_large_installer_is_copied_and_compared_in_bounded_memory():
    Path("install").write_text("#!/bin/sh\n")
    os.truncate("install", 120 << 20)
    tracemalloc.start()
    try:
        codes = [muster("init", *SHOP, "--script=install") for _ in range(2)]
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert (codes, filecmp.cmp("install", "shop/setup.sh", shallow=False)) == ([0, 0], True)
    assert peak < 30 << 20
    os.unlink("shop/setup.sh")


def test_script_can_come_from_a_pipe_that_ends(monkeypatch):
    def init_from(command):
        with subprocess.Popen(["sh", "-c", command], stdout=subprocess.PIPE) as writer:
            return muster("init", *SHOP, f"--script=/dev/fd/{writer.stdout.fileno()}")

    monkeypatch.setattr(install_script, "_LONGEST_PIPE", 4)
    assert (init_from("yes"), Path("shop").exists()) == (1, False)
    assert init_from("yes | head -c 3000000") == 0
    assert Path("shop/setup.sh").read_bytes().count(b"y\n") == 1_500_000


def test_script_may_lie_in_the_folder_but_replaces_no_other(tmp_path):
    Path("setup.sh").write_text("true\n")
    Path("other.sh").write_text("false\n")
    before = tree(tmp_path)
    words = ("init", *SHOP, ".", "--name=shop")
    assert (muster(*words, "--script=other.sh"), tree(tmp_path)) == (1, before)
    assert muster(*words, "--script=setup.sh") == 0


@pytest.mark.parametrize(
    "content",
    [None, b" \r\n", "true\n".encode("utf-16"), b"\x7fELF\0", b"a\rb\r", b"#cloud-config\r\n"],
)
def test_unusable_script_is_refused(content):
    if content is not None:
        Path("script").write_bytes(content)
    assert (muster("init", *SHOP, "--script=script"), Path("shop").exists()) == (1, False)


@pytest.mark.parametrize("option", ["--script", "--package"])
def test_endless_file_is_refused(option):
    assert (muster("init", *SHOP, option, "/dev/zero"), Path("shop").exists()) == (1, False)


@pytest.mark.parametrize(
    "words",
    [
        *(
            (unit, "--port=80", NO_DATA)
            for unit in (
                *(
                    "shop@",
                    "shop@.service",
                    "shop.target",
                    "/etc/shop.service",
                    'a"b',
                    "café",
                ),
                *("ocf:heartbeat:apache", "pacemaker", "networking-group", ""),
            )
        ),
        *(("shop", f"--port={port}", NO_DATA) for port in ("0", "65536", "٨٠", "7224")),
        *(
            (*UNIT, f"--data={directory}")
            for directory in ("/", "/etc/", "/var/lib", "/srv/../etc", "shop", "", "/a\nb", "/proc")
        ),
        *(
            (*SHOP, f"--health={check}")
            for check in ("", "a\nb", "\udcff", "localhost:80", "true", "x" * (LONGEST + 1))
        ),
        *((*UNIT, DATA, f"--data={directory}") for directory in ("/etc", "", "/srv/shop/../x")),
        (*SHOP, "--health=mariadb-admin -pTulip7 ping"),
        *((*SHOP, f"--packages={names}") for names in ("a;b", "${x}", "a'", "-y", ",", "a.deb")),
        ("postgresql", "--port=5433", ALARM),
        ("postgresql", "--data=/var/lib/postgresql", ALARM),
        (*UNIT, DATA, *GIVEN),
        (*SHOP, SURVIVE, "--vpc=vpc-1", "--subnets=subnet-1,subnet-2", "--route-tables=rtb-1"),
        (*UNIT, "--data=/etc", "--vpc=default"),  # before AWS is asked
    ],
)
def test_bad_option_is_a_usage_error(words, tmp_path):
    assert (muster("init", *words), tree(tmp_path)) == (2, {})


def test_stock_image_needs_something_that_installs_the_unit():
    assert muster("init", *SHOP, "--package", deb()) == 2
    assert muster("init", *SHOP, "--package", deb(), "--image=ami-1") == 0


def test_script_does_not_replace_the_one_that_installs_postgresql(tmp_path):
    words = ("init", "postgresql", ALARM, "--script", __file__, "--package")
    assert muster(*words, package_in(tmp_path, ARM_RPM)) == 2
    assert muster(*words, deb()) == 0


def test_longest_options_fit_into_user_data():
    noise = "".join(random.Random(0).choices(string.ascii_letters, k=2 * LONGEST))
    health, packages = noise[:LONGEST], noise[LONGEST:]
    assert muster("init", *UNIT, DATA, f"--health={health}", f"--packages={packages}") == 0
    scripts = (PACKAGING / "terraform/files" / name for name in ("download.py", "install.sh"))
    parts = (base64.b64encode(Path("shop/muster.toml").read_bytes()), packages.encode())
    assert len(gzip.compress(b"".join((*parts, *map(Path.read_bytes, scripts))))) < 12 * 1024


@pytest.mark.usefixtures("environment")
@pytest.mark.parametrize(("more", "count"), [((), 1), ((SURVIVE,), 3)])
async def test_subnets_are_chosen_for_the_storage(region, more, count):
    assert await asyncio.to_thread(muster, "init", *UNIT, DATA, "--vpc=default", *more) == 0
    main = await asyncio.to_thread(Path("shop/main.tf").read_text)
    assert sum(each in main for each in region.estate.subnets) == count
