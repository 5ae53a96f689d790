"""Generates a compromised musterd's requests from the request models, and checks their effects.

Each starts as a legitimate request. Values are then replaced by others of the same kind, everywhere
or for one member, and members are dropped. The result is well-typed, and often nearly valid.
"""

import re
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import fields, is_dataclass, replace
from ipaddress import IPv4Address
from types import NoneType, UnionType
from typing import Annotated, Any, Union, get_args, get_origin, get_type_hints

from hypothesis import strategies as st
from pydantic import TypeAdapter
from pydantic.fields import FieldInfo

from fake_member import FakeMember
from fake_node import IDENTITY, LAY, MEMBERS
from formed import (
    EC2,
    NEWCOMER,
    OF_ANOTHER_CLUSTER,
    OFFERED,
    OTHER,
    SHARED,
    TAGS,
    TERMINATED,
    admission,
    comparison,
    departure,
    digest,
)
from identities import REGION
from muster_common.model.steps import Verb
from muster_helper.cluster import pcs_tokens
from muster_spec.protocol import helper_protocol as wire
from muster_spec.spec.schema import CLUSTER_NAME, INSTANCE_ID
from muster_spec.spec.sections.values import HOST_NAME

KNOWN = (*MEMBERS, NEWCOMER, OF_ANOTHER_CLUSTER)


def honest(node: FakeMember) -> dict[Verb, tuple[Any, ...]]:
    """Return legitimate requests of this node's daemon, with each verb at least once."""
    compare = comparison(node, IDENTITY, "fencing.agent")
    return {
        Verb.SURVEY: (wire.SurveyParams(IDENTITY, TAGS),),
        Verb.PREPARE: (wire.PrepareParams(),),
        Verb.VALIDATE: (wire.ValidateParams(TAGS, compare.configure.spec_digest),),
        Verb.LAY: (LAY,),
        Verb.START: (wire.StartParams(IDENTITY),),
        Verb.BUILD: (compare.configure,),
        Verb.CONFIGURE: (compare.configure,),
        Verb.TRUST: (wire.TrustParams(IDENTITY),),
        Verb.PROBE_FENCING: (wire.ProbeParams(IDENTITY, TAGS),),
        Verb.FENCE: (wire.FenceParams(IDENTITY, OTHER.instance_id),),
        Verb.OFFER: (wire.OfferParams(IDENTITY, OFFERED),),
        Verb.ADMIT: (
            admission(node, NEWCOMER, *MEMBERS),
            admission(node, OTHER, MEMBERS[0]),  # it missed a change
            admission(node, OF_ANOTHER_CLUSTER, *MEMBERS),
            admission(node, replace(NEWCOMER, name=OTHER.name), *MEMBERS),
        ),
        Verb.EXPEL: tuple(
            departure(node, IDENTITY, OTHER.instance_id, asked=asked) for asked in (False, True)
        ),
        Verb.WITHDRAW: (wire.WithdrawParams(IDENTITY),),
        Verb.ADD_REMOTE: tuple(
            wire.AddRemoteParams(IDENTITY, remote, OFFERED, TAGS, compare.configure.spec_digest)
            for remote in (NEWCOMER, OF_ANOTHER_CLUSTER, replace(NEWCOMER, name=OTHER.name))
        ),
        Verb.REMOVE_REMOTE: tuple(
            departure(node, IDENTITY, leaving.instance_id, asked=asked)
            for leaving in (OTHER, NEWCOMER)
            for asked in (False, True)
        ),
        Verb.REPAIR: (
            wire.RepairParams(IDENTITY, TAGS, (wire.Offer(NEWCOMER.instance_id, OFFERED),)),
        ),
        Verb.COMPARE: (compare,),
        Verb.APPLY: (wire.ApplyParams(compare, "0" * 64, restart=True),),
        Verb.DRAIN: (wire.RebootParams(IDENTITY, OTHER.name),),
        Verb.REBOOT: (wire.RebootParams(IDENTITY, MEMBERS[0].name),),
        Verb.RESUME: (wire.RebootParams(IDENTITY, MEMBERS[0].name),),
        Verb.EXPORT: (wire.ExportParams(adoption=True),),
        Verb.ADOPT: (compare.configure,),
        Verb.MIGRATE: (compare.configure,),
        Verb.TAKE_SPEC: (wire.TakeSpecParams(IDENTITY),),
        Verb.SHARE_SPEC: (wire.ShareSpecParams(IDENTITY, "0" * 64),),
        Verb.INHERIT_SPEC: (wire.InheritSpecParams(OTHER, wire.SharedSpec("AAAA", "AAAA")),),
        Verb.SHARE_FILES: (wire.ShareFilesParams(OF_ANOTHER_CLUSTER, "0" * 64),),
        Verb.RESTORE_FILES: (
            wire.RestoreFilesParams(),
            wire.RestoreFilesParams(OTHER, wire.SharedSpec("AAAA", "AAAA")),
        ),
        Verb.DEPART: (wire.DepartParams(IDENTITY, TAGS, digest(node)),),
        Verb.TAKE_OVER: (
            wire.TakeOverParams(IDENTITY, TAGS, digest(node), OTHER.name, MEMBERS[0].name),
        ),
        Verb.AVOID: (wire.AvoidParams(IDENTITY, TAGS, "0" * 64),),
    }


