"""`[[alert]]`: commands as accepted by pcs 0.11.5, and validation."""

import tomllib

import pytest

from generated_specs import commands, problems
from muster_common.messages.message import Message
from muster_common.messages.tables import common as messages
from muster_common.messages.tables.alerts import ALERT_RECIPIENT_INVALID, ALERT_RECIPIENT_TWICE
from muster_common.redaction import command_line
from muster_spec.shapes import adapter
from muster_spec.spec.schema import Spec

MAIL = '[[alert]]\nid = "mail"\npath = "/opt/mail.sh"\n'
TO = '[[alert.recipient]]\nvalue = "a@example.com"\n'


def spec(text: str) -> Spec:
    return adapter(Spec).validate_python(
        tomllib.loads('[cluster]\nname = "web"\nsize = 3\n' + text)
    )


def test_an_alert_is_made_before_its_recipients() -> None:
    wanted = spec(
        f"{MAIL}options = {{ sender = 'c' }}\nmeta = {{ timeout = '9s' }}\n"
        f"{TO}meta = {{ timeout = 5 }}\n"
    )
    assert problems(wanted) == ()
    assert [command_line(each.argv) for each in commands(wanted, "alert")] == [
        "alert create id=mail path=/opt/mail.sh options sender=c meta timeout=9s",
        "alert recipient add mail value=a@example.com meta timeout=5",
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (MAIL + MAIL, messages.CIB_ID_TWICE),
        (MAIL + TO + TO, ALERT_RECIPIENT_TWICE),
        (MAIL + "options = { password = 'x' }", messages.OPTION_SECRET),
        (MAIL + TO + "meta = { '--force' = 1 }", messages.OPTION_NAME_INVALID),
    ],
)
def test_input_that_pcs_would_reject_is_refused_before_the_founding(
    text: str, message: Message
) -> None:
    assert [problem.code for problem in problems(spec(text))] == [message.code]


SNS = '[[alert]]\nid = "ops"\npath = "muster:sns"\n[[alert.recipient]]\nvalue = "{}"\n'


def test_an_alert_of_musters_own_is_a_program_of_its_package() -> None:
    wanted = spec(SNS.format("arn:aws:sns:eu-west-1:123456789012:ops"))
    assert problems(wanted) == ()
    assert commands(wanted, "alert")[0].argv[-1] == "path=/usr/libexec/muster/muster-alert-sns"


@pytest.mark.parametrize(
    ("path", "recipient"),
    [("sns", "ops@example.com"), ("webhook", "example.com"), ("eventbridge", "two words")],
)
def test_a_recipient_that_it_cannot_send_to_is_refused(path: str, recipient: str) -> None:
    [problem] = problems(spec(SNS.format(recipient).replace("sns", path)))
    assert problem.code == ALERT_RECIPIENT_INVALID.code
    [nobody] = problems(spec('[[alert]]\nid = "a"\npath = "muster:sns"'))
    assert nobody.code == ALERT_RECIPIENT_INVALID.code
