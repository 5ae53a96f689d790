"""`[corosync]`: the totem, transport, compression and crypto options of corosync.conf.

An invalid option prevents Corosync from starting on every node, so all of them are validated before
a cluster is founded. Names and values are those of pcs 0.10 to 0.12.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.corosync import timeouts
from muster_common.corosync.corosync_conf import Section
from muster_common.corosync.timeouts import (
    CONSENSUS,
    OWN_COEFFICIENT,
    TOKEN_COEFFICIENT,
    real_token,
)
from muster_common.messages.message import Problem
from muster_common.messages.tables import corosync as messages
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Stage, Values
from muster_spec.cib.pcs import START_ALL, STOP_ALL, assignments, by_part, pairs, scalar
from muster_spec.cib.tracked import Fragment, nonempty
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.values import Options
from muster_spec.tables import corosync_defaults
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.quorum import OPTIONS as QUORUM_OPTIONS
from muster_spec.tables.quorum import quorum_options
from muster_spec.tables.sides import Sides
from muster_spec.tables.table import Table

_NUMBER = "a whole number"
_WORD = "a word, such as zlib"
_YES_OR_NO = ("yes", "no")
_IP_VERSIONS = ("ipv4", "ipv6", "ipv4-6", "ipv6-4")
_Allowed = str | tuple[str, ...]
KNET = "knet"
_FORMER_TOKEN = "10000"  # noqa: S105 - milliseconds
_TYPE = "type"
_TOTEM: Mapping[str, _Allowed] = {
    "block_unlisted_ips": _YES_OR_NO,
    **dict.fromkeys(
        (
            *("consensus", "downcheck", "fail_recv_const", "heartbeat_failures_allowed", "hold"),
            *("join", "max_messages", "max_network_delay", "merge", "miss_count_const"),
            *("send_join", "seqno_unchanged_const", "token_coefficient", "token_retransmit"),
            *("token_retransmits_before_loss_const", "window_size"),
        ),
        _NUMBER,
    ),
}
_TRANSPORTS: Mapping[str, Mapping[str, _Allowed]] = {
    KNET: {
        "ip_version": _IP_VERSIONS,
        "knet_pmtud_interval": _NUMBER,
        "link_mode": ("active", "passive", "rr"),
    },
    "udpu": {"ip_version": _IP_VERSIONS, "netmtu": _NUMBER},
}
_COMPRESSION: Mapping[str, _Allowed] = {"level": _NUMBER, "model": _WORD, "threshold": _NUMBER}
_CRYPTO: Mapping[str, _Allowed] = {
    "cipher": ("aes256", "aes192", "aes128", "none"),
    "hash": ("sha512", "sha384", "sha256", "sha1", "md5", "none"),
    "model": ("nss", "openssl"),
}
# pcs's defaults if neither is given. Given one, it leaves the others to Corosync, whose default is
# no encryption.
_USUAL_CRYPTO: Options = {"cipher": "aes256", "hash": "sha256"}
# How corosync.conf names these parts of its totem section (corosync.conf(5)).
_PREFIXES = {"compression": "knet_compression_", "crypto": "crypto_"}
# Corosync's defaults in milliseconds (corosync.conf(5)).
_USUAL_TIMES = {"token": "3000", "token_coefficient": str(timeouts.TOKEN_COEFFICIENT)}
_TOKEN = Place("corosync", "", Part.TOTEM, "token")
_RESTART = "corosync takes it only while the whole cluster is stopped"
_ENCRYPTION = tuple(Place("corosync", "", Part.CRYPTO, name) for name in _USUAL_CRYPTO)


class CorosyncTable(Table):
    """The options in corosync.conf, including those of `[quorum]`: one restart applies all."""

    keys = ("corosync",)
    kinds = ("corosync",)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        return at("corosync", *_validate(spec))

    def observe(
        self, spec: Spec, facts: Facts, cib: Element, conf: Section
    ) -> tuple[Values, Values]:
        live = live_values(conf)
        return wanted_of_formed(spec, live, facts.named), live

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        return (_key(place),)

    def section(self, place: Place, sides: Sides) -> str:
        return f"[{_key(place).rpartition('.')[0]}]"

    def update(self, owner: Owner, places: Collection[Place], sides: Sides) -> Iterator[PcsCommand]:
        changes = (
            (*_updating(part), *assignments(held, sides.of(owner)[0]))
            for part, held in by_part(places)
        )
        for argv in (STOP_ALL, *changes, START_ALL):
            yield PcsCommand(argv, _RESTART, owner, Stage.RESTART)

    def export(self, source: Source) -> Fragment:
        """Return the options that differ from the file that muster writes by default."""
        conf, totem = source.live.conf, source.conf.findall("totem")
        kind, usual = conf.get("totem", "transport") or KNET, wanted(source.spec)
        found: Fragment = nonempty(links=corosync_defaults.links(source))
        if kind != KNET:
            found["transport"] = {_TYPE: corosync_defaults.option(totem, "transport", kind)}
        unencrypted = dict.fromkeys(_ENCRYPTION, "none") if kind == KNET else {}
        for place, value in (unencrypted | live_values(conf)).items():
            name = f"{_PREFIXES.get(place.part, '')}{place.name}"
            read = corosync_defaults.option(totem, name, value)
            if usual.get(place) == value:
                source.implied.imply(read)
            elif place == _TOKEN:
                found["token_ms"] = read
            elif place.part != Part.QUORUM:
                found.setdefault(place.part.value, {})[place.name] = read
        corosync_defaults.imply(source)
        return {"corosync": found}


def _key(place: Place) -> str:
    """Return the dotted spec key of a value in corosync.conf."""
    if place == _TOKEN:
        return "corosync.token_ms"
    return f"{'' if place.part == Part.QUORUM else 'corosync.'}{place.part}.{place.name}"


def _updating(part: Part) -> tuple[str, ...]:
    if part == Part.QUORUM:
        return ("quorum", "update")
    return ("cluster", "config", "update", part.value)


def transport(spec: Spec) -> str:
    """Return Corosync's transport: `knet`, or `udpu`, which is not encrypted."""
    return scalar(spec.corosync.transport.get(_TYPE, KNET))