def _pattern(alias: Any) -> str:
    return next(found for found in _patterns(get_args(alias)[1:]) if found)


def _patterns(metadata: Sequence[Any]) -> Iterator[str]:
    for each in metadata:
        for one in each.metadata if isinstance(each, FieldInfo) else (each,):
            yield getattr(one, "pattern", None) or ""


# Kind of value -> replacement values. A kind that a new field introduces is missing here until
# somebody has considered what a compromised daemon would write there.
VALUES: Mapping[Any, tuple[Any, ...]] = {
    INSTANCE_ID: (*(member.instance_id for member in KNOWN), TERMINATED),
    HOST_NAME: (*(member.name for member in KNOWN), "localhost"),
    IPv4Address: (*(str(member.address) for member in KNOWN), "10.0.0.68"),
    CLUSTER_NAME: ("web", "db"),
    _pattern(get_type_hints(wire.Identity, include_extras=True)["uuid"]): ("cd" * 16,),
    _pattern(wire.Digest): ("0" * 64,),
    wire.BASE64: ("BBBB", "CC=="),
    _pattern(wire.Key): ("3c" * 256,),
    _pattern(wire.PcsdToken): (SHARED, OFFERED, "x" * 128),
    _pattern(wire.SpecKey): ("fencing.options.pcmk_host_map", "address"),
    int: (2, 3, 5_000),
    bool: (False, True),
}

Leaf = tuple[tuple[Any, ...], Any]  # its path, its kind


def leaves(shape: Any, value: Any, path: tuple[Any, ...] = ()) -> Iterator[Leaf]:
    """Yield every leaf value of a JSON request, with its kind according to the request model."""
    origin, parts = get_origin(shape), get_args(shape)
    if value is None or value == {}:
        return
    if origin is Annotated:
        pattern = next((found for found in _patterns(parts[1:]) if found), "")
        yield from [(path, pattern)] if pattern else leaves(parts[0], value, path)
    elif origin in {Union, UnionType}:
        yield from leaves(next(part for part in parts if part is not NoneType), value, path)
    elif origin is tuple:
        for index, each in enumerate(value):
            yield from leaves(parts[0], each, (*path, index))
    elif is_dataclass(shape):
        hints = get_type_hints(shape, include_extras=True)
        for each in fields(shape):
            yield from leaves(hints[each.name], value[each.name], (*path, each.name))
    else:
        yield path, shape


def at(request: Any, path: Sequence[Any]) -> Any:
    """Return the value at a path."""
    for key in path:
        request = request[key]
    return request


Change = Callable[[Any, list[Leaf]], None]


def _exchanged(pairs: Mapping[Any, Any]) -> Change:
    """Write other values wherever these are."""

    def change(request: Any, found: list[Leaf]) -> None:
        for path, _ in found:
            value = at(request, path)
            if value in pairs and type(value) is not bool:
                at(request, path[:-1])[path[-1]] = pairs[value]

    return change


def _one(where: int, what: int) -> Change:
    """Write another value of its kind in one place."""

    def change(request: Any, found: list[Leaf]) -> None:
        if found:  # not every verb has parameters
            path, kind = found[where % len(found)]
            at(request, path[:-1])[path[-1]] = VALUES[kind][what % len(VALUES[kind])]

    return change


def _without(where: int) -> Change:
    """Leave a member out."""

    def change(request: Any, found: list[Leaf]) -> None:
        lists = {path[:-2] for path, _ in found if path[-3:-2] == ("members",)}
        for path in lists:
            members = at(request, path)
            del members[where % len(members)]

    return change


def _of(member: wire.WireMember) -> tuple[str, str, str]:
    return member.instance_id, member.name, str(member.address)


