"""The parts of corosync.conf that pcs and muster write without a key in the spec."""

import re
from xml.etree.ElementTree import Element

from muster_spec.cib.tracked import Read, Reading, read_attribute
from muster_spec.spec.sections.values import Options
from muster_spec.tables.live import Source

_LOGGING = {"to_logfile": "yes", "to_syslog": "yes", "timestamp": "on"}
_LOG_FILES = frozenset({"/var/log/corosync/corosync.log", "/var/log/cluster/corosync.log"})
# A link counts as up after two answered pings (corosync.conf(5), knet_pong_count), and Corosync
# pings every token / 4, which would delay the first membership by seconds.
_PING_INTERVAL = 500  # milliseconds, at most


def link_options(token: int) -> Options:
    """Return the options of each knet link; pcs requires the timeout beside the interval."""
    return {"ping_interval": min(_PING_INTERVAL, token // 4), "ping_timeout": token // 2}


def option(sections: list[Element], name: str, default: str) -> Read:
    """Return the value in force of an option, which is the last one, or else Corosync's default."""
    having = [each for each in sections if name in each.attrib]
    return read_attribute(having[-1] if having else Element("default", {name: default}), name)


def links(source: Source) -> Read | None:
    """Return the number of links if there are several; their addresses come from EC2."""
    reading, most = Reading(), 1
    for node in source.conf.iterfind("nodelist/node"):
        rings = [name for name in node.attrib if re.fullmatch(r"ring\d+_addr", name)]
        reading.mark(node, *rings)
        most = max(most, len(rings))
    return reading.of(source.conf, most) if most > 1 else None


def imply(source: Source) -> None:
    """Mark the options that a cluster formed by muster has too."""
    token = source.live.conf.get("totem", "token")
    link = link_options(int(token)) if token.isdecimal() else {}
    unencrypted = source.live.conf.get("totem", "transport") not in {"", "knet"}
    totem = {"transport": "knet"}
    totem |= {"crypto_cipher": "none", "crypto_hash": "none"} if unencrypted else {}
    for path, always, usual in (
        ("totem", ("version", "cluster_name", "cluster_uuid"), totem),
        ("totem/interface", ("linknumber",), {f"knet_{k}": str(v) for k, v in link.items()}),
        ("nodelist/node", ("name", "nodeid", "ring0_addr"), {"quorum_votes": "1"}),
        ("logging", (), _LOGGING),
    ):
        for each in source.conf.iterfind(path):
            same = (name for name, value in usual.items() if each.get(name) == value)
            source.implied.mark(each, *always, *same)
            if each.get("logfile") in _LOG_FILES:
                source.implied.mark(each, "logfile")
