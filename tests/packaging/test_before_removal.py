"""dpkg removes the package only once the cluster needs none of its programs."""

import subprocess

import pytest

from source_tree import ROOT

WRAPPER = '<nvpair name="awscli" value="/usr/libexec/muster/muster-aws"/>'


@pytest.mark.parametrize(
    ("cib", "code"),
    [
        ('<primitive class="ocf" provider="muster" type="service"/>', 1),
        ('<primitive class="stonith" type="fence_muster"/>', 1),
        (f'<primitive provider="heartbeat" type="awsvip">{WRAPPER}</primitive>', 1),
        ('<primitive id="muster-fence" class="stonith" type="fence_aws"/>', 0),
    ],
)
def test_removal_is_refused_exactly_while_the_cib_names_a_program(tmp_path, cib, code):
    script = (ROOT / "packaging/deb/prerm").read_text()
    for folder in ("/var/lib/pacemaker/cib", "/usr/lib/muster", "/run/systemd"):
        script = script.replace(folder, str(tmp_path))
    (tmp_path / "cib.xml").write_text(cib)
    # Without systemctl in its PATH, the script cannot stop a unit of this machine.
    (tmp_path / "grep").symlink_to("/bin/grep")
    (tmp_path / "find").symlink_to("/bin/true")
    words = ["/bin/sh", "-c", script, "prerm", "remove"]
    done = subprocess.run(words, env={"PATH": str(tmp_path)}, capture_output=True, text=True)
    assert (done.returncode, "upgrading.md" in done.stderr) == (code, bool(code))