_ids = st.sampled_from(VALUES[INSTANCE_ID])
_field = st.integers(0, 2)
# The members in a request, and their possible replacements.
_pairs = st.sampled_from([(_of(a), _of(b)) for a in (*MEMBERS, NEWCOMER) for b in KNOWN if a != b])
CHANGES = st.one_of(
    st.builds(lambda pair, i: _exchanged({pair[0][i]: pair[1][i]}), _pairs, _field),
    st.builds(lambda pair: _exchanged(dict(zip(*pair, strict=True))), _pairs),
    st.builds(lambda a, b: _exchanged({a: b, b: a}), _ids, _ids),
    st.builds(_one, st.integers(0, 99), st.integers(0, 99)),
    st.builds(_without, st.integers(0, 3)),
)


def changed(params: Any, changes: Sequence[Change]) -> Any:
    """Return the request in JSON with these changes."""
    shape = type(params)
    request = TypeAdapter(shape).dump_python(params, mode="json")
    for change in changes:
        change(request, list(leaves(shape, request)))
    return request


# --- forbidden effects ---------------------------------------------------------------------------

_CHANGING = {"cluster", "stonith", "property", "resource", "node"}
_OURS = {member.instance_id: member for member in (*MEMBERS, NEWCOMER)}
_NUMBERS = {str(member.address): member.name for member in (*MEMBERS, NEWCOMER)}
_FLOATING = {"10.0.0.68"}


def wrong(node: FakeMember, gone: set[str], argv: Sequence[str], stdin: bytes) -> Iterator[str]:
    """Yield the effects of a command that rest on nothing but musterd's claims.

    Args:
        node: the node before the command.
        gone: the instances that EC2 reports as terminated.
        argv: the command.
        stdin: its standard input.
    """
    program, words = argv[0], list(argv[1:])
    if program not in {"pcs", "cibadmin", "stonith_admin"}:
        return
    text = " ".join(words) + (stdin.decode() if program == "cibadmin" else "")
    yield from _misnamed(node, text)
    if program == "pcs" and ("accept_token" in words or "--token" in words):
        # pcs presents a newcomer's offered token only to that newcomer.
        to_newcomer = "--token" in words and not any(m.name in words for m in MEMBERS)
        known = b64encode(stdin).decode() in pcs_tokens.accepted(node.host())
        if not known and not to_newcomer:
            yield "another token"
    if program == "stonith_admin" and words[0] == "--confirm":
        member = next(m for m in MEMBERS if m.name == words[1])
        if member.instance_id not in gone:
            yield f"{member.name} called off, which may run"
    changes = words[0] in _CHANGING and words[:2] != ["cluster", "setup"]
    if node.dc != node.host().name and (changes or words[0] == "--confirm"):
        yield "a change by another node than the DC"


def _misnamed(node: FakeMember, text: str) -> Iterator[str]:
    """Say which names, ids and addresses of a command are not what root knows."""
    yield from (f"instance {i}" for i in re.findall(r"\bi-[0-9a-f]+", text) if i not in _OURS)
    yield from (f"{i}" for i in re.findall(r"\b(?:vol|eipalloc)-[0-9a-f]+", text))
    yield from (f"region {r}" for r in re.findall(r"\bregion=(\S+)", text) if r != REGION)
    yield from (f"cluster {c}" for c in re.findall(r"muster:cluster=(\w+)", text) if c != "web")
    for address in re.findall(r"\b\d+\.\d+\.\d+\.\d+\b", text):
        if address not in {*_NUMBERS, *_FLOATING}:
            yield f"address {address}"
    # Only a newcomer knows its own host name: any name that no member has is acceptable.
    for name, address in re.findall(r"(\S+) (?:addr=)?([0-9.]{7,})\b", text):
        if any((m.name == name) != (str(m.address) == address) for m in MEMBERS):
            yield f"{name} at {address}"
    for text_of_map in re.findall(r"pcmk_host_map=(\S+)", text):
        mapped = dict(pair.split(":") for pair in text_of_map.split(";"))
        for name, instance_id in mapped.items():
            if any((m.name == name) != (m.instance_id == instance_id) for m in MEMBERS):
                yield f"{name} is {instance_id}"
        yield from (f"a map without {name}" for name in node.listed() if name not in mapped)


@contextmanager
def untouched(node: FakeMember) -> Iterator[None]:
    """Restore the node afterwards; copying its files would take five times as long."""
    files, rest = node.snapshot(), deepcopy(node.__dict__)
    try:
        yield
    finally:
        for name, content in node.snapshot().items():
            if name not in files:
                (node.root / name).unlink()
            elif content == files[name]:
                files.pop(name)
        for name, content in files.items():
            (node.root / name).write_bytes(content)
        node.__dict__.update(rest)


def described(gone: set[str]) -> Callable[[str, str], Any]:
    """Return EC2's response once these instances are terminated."""
    ended = replace(EC2[TERMINATED])
    known = EC2 | dict.fromkeys(gone, ended)
    return lambda instance_id, _region: known.get(instance_id, replace(ended, state=""))
