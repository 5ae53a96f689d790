"""`muster seal --root`: an image's links and unusual files, and the host that mounted it."""

import os
from collections.abc import Sequence
from pathlib import Path
from subprocess import CompletedProcess

import pytest
from tests.unit.muster.commands.test_seal import FILES, KEPT, do, snapshot
from tests.unit.muster.conftest import printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.client import plain_files
from muster.errors import ClientError
from muster.seal.erase import Eraser
from muster.seal.tree import Tree
from muster_api.constants import Exit

pytestmark = pytest.mark.timeout(120)


def no_command(command: Sequence[str], _timeout: float) -> "CompletedProcess[str]":
    """Nothing of the host is run for an image: it would follow links its own way."""
    raise AssertionError(command)


def used(root: Path) -> Path:
    """Make a tree that has every trace, and units that start at boot."""
    for name, content in FILES.items():
        path = root / name.lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content)
    wants = root / "etc/systemd/system/multi-user.target.wants"
    wants.mkdir(parents=True)
    (wants / "corosync.service").write_text("")
    return root


@pytest.fixture
def host(tmp_path: Path) -> Path:
    """The machine: it is itself a member."""
    return used(tmp_path / "host")


@pytest.fixture
def image(host: Path) -> Path:
    """An image that is mounted on it, without a file."""
    root = host / "mnt"
    root.mkdir()
    return root


def sealed(image: Path, context: Context, *words: str) -> int:
    return do(context, Eraser(Tree(image), no_command), image, *words)


@pytest.mark.parametrize("climbs", [False, True], ids=["absolute", "by dots"])
@pytest.mark.parametrize(
    "link",
    [
        "etc/corosync", "etc/hosts", "etc/machine-id", "etc/shadow", "etc/systemd",
        "etc/systemd/system/multi-user.target.wants", "etc/ssh", "home", "home/ops", "root", "var",
        "var/lib", "var/lib/cloud/instances", "var/lib/musterd", "var/log",
    ],
)  # fmt: skip
def test_no_link_of_an_image_leads_out_of_it(
    link: str, climbs: bool, host: Path, image: Path, context: Context
) -> None:
    used(image)
    place, target = image / link, str(host / link)
    os.rename(place, image / "moved")
    place.symlink_to("../" * 20 + target[1:] if climbs else target)
    before = {path: text for path, text in snapshot(host).items() if not path.startswith("/mnt")}
    assert sealed(image, context, "--host-keys") == Exit.OK
    after = {path: text for path, text in snapshot(host).items() if not path.startswith("/mnt")}
    assert after == before


@pytest.mark.parametrize(
    "target", ["/srv/state", "../../srv/state", "/srv/../srv/./two", "../../../../srv/two"]
)
def test_files_behind_the_images_symlinks_are_found(
    target: str, image: Path, context: Context
) -> None:
    used(image)
    (image / "srv").mkdir()
    os.rename(image / "var/lib", image / "srv/state")
    (image / "srv/two").symlink_to("/srv/state")
    (image / "var/lib").symlink_to(target)
    assert sealed(image, context, "--host-keys") == Exit.OK
    left = {path.replace("/srv/state", "/var/lib") for path in snapshot(image)}
    assert left == KEPT


def test_a_file_that_the_machine_shares_is_not_written(
    host: Path, image: Path, context: Context
) -> None:
    """As in a tree that `cp --archive --link` made of the machine's own files."""
    used(image)
    for name in ("etc/machine-id", "etc/hosts", "etc/shadow"):
        (image / name).unlink()
        (image / name).hardlink_to(host / name)
        with pytest.raises(ClientError, match=f"/{name}") as caught:
            sealed(image, context)
        assert "hard link" in caught.value.why
        assert (host / name).read_text() == FILES[f"/{name}"]
        (image / name).unlink()


def test_a_token_is_removed_where_the_images_links_lead(image: Path, context: Context) -> None:
    used(image)
    (image / "etc/muster/muster.toml").write_text('[secret]\npath = "/etc/link/../token"\n')
    (image / "srv/deep").mkdir(parents=True)
    (image / "etc/link").symlink_to("/srv/deep")
    (image / "srv/token").write_text("mst1_z")
    assert sealed(image, context) == Exit.OK
    assert "removed /srv/token (a cluster token)" in printed(context.out)


@pytest.mark.parametrize("kind", ["fifo", "folder", "loop", "nested"])
def test_special_files_neither_block_nor_break_the_seal(
    kind: str, image: Path, context: Context
) -> None:
    for place in [path for path in used(image).rglob("*") if path.is_file()]:
        place.unlink()
        match kind:
            case "fifo":
                os.mkfifo(place)
            case "folder":
                place.mkdir()
            case "loop":
                place.symlink_to(place.name)
            case "nested":
                place.write_text("[" * 100_000)
    if kind == "nested":  # a spec that is no TOML may hold a token
        assert sealed(image, context) == Exit.ERROR
        (image / "etc/muster/muster.toml").unlink()
    assert sealed(image, context) == Exit.OK


def test_oversized_file_ends_the_seal_with_an_error(
    image: Path, context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    os.truncate(used(image) / "etc/hosts", plain_files.LIMIT + 1)
    assert cli.main(["seal", "--root", str(image)], context) == Exit.ERROR
    assert "why:  hosts is larger than" in printed(context.err)
