"""`[[acl_role]]`, its accounts, and `[[tag]]`: commands for pcs 0.11.5, and validation."""

import tomllib

import pytest

from generated_specs import commands, problems
from muster_common.messages.message import Message
from muster_common.messages.tables import acls as messages
from muster_common.messages.tables.common import CIB_ID_TWICE, CIB_REFERENCE_UNKNOWN
from muster_common.redaction import command_line
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec

ON = "[property]\nenable-acl = true\n"
WEB = '[[resource]]\nid = "web"\nagent = "systemd:nginx"\nclone = true\n'
ROLE = '[[acl_role]]\nid = "watch"\n'
MAY = '[[acl_role.permission]]\nkind = "read"\n'
ANNA = '[[acl_user]]\nid = "anna"\nroles = ["watch"]\n'
TAG = '[[tag]]\nid = "shop"\nresources = ["web"]\n'


def spec(text: str) -> Spec:
    return adapter(Spec).validate_python(
        tomllib.loads('[cluster]\nname = "web"\nsize = 3\n' + text)
    )


def test_roles_are_made_before_their_accounts_and_a_tag_means_the_clone() -> None:
    wanted = spec(
        f"{ON}{WEB}{ROLE}description = 'may look'\n{MAY}xpath = '/cib'\n"
        f"{MAY.replace('read', 'write')}id = 'web'\n{ANNA}{ANNA.replace('user', 'group')}{TAG}"
    )
    twice = [problem.code for problem in problems(wanted)]
    assert twice == [CIB_ID_TWICE.code]  # one id for an account and a group
    assert [
        command_line(each.argv)
        for each in commands(wanted, "acl_role", "acl_user", "acl_group", "tag")
    ] == [
        "acl role create watch 'description=may look' read xpath /cib write id web",
        "acl user create anna watch",
        "acl group create anna watch",
        "tag create shop web-clone",
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (ROLE, messages.ACL_OFF),
        (f"{ON}{ANNA}", messages.ACL_ROLE_UNKNOWN),
        (
            ON + ROLE + ANNA.replace('"watch"', '"watch", "watch"'),
            messages.ACL_ROLE_TWICE,
        ),
        (f"{ON}{ROLE}{MAY}", messages.ACL_PERMISSION_UNCLEAR),
        (f"{ON}{ROLE}{MAY}id = 'web'", CIB_REFERENCE_UNKNOWN),
        (TAG, CIB_REFERENCE_UNKNOWN),
        (f"{WEB}{TAG.replace('shop', 'web')}", CIB_ID_TWICE),
    ],
)
def test_input_that_pcs_would_reject_is_refused(text: str, message: Message) -> None:
    assert [problem.code for problem in problems(spec(text))] == [message.code]
