"""Files with the name and the first bytes of muster's packages, for tests that install none."""

from importlib.metadata import version

DEB = f"muster_{version('muster')}+deb12_amd64.deb"
ARM_RPM = f"muster-{version('muster')}-1.el8.aarch64.rpm"


def package_in(folder, name=DEB):
    path = folder / name
    path.write_bytes(b"!<arch>\n" if name.endswith(".deb") else b"\xed\xab\xee\xdb")
    return path
