"""`python -m muster_packages.cockpit deb rpm` packages the output of `npm run build`.

Both packages have the same files, for every processor and every version of Python.
"""

import gzip
import os
import shutil
import subprocess
import sys
from datetime import UTC, datetime
from email.utils import format_datetime
from pathlib import Path

from muster_packages import checkout, tree
from muster_packages.checkout import Checkout
from muster_packages.errors import PackagingError

ROOT = Path(__file__).resolve().parents[2]
PAGE = "usr/share/cockpit/muster"
DOCUMENTS = "usr/share/doc/cockpit-muster"
# Cockpit sends these as they are, with Content-Encoding; it reads its manifest itself.
COMPRESSED = {".js", ".css", ".svg", ".html"}
OVERRIDES = "usr/share/lintian/overrides/cockpit-muster"
OVERRIDDEN = """\
# The publisher of the package puts their own name here.
cockpit-muster: bogus-mail-host *
cockpit-muster: bogus-mail-host-in-debian-changelog *
"""
SUMMARY = "Page for Cockpit that shows a Pacemaker cluster of muster"
DESCRIPTION = """\
Shows a Pacemaker cluster of muster in Cockpit, live: what is wrong and what to
do about it, nodes, addresses, resources, fencing. Administrators can also put
nodes on standby, reboot, fence and remove them there."""
CONTROL = """\
Package: cockpit-muster
Version: {version}
Architecture: all
Maintainer: muster maintainers <muster@localhost>
Section: admin
Priority: optional
Installed-Size: {size}
Depends: muster, cockpit-bridge (>= 266)
Recommends: cockpit
Description: {summary}
{description}
"""
CHANGELOG = """\
cockpit-muster ({version}) unstable; urgency=medium

  * What changed is in muster's CHANGELOG.md.

 -- muster maintainers <muster@localhost>  {date}
"""
SPEC = """\
%global _binary_payload w6.gzdio
Name: cockpit-muster
Version: {version}
Release: 1
Summary: {summary}
License: LicenseRef-muster AND MIT AND 0BSD
URL: https://example.org/muster
Group: System Environment/Daemons
BuildArch: noarch
AutoReqProv: no
Requires: muster
Requires: cockpit-bridge >= 266
Recommends: cockpit

%description
{description}

%install
mkdir -p %{{buildroot}}
cp -a {stage}/. %{{buildroot}}/

%files
%defattr(-,root,root)
/{page}
%doc /{documents}

%changelog
* {day} muster maintainers <muster@localhost> - {version}-1
- What changed is in muster's CHANGELOG.md
"""


def stage(source: Checkout, target: Path) -> None:
    """Stage the tree that both packages install under `target`, which is replaced.

    Raises:
        PackagingError: the page has not been built.
    """
    built = source.root / "client" / "cockpit-muster" / "dist"
    if not (built / "index.js").exists():
        raise PackagingError("the page is not built: run `make cockpit`")
    shutil.rmtree(target, ignore_errors=True)
    page, documents = target / PAGE, target / DOCUMENTS
    page.mkdir(parents=True)
    documents.mkdir(parents=True)
    for path in sorted(built.iterdir()):
        if path.name == "licences.txt":
            shutil.copyfile(path, documents / "copyright")
        elif path.suffix in COMPRESSED:
            packed = gzip.compress(path.read_bytes(), compresslevel=9, mtime=0)
            (page / f"{path.name}.gz").write_bytes(packed)
        else:
            shutil.copyfile(path, page / path.name)


def build_deb(source: Checkout) -> Path:
    """Build dist/cockpit-muster_VERSION_all.deb. Raises PackagingError."""
    target = source.build / "cockpit-deb"
    stage(source, target)
    date = format_datetime(datetime.fromtimestamp(source.epoch, UTC))
    changelog = CHANGELOG.format(version=source.version, date=date).encode()
    (target / DOCUMENTS / "changelog.gz").write_bytes(
        gzip.compress(changelog, compresslevel=9, mtime=0)
    )
    (target / OVERRIDES).parent.mkdir(parents=True)
    (target / OVERRIDES).write_text(OVERRIDDEN, encoding="utf-8")
    size = sum(path.stat().st_size for path in tree.walk(target) if path.is_file())
    control = CONTROL.format(
        version=source.version,
        size=-(-size // 1024),
        summary=SUMMARY,
        description="\n".join(f" {line}" for line in DESCRIPTION.splitlines()),
    )
    (target / "DEBIAN").mkdir()
    (target / "DEBIAN" / "control").write_text(control, encoding="utf-8")
    tree.normalise(target, source.epoch)
    package = source.dist / f"cockpit-muster_{source.version}_all.deb"
    _run(["dpkg-deb", "--root-owner-group", "--build", str(target), str(package)], source)
    return package


def build_rpm(source: Checkout) -> Path:
    """Build dist/cockpit-muster-VERSION-1.noarch.rpm. Raises PackagingError."""
    target, top = source.build / "cockpit-rpm", source.build / "cockpit-rpmbuild"
    stage(source, target)
    tree.normalise(target, source.epoch)
    shutil.rmtree(top, ignore_errors=True)
    top.mkdir()
    spec = top / "cockpit-muster.spec"
    fields = {"summary": SUMMARY, "description": DESCRIPTION, "stage": target}
    day = datetime.fromtimestamp(source.epoch, UTC).strftime("%a %b %d %Y")
    places = {"page": PAGE, "documents": DOCUMENTS, "day": day}
    spec.write_text(SPEC.format(version=source.version, **fields, **places), encoding="utf-8")
    definitions = {
        "_topdir": top,
        "_rpmdir": top,
        "_buildhost": "reproducible",
        "use_source_date_epoch_as_buildtime": 1,
        "clamp_mtime_to_source_date_epoch": 1,
    }
    defined = [word for key, value in definitions.items() for word in ("-D", f"{key} {value}")]
    _run(["rpmbuild", "-bb", "--quiet", "--target", "noarch", *defined, str(spec)], source)
    [made] = top.glob("noarch/*.rpm")
    return made.replace(source.dist / made.name)


def _run(command: list[str], source: Checkout) -> None:
    source.dist.mkdir(exist_ok=True)
    environment = {**os.environ, "SOURCE_DATE_EPOCH": str(source.epoch), "LC_ALL": "C.UTF-8"}
    try:
        subprocess.run(  # noqa: S603 (arguments from this file)
            command, env=environment, capture_output=True, text=True, check=True
        )
    except FileNotFoundError:
        raise PackagingError(f"{command[0]} is missing: run `apt install dpkg rpm`") from None
    except subprocess.CalledProcessError as error:
        raise PackagingError(f"{command[0]} refused: {error.stderr.strip()}") from None


def main(formats: list[str]) -> int:
    """Build the packages in these formats, and print their paths."""
    builders = {"deb": build_deb, "rpm": build_rpm}
    try:
        here = checkout.load(ROOT)
        for each in formats:
            package = builders[each](here)
            print(f"{package.relative_to(ROOT)}  {package.stat().st_size / 1e3:.0f} kB")
    except PackagingError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
