"""PostgreSQL's setup.sh with the real dnf, on empty packages that are arranged as RHEL's are.

The streams are those of linux-system-roles/postgresql. pgBackRest's requirements and addresses are
those of pgdg-packaging/pgdg-rpms.
"""

import os
import re
import shutil

import pytest

from muster.init.services import postgresql
from rpm_repositories import MACHINE, System, build, index
from signer import Signer

pytestmark = [
    pytest.mark.system,
    pytest.mark.timeout(300),
    pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("dnf"), reason="needs root and dnf"),
]

PGDG = "download.postgresql.org/pub/repos/yum"
# A release -> its folder in that repository.
FOLDERS = {"8.10": "8", "9.4": "9", "9.6": "9.6", "9.8": "9.8", "10.2": "10.2"}


def build_server(folder, major):
    client = f"Requires: postgresql = {major}.1"
    packages = {"postgresql": "", "postgresql-server": client, "postgresql-contrib": client}
    packages["pgaudit"] = f"Requires: postgresql-server = {major}.1"
    return build(folder / major, {f"{name} {major}.1": lines for name, lines in packages.items()})


@pytest.fixture(scope="module")
def mirror(tmp_path_factory):
    top = tmp_path_factory.mktemp("mirror")
    base = {"libpq 13": "Provides: postgresql-libs", "policycoreutils-python-utils 3": ""}
    for major, plain, streams in ((8, "", "10 16"), (9, "13", "15 16"), (10, "16", "")):
        folder = top / str(major)
        build(folder / "base", base)
        if plain:
            build_server(folder, plain)
        index(
            folder,
            {each: build_server(folder, each) for each in streams.split()},
            "" if plain else "10",
        )
    signer = Signer(top / "key", "rsa2048")
    pgdg = {
        "pgbackrest 2.60": "Requires: pgdg-libssh2 postgresql-libs",
        "pgdg-libssh2 1": "",
        "libpq5 18": "Provides: postgresql-libs\nObsoletes: libpq",
    }
    signer.sign_packages(build(top / "pgdg", pgdg))
    index(top / "pgdg")
    (top / "key.asc").write_text(signer.public_key())
    links = {f"{PGDG}/keys/PGDG-RPM-GPG-KEY-{'AARCH64-' * (MACHINE == 'aarch64')}RHEL": "key.asc"}
    links |= {f"{PGDG}/common/redhat/rhel-{each}-{MACHINE}": "pgdg" for each in FOLDERS.values()}
    for link, target in links.items():
        (top / link).parent.mkdir(parents=True, exist_ok=True)
        (top / link).symlink_to(top / target)
    return top


def set_up(system, mirror, code=0, *, has_archive=False):
    script = postgresql("db", has_archive=has_archive).rhel.script.decode()
    script = re.sub("/(?=etc/|var/)", f"{system.root}/", script)
    return system.run(script.replace("https://", f"file://{mirror}/"), code)


def name_release(system, release):
    """Also set the variables that dnf has from 9.7 on, and Debian's lacks."""
    (system.root / "etc/os-release").write_text(f'VERSION_ID="{release}"\n')
    major, minor = map(int, release.split("."))
    if (major, minor) >= (9, 7):
        (folder := system.root / "etc/dnf/vars").mkdir(parents=True)
        (folder / "releasever_major").write_text(f"{major}\n")
        (folder / "releasever_minor").write_text(f"{minor}\n")


def list_versions(system):
    installed = system.list_installed()
    return {installed.get(f"postgresql{part}") for part in ("", "-server", "-contrib")}


@pytest.mark.parametrize("release", FOLDERS)
def test_every_release_gets_16_and_only_pgbackrest_from_elsewhere(release, mirror, tmp_path):
    major = release.partition(".")[0]
    system = System(tmp_path, major, mirror / major)
    name_release(system, release)
    set_up(system, mirror)
    assert list_versions(system) == {"16.1"}
    assert os.listdir(tmp_path / "etc/yum.repos.d") == ["rhel.repo"]
    set_up(system, mirror, has_archive=True)
    assert f"/rhel-{FOLDERS[release]}-{MACHINE}" in system.run("dnf repoinfo muster-pgdg")
    system.run("dnf --assumeyes upgrade")
    installed = system.list_installed()
    assert (installed["pgbackrest"], installed["libpq"]) == ("2.60", "13")
    assert list_versions(system) == {"16.1"}


@pytest.mark.parametrize(
    ("major", "package", "file", "version"),
    [
        (8, "pgaudit", "", "16.1"),
        (9, "pgaudit", "", "16.1"),
        (9, "@postgresql:15/server", "", "15.1"),
        (9, "postgresql-server", "muster-data/shop/data/PG_VERSION", "13.1"),
        (9, "postgresql-server", "pgsql/data/PG_VERSION", "13.1"),
        (9, "postgresql-server", "pacemaker/cib/cib.xml", "13.1"),
    ],
)
def test_only_an_unused_default_version_is_replaced(
    major, package, file, version, mirror, tmp_path
):
    system = System(tmp_path, major, mirror / str(major))
    system.run(f"dnf --assumeyes install {package}")
    if file:
        (path := tmp_path / "var/lib" / file).parent.mkdir(parents=True)
        path.write_text('<primitive type="postgresql"/>' if path.suffix else "13\n")
    set_up(system, mirror)
    assert list_versions(system) == {version}


def test_unsigned_pgbackrest_fails_the_setup(mirror, tmp_path):
    system, other = System(tmp_path / "root", 10, mirror / "10"), tmp_path / "mirror"
    build(folder := other / PGDG / f"common/redhat/rhel-10.2-{MACHINE}", {"pgbackrest 2.60": ""})
    name_release(system, "10.2")
    index(folder)
    assert "not signed" in set_up(system, other, code=1, has_archive=True)
    assert "pgbackrest" not in system.list_installed()
