"""Members are upgraded one by one, so each reads the hellos of another release."""

from dataclasses import replace

import samples
from musterd.interfaces.peer_protocol import hello_body, read_hello

HELLO = replace(samples.hello(2), facts=samples.facts())


def test_fields_of_a_later_release_are_ignored():
    body = hello_body(HELLO)
    later = body | {"later": ["word"], "facts": body["facts"] | {"seen_later": "fact"}}
    assert read_hello(later) == read_hello(body)


def test_fields_that_an_earlier_release_lacks_take_their_defaults():
    body = hello_body(HELLO)
    earlier = {key: value for key, value in body.items() if key not in {"aws_faults", "profiles"}}
    assert read_hello(earlier) == read_hello(body)