def setup(spec: Spec, link: Options) -> tuple[str, ...]:
    """Return the arguments of `pcs cluster setup` after the nodes.

    Args:
        spec: the wanted cluster; it is valid.
        link: options of each link, for knet.
    """
    own, kind = spec.corosync, transport(spec)
    parts: list[tuple[str, tuple[str, ...]]] = [("transport", (kind, *pairs(_transport(spec))))]
    if kind == KNET:
        parts += [
            *[("link", pairs(link))] * own.links,
            ("compression", pairs(own.compression)),
            ("crypto", pairs(_USUAL_CRYPTO | own.crypto if own.crypto else {})),
        ]
    parts += [
        ("totem", pairs(_totem(spec))),
        ("quorum", pairs(quorum_options(spec))),
    ]
    return tuple(word for name, words in parts if words for word in (name, *words))


def wanted(spec: Spec) -> dict[Place, str]:
    """Return the options of corosync.conf that follow from the spec."""
    own = spec.corosync
    parts: dict[Part, Options] = {
        Part.TOTEM: _totem(spec),
        Part.TRANSPORT: _transport(spec),
        Part.COMPRESSION: own.compression,
        Part.CRYPTO: _USUAL_CRYPTO | own.crypto if transport(spec) == KNET else {},
        Part.QUORUM: quorum_options(spec),
    }
    return {
        Place("corosync", "", part, name): scalar(value)
        for part, options in parts.items()
        for name, value in options.items()
    }


def wanted_of_formed(
    spec: Spec, live: Mapping[Place, str], named: Collection[str]
) -> dict[Place, str]:
    """Return `wanted` for a running cluster, which keeps the token timeout it was founded with.

    A stored corosync.conf may have Corosync's own `token_coefficient`, and with it a token of 10 s.
    Neither is drift, unless the spec sets it (`named`).
    """
    found, growing = wanted(spec), Place("corosync", "", Part.TOTEM, "token_coefficient")
    usual = str(TOKEN_COEFFICIENT)
    if growing.name not in spec.corosync.totem and live.get(growing) == usual:
        found[growing] = usual
        token = replace(growing, name="token")
        if "corosync.token_ms" not in named and live.get(token) == _FORMER_TOKEN:
            found[token] = _FORMER_TOKEN
    for place in _ENCRYPTION:  # Corosync's default is none
        if found.get(place) == "none" and place not in live:
            del found[place]
    return found


def live_values(conf: Section) -> dict[Place, str]:
    """Return the options in a corosync.conf that the spec can set."""
    totem, votes = (
        {name: value for section in conf.all(part) for name, value in section.values.items()}
        for part in ("totem", "quorum")
    )
    found = written(_USUAL_TIMES | totem, votes)
    if totem.get("transport", KNET) == KNET:
        return found
    # Only knet encrypts: with another transport, "none" is the same as no option.
    return {p: value for p, value in found.items() if p not in _ENCRYPTION or value != "none"}


