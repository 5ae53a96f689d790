"""`muster init` takes the nodes' system from --base or the package, and says which it is."""

import io
import json
import re
from pathlib import Path

import pytest
from tests.unit.muster.init.test_init import PACKAGING, muster, spec
from tests.unit.muster.init.test_init import offline as offline

from muster.cli import main as cli
from muster.cli.context import Context
from named_packages import ARM_RPM, DEB, package_in


def init(words, package=""):
    service, *options = *words.split(), "--alarm-email=none"
    options += [f"--package={package_in(Path(), package)}"] if package else []
    out = io.StringIO()
    return cli.main(["init", service, "db", *options], Context(out=out, err=out)), out.getvalue()


def read_bases(file):
    return re.findall(r'(?m)^ *base += "(.*)"', Path("db", file).read_text())


@pytest.mark.parametrize(
    ("option", "package", "base", "is_guess"),
    [
        ("", DEB, "debian-12", False),
        ("", ARM_RPM.replace("el8", "el10"), "rhel-10", False),
        ("", ARM_RPM, "rhel-9", True),
        ("--base=rhel-8", ARM_RPM, "rhel-8", False),
        ("--image=ami-1", "", "debian-12", True),
    ],
)
def test_system_is_printed_and_passed_on(option, package, base, is_guess):
    code, output = init(f"nginx {option}", package)
    [line] = re.findall(r"(?m)^  system +(.*)", output)
    assert (code, line.split()[0], "--base" in line) == (0, base, is_guess)
    assert read_bases("image.pkrvars.hcl") == [base]
    assert read_bases("main.tf") == [base] * (base == "rhel-8"), "the module infers the others"


@pytest.mark.parametrize("base", json.loads((PACKAGING / "image/base-images.json").read_text()))
def test_own_image_gets_the_files_of_its_system(base):
    code, output = init(f"postgresql --image=ami-1 --base={base}")
    assert (code, read_bases("image.pkrvars.hcl")) == (0, [base])
    assert Path("db/setup.sh").exists() == ("Red Hat" in output) == ("rhel" in base)
    assert Path("db/archive.tf").exists()


def test_rhel_gets_an_archive():
    assert init("postgresql", ARM_RPM)[0] == 0
    assert Path("db/archive.tf").exists()
    bucket = spec("db")["resource"][0]["options"]["archive"].split("/")[2]
    assert bucket in Path("db/archive.tf").read_text()
    assert "install pgbackrest" in Path("db/setup.sh").read_text()


def test_archive_on_rhel_needs_no_epel():
    assert init("postgresql", ARM_RPM)[0] == 0
    hosts = re.findall(r"https://([\w.]+)", Path("db/setup.sh").read_text())
    assert {*hosts} == {"download.postgresql.org"}


@pytest.mark.parametrize("package", [ARM_RPM, DEB])
def test_refusal_of_the_archive_is_written_into_the_spec(package):
    assert init("postgresql --no-archive", package)[0] == 0
    assert spec("db")["resource"][0]["options"] == {"archive": "none"}
    assert muster("check", "--strict", "--no-build", "db/muster.toml") == 0
    assert "archive" not in Path("db/main.tf").read_text()
    assert not Path("db/archive.tf").exists()
    assert not any("yum.repos.d" in each.read_text() for each in Path("db").glob("*.sh"))


@pytest.mark.parametrize(
    ("words", "package", "advice"),
    [
        ("nginx --base=rhel-10", ARM_RPM, "make rpm RELEASE=10 ARCH=arm64"),
        ("nginx --base=debian-13", DEB, "make deb RELEASE=13"),
        ("nginx --no-archive", ARM_RPM, "leave it out"),
        (f"postgresql --base=rhel-9 --script={__file__}", "", "setup.sh"),
    ],
)
def test_contradiction_is_refused(words, package, advice):
    code, output = init(words, package)
    assert (code, advice in output, Path("db").exists()) == (2, True, False)


@pytest.mark.parametrize("package", [ARM_RPM, DEB])
def test_mariadb_names_its_log_file_on_rhel(package):
    assert (
        init("mariadb --port=3306 --data=/var/lib/mysql --packages=mariadb-server", package)[0] == 0
    )
    assert ("muster-log-files" in spec("db")["resource"][0].get("meta", {})) == (package != DEB)
    assert muster("check", "--strict", "--no-build", "db/muster.toml") == 0
