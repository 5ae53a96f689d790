"""`[corosync]` and `[quorum]`: arguments of pcs, the values to compare, and what pcs refuses.

Corosync reads them when it starts, and a wrong one keeps every node from starting: so all of them
are checked before a cluster is founded. Names and values are those of pcs 0.10 to 0.12.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from muster_common import spec_keys
from muster_common.corosync_timeouts import (
    CONSENSUS,
    OWN_COEFFICIENT,
    TOKEN_COEFFICIENT,
    real_token,
)
from muster_common.messages.cluster import settings as messages
from muster_common.messages.message import Problem
from muster_common.model.config_diff import PcsCommand, Place
from muster_common.pacemaker_config import stonith
from muster_common.pacemaker_config.pcs_arguments import pairs, scalar
from muster_common.spec.schema import Options, Spec

_NUMBER = "a whole number"
_WORD = "a word, such as zlib"
_YES_OR_NO = ("yes", "no")
_IP_VERSIONS = ("ipv4", "ipv6", "ipv4-6", "ipv6-4")
_Allowed = str | tuple[str, ...]
ALGORITHMS = frozenset({"ffsplit", "lms"})  # of a quorum device, as far as the spec has them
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
# What pcs writes without any; with one of them it leaves the others to Corosync, which encrypts
# nothing by itself.
_USUAL_CRYPTO: Options = {"cipher": "aes256", "hash": "sha256"}
# How corosync.conf names these parts of its totem section (corosync.conf(5)).
_PREFIXES = {"compression": "knet_compression_", "crypto": "crypto_"}
_QUORUM = ("auto_tie_breaker", "last_man_standing", "last_man_standing_window", "wait_for_all")

_NEVER_WAITS = ("wait_for_all", False)  # another option's false is Corosync's default


def transport(spec: Spec) -> str:
    """Return how Corosync's nodes talk to each other: `knet`, or `udpu` without encryption."""
    return scalar(spec.corosync.transport.get(_TYPE, KNET))


