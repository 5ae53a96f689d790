"""`muster spec`: root offers muster.toml to every member, and waits until all have it."""

import os
from pathlib import Path

import pytest
from tests.unit.muster.conftest import Musterd, counted, printed

from muster.cli import main as cli
from muster.cli.context import Context
from muster.spec import spec_file, spread
from muster_common.model import spec_offer

OLD, NEW = b'[cluster]\nname = "web"\n', b'[cluster]\nname = "web"\nsize = 5\n'
# Pacemaker's tools on this member, `one`. What `two` has is in the file `two`; it takes an offer
# unless `deaf` stands there.
PACEMAKER = """#!/usr/bin/env python3
import hashlib, sys
from pathlib import Path
here, name = Path("{folder}"), Path(sys.argv[0]).name
offer, two, left = here / "offer", here / "two", here / "left"  # `three` has left an offer
if any(word.startswith("- ") for word in sys.argv):
    sys.exit("Unknown option")  # Pacemaker splits such an argument into short options
sys.argv[-1] = sys.argv[-1].removeprefix("--update=")
if name == "crm_node":
    print("one")
elif name == "cibadmin":
    pair = '<nvpair name="muster-spec" value="x"/>' if left.exists() else ""
    node = f'<node uname="three"><instance_attributes>{{pair}}</instance_attributes></node>'
    print(f"<cib><configuration><nodes>{{node}}</nodes></configuration></cib>")
    if left.exists() and left.read_text() == "ends":
        left.unlink()
elif name == "crm_attribute" and sys.argv[2:5:2] == ["three", "muster-spec"]:
    left.unlink()
elif name == "crm_attribute" and sys.argv[4] == "muster-spec-missed":
    (here / f"missed-{{sys.argv[2]}}").write_text(sys.argv[-1])
elif name == "crm_attribute":
    with (here / "offers").open("a") as log:
        log.write(sys.argv[-1][:70] + "\\n")
    if sys.argv[-1] == "--delete":
        offer.unlink()
    else:
        offer.write_text(sys.argv[-1])
        seen, new, _ = sys.argv[-1].split()
        if seen == two.read_text() and not (here / "deaf").exists() and not left.exists():
            two.write_text(new)
else:
    own = hashlib.sha256((here / "muster.toml").read_bytes()).hexdigest()
    held = {{"one": own, "two": two.read_text()}} if offer.exists() else {{}}
    online = (here / "online").read_text()
    print("<x><nodes>")
    for node in ("one", "two"):
        print(f'<node name="{{node}}" online="{{online}}"/>')
    if (here / "third").exists():
        print('<node name="three" online="false"/>')
    if (here / "remote").exists():  # whether it is online, and whether it takes the file
        online, takes = (here / "remote").read_text().split()
        print(f'<node name="far" type="remote" online="{{online}}"/>')
        print('<node name="bundle-0" type="remote" id_as_resource="c" online="false"/>')
        held["far"] = held.get("two") if takes == "takes" else "-"
    print("</nodes><node_attributes>")
    for node, value in held.items():
        attribute = f'<attribute name="muster-spec-held" value="{{value}}"/>'
        print(f'<node name="{{node}}">{{attribute}}</node>')
    print("</node_attributes></x>")
"""


@pytest.fixture
def member(
    tmp_path: Path, musterd: Musterd, context: Context, monkeypatch: pytest.MonkeyPatch
) -> Path:
    """A folder with Pacemaker's tools, beside the muster.toml of this member."""
    folder = Path(context.spec_file).parent
    for name in ("crm_node", "crm_attribute", "crm_mon", "cibadmin"):
        program = tmp_path / "bin" / name
        program.parent.mkdir(exist_ok=True)
        program.write_text(PACEMAKER.format(folder=folder))
        program.chmod(0o755)
    (folder / "muster.toml").write_bytes(OLD)
    context.spec_file = str(folder / "muster.toml")
    (folder / "two").write_text(spec_offer.digest(OLD))
    (folder / "online").write_text("true")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    monkeypatch.setenv("EDITOR", f"cp {folder}/edited")
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(spread, "PATIENCE", 0.0)
    monkeypatch.setattr(spread, "OTHER_PUSH", 0.0)
    monkeypatch.setattr(spread, "REMOTE_PATIENCE", 0.0)
    plan = {"plan": "0" * 64, "commands": [], "differences": [], "schema": 1}
    musterd.raw["/v1/plan"] = counted(plan)
    (folder / "edited").write_bytes(NEW)
    return folder


