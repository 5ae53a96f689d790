"""A founding that cannot be completed, and the recovery steps that its nodes print."""

import re

import pytest

from muster_common.messages.phases import SPEC_NOT_FOUNDED
from observe import decisions, ids, own_lab, spec_as_user_data, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.soak, pytest.mark.timeout(1200)]

SPEC = '[cluster]\nname = "web"\nsize = 2\n'
BROKEN = f'{SPEC}[[resource]]\nid = "payroll"\nagent = "systemd:payroll"\n'
UNIT = {"/etc/systemd/system/payroll.service": "[Service]\nType=oneshot\nExecStart=/bin/false\n"}
TAG = {"muster:cluster": "web"}


def test_stuck_founding_is_abandoned_by_the_suggested_commands() -> None:
    with own_lab("up") as lab:
        first = ids(lab.launch(2, tags=TAG, user_data=spec_as_user_data(BROKEN, UNIT)))
        until(lab, first[0], lambda now: now["phase"] == "founding" and "payroll" in now["reason"])
        for node in first:  # as somebody would try to mend it
            lab.run(node, "sh", "-euc", "cat > /etc/muster/muster.toml", stdin=SPEC)
            lab.run(node, "muster", "join")
        told = until(lab, first[0], lambda now: now["code"] == SPEC_NOT_FOUNDED.code)
        typed = re.search(r"`aws (ec2 terminate-instances [^`]+)`", told["next"])
        assert typed is not None, told
        [given_up] = decisions(lab, first[0])
        lab.aws(*typed[1].split())
        others = ids(lab.launch(2, tags=TAG, user_data=spec_as_user_data(SPEC)))
        wait_for(lab, "healthy", others)
        assert given_up not in decisions(lab, others[0])