def setup(spec: Spec, link: Options) -> tuple[str, ...]:
    """Return the arguments of `pcs cluster setup` after the nodes.

    Args:
        spec: the wanted cluster; `refusals` has found nothing.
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


def quorum_options(spec: Spec) -> Options:
    """Return the options of `pcs quorum update` that the spec sets."""
    given = ((name, getattr(spec.quorum, name)) for name in _QUORUM)
    return {name: int(value) for name, value in given if value or (name, value) == _NEVER_WAITS}


def wanted(spec: Spec) -> dict[Place, str]:
    """Return the values of corosync.conf that follow from the spec."""
    own, device = spec.corosync, spec.quorum.device
    crypto = _USUAL_CRYPTO | own.crypto if transport(spec) == KNET else {}
    tables: dict[str, Options] = {
        "totem": _totem(spec),
        "transport": _transport(spec),
        "compression": own.compression,
        "crypto": crypto,
        "quorum": quorum_options(spec),
    }
    return {
        Place("corosync", "", part, name): scalar(value)
        for part, options in tables.items()
        for name, value in options.items()
    } | (device_place(device.host, device.algorithm) if device is not None else {})


def wanted_of_formed(
    spec: Spec, live: Mapping[Place, str], named: Collection[str]
) -> dict[Place, str]:
    """Return the same for a running cluster, which keeps the token time it was founded with.

    Clusters from before 0.1.0, and those made by hand, have Corosync's `token_coefficient`; the
    former also have a token of 10 s. Neither is drift, unless the spec sets it (`named`).
    """
    found, growing = wanted(spec), Place("corosync", "", "totem", "token_coefficient")
    usual = str(TOKEN_COEFFICIENT)
    if growing.name not in spec.corosync.totem and live.get(growing) == usual:
        found[growing] = usual
        token = replace(growing, name="token")
        if "corosync.token_ms" not in named and live.get(token) == _FORMER_TOKEN:
            found[token] = _FORMER_TOKEN
    return found


def written(totem: Mapping[str, str], quorum: Mapping[str, str]) -> dict[Place, str]:
    """Return the values of corosync.conf that the spec can set.

    Args:
        totem: the section of this name.
        quorum: the section of this name.
    """
    found = {
        Place("corosync", "", part, name): totem[f"{_PREFIXES.get(part, '')}{name}"]
        for part, names in (
            ("totem", ("token", *_TOTEM)),
            ("transport", {name for known in _TRANSPORTS.values() for name in known}),
            ("compression", _COMPRESSION),
            ("crypto", _CRYPTO),
        )
        for name in names
        if f"{_PREFIXES.get(part, '')}{name}" in totem
    }
    return found | {
        Place("corosync", "", "quorum", name): quorum[name] for name in _QUORUM if name in quorum
    }


def device(spec: Spec) -> tuple[PcsCommand, ...]:
    """Return the command that adds the quorum device to a running cluster, if there is to be one.

    pcs gives every node a certificate for it, for which it must know the host.
    """
    own = spec.quorum.device
    if own is None:
        return ()
    options = (f"host={own.host}", f"algorithm={own.algorithm}")
    command = ("quorum", "device", "add", "model", "net", *options)
    return (PcsCommand(command, "[quorum] device of the spec"),)


def device_place(host: str, algorithm: str) -> dict[Place, str]:
    """Return the value by which quorum devices are compared."""
    value = f"host={host} algorithm={algorithm}"
    return {Place(spec_keys.DEVICE, "model net", "agent"): value} if host else {}


def refusals(spec: Spec) -> tuple[Problem, ...]:
    """Return what pcs or Corosync would not take; empty when they do."""
    own, kind = spec.corosync, transport(spec)
    if kind not in _TRANSPORTS:
        allowed = " or ".join(_TRANSPORTS)
        value = repr(kind)
        return (
            messages.COROSYNC_VALUE_INVALID(
                table="transport", name=_TYPE, value=value, allowed=allowed
            ),
        )
    found = [
        *_refused("totem", own.totem, _TOTEM),
        *_refused("transport", _transport(spec), _TRANSPORTS[kind]),
        *_refused("compression", own.compression, _COMPRESSION),
        *_refused("crypto", own.crypto, _CRYPTO),
    ]
    if kind != KNET:
        found += (
            messages.COROSYNC_KNET_ONLY(what=what, transport=kind)
            for what, there in (
                ("compression", own.compression),
                ("crypto", own.crypto),
                ("several links", own.links > 1),
            )
            if there
        )
    crypto = _USUAL_CRYPTO | own.crypto
    if crypto["hash"] == "none" and crypto["cipher"] != "none":
        found.append(messages.COROSYNC_CRYPTO_HALF())
    return (*found, *_short_consensus(spec), *_refused_quorum(spec))


def _totem(spec: Spec) -> Options:
    own = spec.corosync
    return {"token": own.token_ms, "token_coefficient": OWN_COEFFICIENT, **own.totem}


def _transport(spec: Spec) -> Options:
    return {name: value for name, value in spec.corosync.transport.items() if name != _TYPE}


def _refused(table: str, options: Options, known: Mapping[str, _Allowed]) -> Iterator[Problem]:
    for name, value in options.items():
        if (table, name) == ("totem", "token"):
            yield messages.COROSYNC_OPTION_NOT_SETTABLE(
                table=table,
                name=name,
                why="muster calculates other times from it",
                fix="write it as token_ms into [corosync]",
            )
            continue
        if name not in known:
            yield messages.COROSYNC_OPTION_UNKNOWN(
                table=table, name=repr(name), known=", ".join(sorted(known))
            )
            continue
        allowed, text = known[name], scalar(value)
        fits = (
            text in allowed
            if isinstance(allowed, tuple)
            else re.fullmatch(r"\d{1,9}" if allowed == _NUMBER else r"[a-z][a-z0-9]{0,31}", text)
        )
        if not fits:
            told = " or ".join(allowed) if isinstance(allowed, tuple) else allowed
            yield messages.COROSYNC_VALUE_INVALID(
                table=table, name=name, value=repr(text), allowed=told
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


def _refused_quorum(spec: Spec) -> Iterator[Problem]:
    own = spec.quorum
    if own.device is not None:
        options = quorum_options(spec).keys() - {"wait_for_all"}
        yield from (messages.QUORUM_WITH_DEVICE(name=name) for name in sorted(options))
    if own.wait_for_all is False and stonith.is_pair(spec, spec.cluster.size):
        yield messages.QUORUM_NEVER_WAITS()
    if own.last_man_standing_window is not None and not own.last_man_standing:
        yield messages.QUORUM_WINDOW_UNUSED()
