"""Builds a layer for the lab's Debian 12 nodes with RHEL 8's Pacemaker, pcs and pcsd.

    PYTHONPATH=tools .venv/bin/python tests/stacks/rhel8.py SOURCES LAYER

README.md says what SOURCES holds. Both programs are compiled in place, so a second run is quick.
"""

import sys
from pathlib import Path

from muster_lab import image
from muster_lab.client import Lab

PACKAGES = """
automake autopoint gcc gettext git libbz2-dev libc6-dev libcfg-dev libcmap-dev
libcorosync-common-dev libcpg-dev libdbus-1-dev libglib2.0-dev libgnutls28-dev libltdl-dev
libpam0g-dev libqb-dev libquorum-dev libtool libxml2-dev libxml2-utils libxslt1-dev make pkgconf
ruby-dev ruby-open4 uuid-dev xsltproc
"""

# $0: folder with apt's sources, $1: SOURCES, $2: rhel8.sh.
SCRIPT = f"""
{image.APT}
apt "$0" update
apt "$0" install --download-only {" ".join(PACKAGES.split())}
chroot "$ROOT" sh -c 'dpkg --force-unsafe-io --install /tmp/cache/archives/*.deb' >&2
mount --bind "$1" "$ROOT/mnt"
cp "$2" "$ROOT/tmp/"
chroot "$ROOT" sh /tmp/rhel8.sh >&2
"""


def main(sources: Path, layer: Path) -> None:
    lab = Lab("rhel8", "bookworm")
    lower = list(lab.prepare(package=None).layers)
    given = (sources, Path(__file__).resolve().with_suffix(".sh"))
    image.build_with_apt(lab.suite, layer, lower, SCRIPT, [str(each) for each in given])


if __name__ == "__main__":
    main(*(Path(each).resolve() for each in sys.argv[1:]))
