"""Package targets: distributions and processor architectures."""

import platform
from dataclasses import dataclass, replace

from muster_packages.errors import PackagingError


@dataclass(frozen=True)
class Distribution:
    """A distribution release, with its interpreter and file locations.

    Attributes:
        name: as in package versions: `deb12`, `el8`.
        suite: Debian's name for it.
        python: the interpreter that runs the programs.
        python_version: its version, which the bundled wheels match.
        needs: the rpm requirements for the interpreter and its libraries.
        units: systemd's unit directory for packages.
        certificates: the system's CA bundle.
        scripts: the directory in which users' scripts find `muster.client`.
        zsh: zsh's completion directory.
        stand_ins: replacements for modules that the distribution lacks, under packaging/.
        files: additional files, as (path under packaging/, installed path).
    """

    name: str
    python: str
    python_version: str
    units: str
    certificates: str
    scripts: str
    zsh: str
    suite: str = ""
    needs: tuple[str, ...] = ()
    stand_ins: tuple[str, ...] = ()
    files: tuple[tuple[str, str], ...] = ()


_SOS = "sos/report/plugins/muster.py"  # relative to the system Python's directory
# Red Hat's packages do not enable units by themselves, presets do. On Debian, the first boot of an
# image without a machine id would enable every unit that no preset disables.
_PRESET = ("rpm/80-muster.preset", "/usr/lib/systemd/system-preset/80-muster.preset")

DEBIAN_12 = Distribution(
    name="deb12",
    suite="bookworm",
    python="/usr/bin/python3",
    python_version="3.11",
    units="/lib/systemd/system",
    certificates="/etc/ssl/certs/ca-certificates.crt",
    scripts="/usr/lib/python3/dist-packages",
    zsh="/usr/share/zsh/vendor-completions/_muster",
    files=(
        _PRESET,
        ("deb/lintian-overrides", "/usr/share/lintian/overrides/muster"),
        ("sos_plugin.py", f"/usr/lib/python3/dist-packages/{_SOS}"),
    ),
)
DEBIAN_13 = replace(
    DEBIAN_12, name="deb13", suite="trixie", python_version="3.13", units="/usr/lib/systemd/system"
)
# For RHEL 9 as well. AppStream has Python 3.12 since 8.10 and 9.4, but no systemd-python for it.
RHEL_8 = Distribution(
    name="el8",
    python="/usr/bin/python3.12",
    python_version="3.12",
    needs=("python3.12", "python3.12-pyyaml"),
    units="/usr/lib/systemd/system",
    # Every release has this one (update-ca-trust(8)); RHEL 10 began to drop the links to it.
    certificates="/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    scripts="/usr/lib/python3.12/site-packages",
    zsh="/usr/share/zsh/site-functions/_muster",
    stand_ins=("rpm/systemd",),
    files=(
        _PRESET,
        ("sos_plugin.py", f"/usr/lib/python3.6/site-packages/{_SOS}"),
        ("sos_plugin.py", f"/usr/lib/python3.9/site-packages/{_SOS}"),
    ),
)
# The system's own Python.
RHEL_10 = replace(
    RHEL_8,
    name="el10",
    needs=("/usr/bin/python3.12", "python3-pyyaml", "python3-systemd"),
    stand_ins=(),
    files=(_PRESET, ("sos_plugin.py", f"/usr/lib/python3.12/site-packages/{_SOS}")),
)
DEBIAN = (DEBIAN_12, DEBIAN_13)
RED_HAT = (RHEL_8, RHEL_10)

# The kernel's names, and dpkg's.
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
# What `make deb` and `make rpm` accept as RELEASE.
RELEASES = {
    "deb": {"12": DEBIAN_12, "13": DEBIAN_13, "bookworm": DEBIAN_12, "trixie": DEBIAN_13},
    "rpm": {"8": RHEL_8, "9": RHEL_8, "10": RHEL_10},
}


@dataclass(frozen=True)
class Target:
    """A package target: a distribution and a processor architecture."""

    distribution: Distribution
    machine: str = platform.machine()

    @property
    def name(self) -> str:
        """The name used for build directories and stamps."""
        return f"{self.distribution.name}-{self.machine}"

    @property
    def architecture(self) -> str:
        """The dpkg architecture name."""
        return ARCHITECTURES[self.machine]


def everything() -> tuple[Target, ...]:
    """Return every target that `make packages` builds."""
    return tuple(Target(each, machine) for each in DEBIAN + RED_HAT for machine in ARCHITECTURES)


def chosen(kind: str, release: str, machine: str = "") -> Target:
    """Return a target of `deb` or `rpm`; `machine` is in either spelling, by default this one.

    Raises:
        PackagingError: the release or the processor is not supported.
    """
    releases, machine = RELEASES[kind], machine or platform.machine()
    if release not in releases:
        raise PackagingError(
            f"cannot build the .{kind} for {release!r}: RELEASE is one of {', '.join(releases)}"
        )
    for names in ARCHITECTURES.items():
        if machine in names:
            return Target(releases[release], names[0])
    raise PackagingError(f"cannot build for {machine!r}: ARCH is {' or '.join(ARCHITECTURES)}")


def debian(suite: str) -> Target:
    """Return the target for a Debian suite on this machine.

    Raises:
        PackagingError: the suite is not supported.
    """
    for each in DEBIAN:
        if suite == each.suite:
            return Target(each)
    raise PackagingError(
        f"cannot build for {suite}: there are {' and '.join(each.suite for each in DEBIAN)}"
    )
