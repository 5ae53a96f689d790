"""The package for this machine's Debian, whose compiled libraries need that release's Python."""

import platform

from muster_packages.distribution import debian

TARGET = debian(platform.freedesktop_os_release()["VERSION_CODENAME"])
PYTHON = TARGET.distribution.python
