"""The public errors keep the names that scripts were written against."""

from muster.errors import UnreachableError


def test_cure_is_the_former_name_of_fix():
    assert UnreachableError("musterd is down", fix="start it").cure == "start it"