def written(totem: Mapping[str, str], quorum: Mapping[str, str]) -> dict[Place, str]:
    """Return the options of two sections of corosync.conf that the spec can set.

    Args:
        totem: the section of this name.
        quorum: the section of this name.
    """
    found = {
        Place("corosync", "", part, name): totem[f"{_PREFIXES.get(part, '')}{name}"]
        for part, names in (
            (Part.TOTEM, ("token", *_TOTEM)),
            (Part.TRANSPORT, {name for known in _TRANSPORTS.values() for name in known}),
            (Part.COMPRESSION, _COMPRESSION),
            (Part.CRYPTO, _CRYPTO),
        )
        for name in names
        if f"{_PREFIXES.get(part, '')}{name}" in totem
    }
    return found | {
        Place("corosync", "", Part.QUORUM, name): quorum[name]
        for name in QUORUM_OPTIONS
        if name in quorum
    }


def _totem(spec: Spec) -> Options:
    own = spec.corosync
    return {"token": own.token_ms, "token_coefficient": OWN_COEFFICIENT, **own.totem}


def _transport(spec: Spec) -> Options:
    return {name: value for name, value in spec.corosync.transport.items() if name != _TYPE}


def _validate(spec: Spec) -> Iterator[Problem]:
    own, kind = spec.corosync, transport(spec)
    if kind not in _TRANSPORTS:
        problem = messages.COROSYNC_VALUE_INVALID(
            table="transport", name=_TYPE, value=repr(kind), allowed=" or ".join(_TRANSPORTS)
        )
        yield from at(f"transport.{_TYPE}", problem)
    for table, options, known in (
        ("totem", own.totem, _TOTEM),
        ("transport", _transport(spec), _TRANSPORTS.get(kind)),
        ("compression", own.compression, _COMPRESSION),
        ("crypto", own.crypto, _CRYPTO),
    ):
        for name, value in options.items():
            if known is not None and (invalid := _invalid(table, name, scalar(value), known)):
                yield from at(f"{table}.{name}", invalid)
    for key, what, used in (
        ("compression", "compression", own.compression),
        ("crypto", "crypto", own.crypto),
        ("links", "several links", own.links > 1),
    ):
        if used and kind in _TRANSPORTS and kind != KNET:
            yield from at(key, messages.COROSYNC_KNET_ONLY(what=what, transport=kind))
    crypto = _USUAL_CRYPTO | own.crypto
    if crypto["hash"] == "none" and crypto["cipher"] != "none":
        yield from at("crypto.hash", messages.COROSYNC_CRYPTO_HALF())
    yield from at("totem.consensus", *_short_consensus(spec))


def _invalid(table: str, name: str, text: str, known: Mapping[str, _Allowed]) -> Problem | None:
    if (table, name) == ("totem", "token"):
        why, fix = "muster derives other timeouts from it", "set token_ms in [corosync] instead"
        return messages.COROSYNC_OPTION_NOT_SETTABLE(table=table, name=name, why=why, fix=fix)
    if name not in known:
        names = ", ".join(sorted(known))
        return messages.COROSYNC_OPTION_UNKNOWN(table=table, name=repr(name), known=names)
    allowed = known[name]
    if isinstance(allowed, tuple):
        valid, allowed = text in allowed, " or ".join(allowed)
    else:
        pattern = r"\d{1,9}" if allowed == _NUMBER else r"[a-z][a-z0-9]{0,31}"
        valid = re.fullmatch(pattern, text) is not None
    if valid:
        return None
    return messages.COROSYNC_VALUE_INVALID(
        table=table, name=name, value=repr(text), allowed=allowed
    )


def _short_consensus(spec: Spec) -> Iterator[Problem]:
    """Yield a problem for a consensus below Corosync's minimum (corosync.conf(5))."""
    options, size = spec.corosync.totem, spec.cluster.size
    texts = (scalar(options.get(name, "")) for name in ("consensus", "token_coefficient"))
    consensus, coefficient = (int(text) if text.isdecimal() else None for text in texts)
    if consensus is None:
        return
    growing = OWN_COEFFICIENT if coefficient is None else coefficient
    token = real_token(spec.corosync.token_ms, size, growing)
    if consensus < CONSENSUS * token:
        yield messages.COROSYNC_CONSENSUS_SHORT(
            consensus=consensus, token=f"{token:.0f}", size=size, least=f"{CONSENSUS * token:.0f}"
        )
