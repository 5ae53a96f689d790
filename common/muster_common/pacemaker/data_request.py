"""How a drill has its token written and read, and files looked at, on another member (ADR 62).

The request names resources. The member finds their directories and ports in its own CIB.
"""

import re
from collections.abc import Iterator
from enum import StrEnum
from pathlib import PurePosixPath
from typing import NamedTuple
from urllib.parse import quote, unquote
from xml.etree.ElementTree import Element

from muster_common.pacemaker import crm_mon, file_usage, kill_request
from muster_common.pacemaker.cib_reader import pairs
from muster_common.postgresql import options as postgresql_options

FILESYSTEM = "ocf:heartbeat:Filesystem"
FILE = ".muster-drill"  # not a directory, which MariaDB would take for a database
PATIENCE = 20  # seconds for the work on one request
TOKEN = "[0-9a-f]{16}"  # noqa: S105 - a pattern
NO_DRILL = "0" * 16  # the token of a supervisor's own request, which gets no reply
_VOLATILE = {"ramfs", "tmpfs"}
_LONGEST = 300  # characters of an error in a reply


class Verb(StrEnum):
    """What is asked. All members answer `HELLO`, and name `LOOK` in the detail of that reply."""

    HELLO = "hello"
    WRITE = "write"
    READ = "read"
    REMOVE = "remove"
    LOOK = "look"


class Answer(StrEnum):
    """How a request ended. `DENIED` says nothing against the disk or the data."""

    DONE = "done"
    MISSING = "missing"
    DENIED = "denied"
    FAILED = "failed"


class Store(NamedTuple):
    """A resource that keeps data: a mounted directory, or else a PostgreSQL server on a port."""

    resource: str
    directory: str = ""
    port: str = ""

    @property
    def place(self) -> str:
        """Its name for the user."""
        return self.directory or f"the database {self.resource}"


class Request(NamedTuple):
    """A request to one node. Performing it twice changes nothing.

    Attributes:
        resources: the stores; for `LOOK`, all primitives of the service.
        paths: for `LOOK`, the files that the service has used before.
    """

    verb: Verb
    token: str
    node: str = ""
    resources: tuple[str, ...] = ()
    paths: tuple[str, ...] = ()

    def format(self, now: float) -> str:
        """Return the attribute's value; `now` is in seconds since 1970."""
        text = ":".join((self.verb, self.token, self.node, ",".join(self.resources)))
        if self.paths:
            text += f":{file_usage.format_paths(self.paths)}"
        return kill_request.format_request(text, now)

    @classmethod
    def parse(cls, value: str, now: float) -> "Request | None":
        """Return the request; None if it has expired, or is not understood."""
        form = rf"({'|'.join(Verb)}):({TOKEN}):([\w.-]*):([\w.,-]*)(?::({file_usage.PACKED}))?"
        found = re.fullmatch(form, kill_request.parse_request(value, now))
        if found is None:
            return None
        try:
            paths = file_usage.parse_paths(found[5]) if found[5] else ()
        except ValueError:
            return None
        resources = tuple(filter(None, found[4].split(",")))
        return cls(Verb(found[1]), found[2], found[3], resources, paths)


class Reply(NamedTuple):
    """An answer, and the place or the error that it is about, or the `FileUsage` for `LOOK`."""

    answer: Answer
    detail: str = ""

    def format(self, request: str) -> str:
        """Return the attribute's value, for that of a request."""
        detail = self.detail if self.answer is Answer.DONE else self.detail[:_LONGEST]
        return f"{_name(request)}:{self.answer}:{quote(detail, errors='replace')}"

    @classmethod
    def parse(cls, value: str, request: str) -> "Reply | None":
        """Return the reply; None if it is to another request."""
        found = re.fullmatch(rf"{re.escape(_name(request))}:({'|'.join(Answer)}):(.*)", value)
        return cls(Answer(found[1]), unquote(found[2])) if found else None


def stores(cib: Element) -> list[Store]:
    """Return the databases, and the writable mounts that run on one node.

    A mount whose directories are bound elsewhere is left out: its root may belong to others.
    """
    found = dict(_candidates(cib))
    return [
        store
        for store in found
        if not store.directory
        or not any(
            other != store and PurePosixPath(device).is_relative_to(store.directory)
            for other, device in found.items()
        )
    ]


def held(status: Element, node: str) -> frozenset[str]:
    """Return the mounts and primaries that work on a node, under Pacemaker's control."""
    roles = {FILESYSTEM: "Started", postgresql_options.AGENT: "Promoted"}
    return frozenset(
        each.primitive
        for each in crm_mon.resources(status)
        if node in each.nodes and each.managed and not each.failed
        if each.role == roles.get(each.agent)
    )


def _name(request: str) -> str:
    return ":".join(request.split(":")[:3])  # the expiry, the verb and the token


def _candidates(cib: Element) -> Iterator[tuple[Store, str]]:
    """Yield each store with its device."""
    for top in cib.iterfind("configuration/resources/*"):
        for each in top.iter("primitive") if top.tag != "bundle" else ():
            name, agent = each.get("id", ""), kill_request.agent_of(each)
            options = pairs(each, "instance_attributes")
            if agent == postgresql_options.AGENT:
                yield Store(name, port=options.get("port") or str(postgresql_options.PORT)), ""
            elif (
                agent == FILESYSTEM
                and top.tag in {"group", "primitive"}
                and options.get("directory", "").startswith("/")
                and options.get("fstype") not in _VOLATILE
                and "ro" not in options.get("options", "").split(",")
            ):
                yield Store(name, options["directory"]), options.get("device", "")
