"""Duplicate host names from an image: reported before the election, and fixed by renaming."""

import pytest

from muster_common.messages.phases import HOST_NAME_SHARED
from observe import ids, own_lab, status, tags, until, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]

ONE_NAME = b"#cloud-config\nhostname: db\n"


def test_founders_of_one_host_name_wait_until_one_is_renamed() -> None:
    with own_lab("names") as lab:
        nodes = ids(lab.launch(2, tags=tags("web", 2), user_data=ONE_NAME))
        for node in nodes:
            until(lab, node, lambda now: now["code"] == HOST_NAME_SHARED.code)
            assert status(lab, node)["cluster"]["uuid"] == ""
        lab.run(nodes[1], "hostnamectl", "set-hostname", "db2")
        wait_for(lab, "healthy", nodes)
        assert {status(lab, node)["self"]["name"] for node in nodes} == {"db", "db2"}