def held(member: Path) -> tuple[bytes, str]:
    """What this member and the other one have."""
    return (member / "muster.toml").read_bytes(), (member / "two").read_text()


def test_an_edit_reaches_every_member(member: Path, context: Context) -> None:
    assert cli.main(["spec", "edit"], context) == 0
    assert held(member) == (NEW, spec_offer.digest(NEW))
    assert not (member / "offer").exists()


@pytest.fixture
def without_file(member, monkeypatch):
    """A cluster whose spec is only in tags or user data."""
    (member / "muster.toml").unlink()
    (member / "two").write_text(spec_offer.ABSENT)
    monkeypatch.setattr(spec_file, "_group_id", os.getgid)
    return member


@pytest.mark.system
def test_the_first_edit_creates_the_file_on_every_member(without_file, context):
    assert cli.main(["spec", "edit"], context) == 0
    assert held(without_file) == (NEW, spec_offer.digest(NEW))
    assert (without_file / "muster.toml").stat().st_mode & 0o777 == 0o640


def test_a_first_file_is_pushed_to_members_without_one(without_file, context):
    (without_file / "muster.toml").write_bytes(NEW)
    assert cli.main(["spec", "push"], context) == 0
    assert held(without_file) == (NEW, spec_offer.digest(NEW))


@pytest.mark.system
def test_a_rejected_first_edit_leaves_no_file(without_file, context):
    (without_file / "two").write_text(spec_offer.digest(b"other"))
    assert cli.main(["spec", "edit"], context) == 1
    assert not (without_file / "muster.toml").exists()
    assert (without_file / "muster.toml.edited").read_bytes() == NEW


def test_an_unchanged_first_draft_creates_no_file(without_file, context, monkeypatch):
    monkeypatch.setenv("EDITOR", "true")
    assert cli.main(["spec", "edit"], context) == 0
    assert not (without_file / "muster.toml").exists()


@pytest.mark.usefixtures("without_file")
def test_a_push_without_a_file_suggests_an_edit(context):
    assert cli.main(["spec", "push"], context) == 1
    assert "muster spec edit" in printed(context.err)


def test_a_file_that_was_written_otherwise_is_pushed(member: Path, context: Context) -> None:
    (member / "muster.toml").write_bytes(NEW)
    assert cli.main(["spec", "push"], context) == 0
    assert held(member) == (NEW, spec_offer.digest(NEW))
    assert (member / "offers").read_text().startswith("? ")


def test_edit_reaches_no_member_if_one_has_another_file(member: Path, context: Context) -> None:
    (member / "two").write_text(other := spec_offer.digest(b"other"))
    assert cli.main(["spec", "edit"], context) == 1
    assert held(member) == (OLD, other)
    assert (member / "muster.toml.edited").read_bytes() == NEW
    assert not (member / "offer").exists()


def test_a_late_member_can_still_take_it(member: Path, context: Context) -> None:
    (member / "deaf").touch()
    assert cli.main(["spec", "edit"], context) == 3
    assert held(member) == (NEW, spec_offer.digest(OLD))
    assert (member / "offer").exists()


def test_spec_that_musterd_refuses_reaches_no_member(
    member: Path, musterd: Musterd, context: Context
) -> None:
    musterd.raw["/v1/plan"] = counted({"title": "no such key"}, "409 Conflict")
    assert cli.main(["spec", "edit"], context) == 1
    assert held(member) == (OLD, spec_offer.digest(OLD))
    assert not (member / "offers").exists()


