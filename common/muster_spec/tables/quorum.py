"""`[quorum]`: votequorum options and the quorum device.

The options are written and compared by `corosync`, with the rest of corosync.conf.
"""

from collections.abc import Iterator
from dataclasses import replace
from xml.etree.ElementTree import Element

from muster_common.corosync import corosync_conf
from muster_common.corosync.corosync_conf import Section
from muster_common.messages.message import Problem
from muster_common.messages.tables import quorum as messages
from muster_common.model.config_diff import Owner, Part, PcsCommand, Place, Scope, Values
from muster_spec.cib.tracked import Fragment, Read, Reading, read_attribute
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.values import Options
from muster_spec.tables.checks import at
from muster_spec.tables.facts import Facts
from muster_spec.tables.fencing import stonith
from muster_spec.tables.live import Source
from muster_spec.tables.sides import Sides
from muster_spec.tables.table import WholeTable

OPTIONS = ("auto_tie_breaker", "last_man_standing", "last_man_standing_window", "wait_for_all")
DEVICE = Owner("quorum device", "model net")  # no CIB id contains a space
_NEVER_WAITS = ("wait_for_all", False)  # another option's false is Corosync's default


class QuorumTable(WholeTable):
    """The quorum options, and the quorum device as its only entry."""

    keys = ("quorum",)
    kinds = (DEVICE.kind,)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        own = spec.quorum
        if own.device is not None:
            for name in sorted(quorum_options(spec).keys() - {"wait_for_all"}):
                yield from at(f"quorum.{name}", messages.QUORUM_WITH_DEVICE(name=name))
        if own.wait_for_all is False and stonith.is_pair(spec, spec.cluster.size):
            yield from at("quorum.wait_for_all", messages.QUORUM_NEVER_WAITS())
        if own.last_man_standing_window is not None and not own.last_man_standing:
            yield from at("quorum.last_man_standing_window", messages.QUORUM_WINDOW_UNUSED())

    def create(self, spec: Spec, facts: Facts) -> tuple[PcsCommand, ...]:
        return device_commands(spec)

    def read(self, cib: Element) -> Iterator[tuple[Place, str]]:
        return iter(())  # the device is in corosync.conf

    def observe(
        self, spec: Spec, facts: Facts, cib: Element, conf: Section
    ) -> tuple[Values, Values]:
        own = spec.quorum.device
        wanted = device_place(own.host, own.algorithm) if own is not None else {}
        return wanted, device_place(*corosync_conf.device(conf))

    def sources(self, place: Place, sides: Sides) -> tuple[str, ...]:
        return ("quorum.device",)

    def heading(self) -> str:
        return "device of [quorum]"

    def delete(self, owner: Owner) -> tuple[str, ...]:
        return ("quorum", "device", "delete")

    def export(self, source: Source) -> Fragment:
        found: Fragment = {}
        for quorum in source.conf.iterfind("quorum"):
            source.implied.mark(quorum, "provider", "two_node")  # pcs writes these itself
            for device in quorum.iterfind("device[net]"):
                found["device"] = _exported_device(device, device.findall("net")[0])
            for name in (each for each in OPTIONS if each in quorum.attrib):
                read = read_attribute(quorum, name)
                is_switch = not name.endswith("_window")
                found[name] = replace(read, value=read.value == 1) if is_switch else read
        return {"quorum": found}


def quorum_options(spec: Spec) -> Options:
    """Return the options of `pcs quorum update` that the spec sets."""
    given = ((name, getattr(spec.quorum, name)) for name in OPTIONS)
    return {name: int(value) for name, value in given if value or (name, value) == _NEVER_WAITS}


def device_commands(spec: Spec) -> tuple[PcsCommand, ...]:
    """Return the command that adds the quorum device, if there is one, to a running cluster.

    pcs issues each node a certificate for it, so pcs must be authenticated to the device's host.
    """
    own = spec.quorum.device
    if own is None:
        return ()
    argv = _adding(own.host, own.algorithm)
    return (PcsCommand(argv, "[quorum] device of the spec", DEVICE, scope=Scope.RUNNING),)


def device_place(host: str, algorithm: str) -> dict[Place, str]:
    """Return the value by which quorum devices are compared."""
    return {Place(*DEVICE, Part.WHOLE): f"host={host} algorithm={algorithm}"} if host else {}


def _adding(host: str, algorithm: str) -> tuple[str, ...]:
    return ("quorum", "device", "add", "model", "net", f"host={host}", f"algorithm={algorithm}")


def _exported_device(device: Element, net: Element) -> Read:
    reading = Reading()
    host, algorithm = reading.get(net, "host"), reading.get(net, "algorithm", "ffsplit")
    # pcs gives the device one vote with ffsplit; with lms Corosync chooses.
    usual = (algorithm, device.get("votes")) == ("ffsplit", "1")
    reading.mark(device, "model", *(("votes",) if usual else ()))
    return reading.of(net, {"host": host, "algorithm": algorithm})
