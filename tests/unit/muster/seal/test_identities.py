"""`muster seal` on files that hold both an identity and data that an image needs."""

from pathlib import Path

import pytest
from tests.unit.muster.commands.test_seal import MAC, Commands, do
from tests.unit.muster.commands.test_seal import commands as commands
from tests.unit.muster.commands.test_seal import root as root
from tests.unit.muster.conftest import printed

from muster.cli.context import Context
from muster.seal.erase import Eraser
from muster.seal.tree import Tree
from muster_api.constants import Exit


@pytest.mark.parametrize(
    ("path", "before", "after"),
    [
        ("/etc/hostname", "db1\n", ""),
        ("/etc/hostname", "localhost.localdomain\n", None),
        (
            "/etc/NetworkManager/system-connections/ens5.nmconnection",
            f"[ethernet]\nmac-address={MAC}\n[ipv4]\nmethod=auto\n",
            "[ethernet]\n[ipv4]\nmethod=auto\n",
        ),
        ("/etc/NetworkManager/system-connections/a", "cloned-mac-address=permanent\n", None),
        (
            "/etc/sysconfig/network-scripts/ifcfg-eth0",
            f'DEVICE=eth0\nHWADDR="{MAC}"\nBOOTPROTO=dhcp\n',
            "DEVICE=eth0\nBOOTPROTO=dhcp\n",
        ),
        ("/etc/machine-info", "PRETTY_HOSTNAME=db1\nCHASSIS=vm\n", "CHASSIS=vm\n"),
        ("/etc/chrony/chrony.keys", "# keys\n1 SHA1 HEX:00\n", "# keys\n"),
        ("/etc/chrony.keys", "# 1 MD5 example\n", None),
        ("/root/.ssh/authorized_keys", "# none\n\n", None),
        ("/etc/iscsi/initiatorname.iscsi", "GenerateName=yes\n", None),
    ],
)
def test_only_the_identity_is_removed_from_a_shared_file(
    path: str, before: str, after: str | None, tmp_path: Path, context: Context
) -> None:
    (tmp_path / "etc").mkdir()
    file = tmp_path / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(before)
    eraser = Eraser(Tree(tmp_path), Commands(tmp_path))
    found = do(context, eraser, tmp_path, "--check")
    assert found == (Exit.OK if after is None else Exit.ERROR)
    assert do(context, eraser, tmp_path) == Exit.OK
    assert file.read_text() == (before if after is None else after)


def test_debians_iscsi_makes_a_new_name(root: Path, commands: Commands, context: Context) -> None:
    """Its iscsid does not start without the file."""
    script = root / "lib/open-iscsi/startup-checks.sh"
    script.parent.mkdir(parents=True)
    script.write_text("")
    assert do(context, Eraser(Tree(root), commands), root) == Exit.OK
    assert (root / "etc/iscsi/initiatorname.iscsi").read_text() == "GenerateName=yes\n"


@pytest.mark.parametrize(
    ("path", "content", "cure"),
    [
        ("/root/.aws/credentials", "x", "rm /root/.aws/credentials"),
        ("/home/ops/.aws/credentials", "x", "rm /home/ops/.aws/credentials"),
        ("/etc/pki/consumer/cert.pem", "x", "subscription-manager unregister"),
        ("/etc/krb5.keytab", "x", "realm leave"),
        ("/etc/netplan/a.yaml", f"  macaddress: '{MAC}'\n", "sudoedit /etc/netplan/a.yaml"),
        ("/etc/systemd/network/a.link", f"MACAddress={MAC}\n", "sudoedit /etc/systemd/network"),
        (
            "/etc/muster/muster.toml",
            '[secret]\ntoken = "mst1_y"',
            "sudoedit /etc/muster/muster.tom",
        ),
    ],
)
def test_files_of_users_are_kept_and_reported(
    path: str, content: str, cure: str, root: Path, commands: Commands, context: Context
) -> None:
    file = root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(content)
    assert do(context, Eraser(Tree(root), commands), root) == Exit.ERROR
    assert file.read_text() == content
    told = printed(context.err)
    assert path in told
    assert cure in told
    assert "mst1" not in told + printed(context.out)