def test_a_token_does_not_go_into_pacemakers_configuration(member: Path, context: Context) -> None:
    (member / "edited").write_bytes(OLD + b'[secret]\ntoken = "mst1_x"\n')
    assert cli.main(["spec", "edit"], context) == 1
    assert not (member / "offers").exists()
    assert "file" in printed(context.err)


def test_the_offer_is_left_for_a_member_that_is_off(member: Path, context: Context) -> None:
    (member / "third").touch()
    assert cli.main(["spec", "edit"], context) == 0
    assert held(member) == (NEW, spec_offer.digest(NEW))
    [left] = member.glob("missed-*")
    assert (left.name, spec_offer.SpecOffer.parse(left.read_text()).content) == (
        "missed-three",
        NEW,
    )
    assert "three" in printed(context.err)


def test_the_offer_of_an_interrupted_push_does_not_hide_a_later_one(member, context):
    (member / "left").touch()
    assert cli.main(["spec", "edit"], context) == 0
    assert held(member) == (NEW, spec_offer.digest(NEW))
    assert "withdrawing the unfinished push from three" in printed(context.out)


def test_a_push_that_is_under_way_elsewhere_may_finish(member, context, monkeypatch):
    monkeypatch.setattr(spread, "OTHER_PUSH", 600.0)
    (member / "left").write_text("ends")
    assert cli.main(["spec", "edit"], context) == 0
    assert "withdrawing" not in printed(context.out)


def test_nothing_is_left_for_it_if_the_others_do_not_take_the_file(member, context) -> None:
    (member / "third").touch()
    (member / "two").write_text(spec_offer.digest(b"other"))
    assert cli.main(["spec", "edit"], context) == 1
    assert not list(member.glob("missed-*"))


def test_the_node_that_pushes_must_be_online(member: Path, context: Context) -> None:
    (member / "online").write_text("false")
    assert cli.main(["spec", "push"], context) == 1
    assert not (member / "offers").exists()


def test_a_replaced_file_keeps_its_mode(tmp_path: Path) -> None:
    path = tmp_path / "muster.toml"
    path.write_bytes(OLD)
    path.chmod(0o640)
    spec_file.replace(path, NEW)
    assert (path.read_bytes(), path.stat().st_mode & 0o777) == (NEW, 0o640)


def test_a_remote_node_gets_the_file_too(member: Path, context: Context) -> None:
    (member / "remote").write_text("true takes")
    assert cli.main(["spec", "edit"], context) == 0
    assert "the same on far, one, two" in printed(context.out)


@pytest.mark.parametrize("remote", ["true deaf", "false deaf"])
def test_a_remote_node_that_does_not_follow_is_named_and_stops_nothing(
    member: Path, context: Context, remote: str
) -> None:
    (member / "remote").write_text(remote)
    assert cli.main(["spec", "edit"], context) == 0
    assert held(member) == (NEW, spec_offer.digest(NEW))
    assert not (member / "offer").exists()
    assert "far" in printed(context.err)
    assert [one.name for one in member.glob("missed-*")] == ["missed-far"]
    assert "bundle" not in printed(context.err)


def test_a_rejected_edit_is_kept_for_root_alone(member: Path, context: Context) -> None:
    kept = member / "muster.toml.edited"
    kept.touch(0o644)
    (member / "edited").write_bytes(OLD + b'[secret]\ntoken = "mst1_x"\n')
    assert cli.main(["spec", "edit"], context) == 1
    assert (b"mst1_x" in kept.read_bytes(), kept.stat().st_mode & 0o777) == (True, 0o600)


def test_an_invalid_edit_is_reported_with_its_lines_and_kept(member, musterd, context):
    invalid = b'[cluster]\nname = "web"\nsise = 3\n'
    (member / "edited").write_bytes(invalid)
    assert cli.main(["spec", "edit"], context) == 1
    assert "muster.toml:3: error" in printed(context.err)
    assert (held(member), musterd.asked) == ((OLD, spec_offer.digest(OLD)), [])
    assert (member / "muster.toml.edited").read_bytes() == invalid
