"""Clearing a failure: the commands, and the CIBs that Pacemaker's scheduler sees afterwards."""

from collections.abc import Iterable, Iterator
from copy import deepcopy
from xml.etree.ElementTree import Element, SubElement

from muster_common.model.reports.retries import Outlook
from muster_common.pacemaker import live
from muster_common.pacemaker.attributes import SCORE_PREFIX
from muster_supervisor.retry.failures import Entry, Failure

_PAIRS = "transient_attributes/instance_attributes"
_HISTORIES = "lrm/lrm_resources"


def commands(failure: Failure) -> Iterator[live.Command]:
    """Yield the commands that clear a failure."""
    if failure.needs_probe:
        for name in failure.parts:
            yield live.cleanup(name, failure.node, alone=True)
        return
    # What the expiry of a failure does; no tool offers it. The call id spares a newer failure.
    for entry in failure.entries:
        history = f"//node_state[@uname='{failure.node}']//lrm_resource[@id='{entry.resource}']"
        path = f"{history}/lrm_rsc_op[@id='{entry.id}'][@call-id='{entry.call}']"
        yield live.delete_at(path)
        if monitor := _rescheduled(entry):
            yield live.delete_at(f"{history}/lrm_rsc_op[@id='{monitor}']")
    for each in failure.attributes:
        yield live.set_attribute(failure.node, each.name, None, transient=True)


def _rescheduled(entry: Entry) -> str:
    """Return the id of an ignored monitor. It reports only changes, and may still be failing."""
    recurring = entry.ignored and entry.interval > 0
    return f"{entry.resource}_{entry.action}_{entry.interval}" if recurring else ""


def cleared(cib: Element, failures: Iterable[Failure]) -> Element:
    """Return the CIB after the `commands` of these failures."""
    result = _with_own_status(cib)
    for failure in failures:
        state = _node_state(result, failure.node)
        names = {each.name for each in failure.attributes}
        for pairs in state.iterfind(_PAIRS):
            pairs[:] = [each for each in pairs if each.get("name") not in names]
        for entry in failure.entries:
            for histories in state.iterfind(_HISTORIES):
                for history in histories.findall(f"lrm_resource[@id='{entry.resource}']"):
                    gone = {entry.id, _rescheduled(entry)}
                    history[:] = [each for each in history if each.get("id") not in gone]
                    if failure.needs_probe:
                        histories.remove(history)
        if failure.outlook is Outlook.RETRY and not failure.runs_here:
            _assume_promotion_score(result, failure)
    return result


def failed_again(cib: Element, failures: Iterable[Failure]) -> Element | None:
    """Return the CIB in which the probes and starts after a cleanup have failed; None without any.

    Until its stop, Pacemaker takes such a resource for active on that node.
    """
    result, changed = _with_own_status(cib), False
    for failure in (each for each in failures if each.needs_probe):
        state = _node_state(result, failure.node)
        for entry in {each.resource: each for each in failure.entries}.values():
            is_probe = (entry.action, entry.interval) == ("monitor", 0)
            if is_probe or failure.outlook is Outlook.RETRY:
                for history in state.iterfind(f"{_HISTORIES}/*[@id='{entry.resource}']"):
                    _fail(history, entry, is_probe=is_probe)
                    changed = True
    return result if changed else None


def _fail(history: Element, entry: Entry, *, is_probe: bool) -> None:
    """Reduce a history to a failed probe or start. The digests of its parameters stay."""
    action, expected = ("monitor", 7) if is_probe else ("start", 0)
    code = entry.code if entry.action == action else "1"
    [failed] = history[:] = history.findall(f"*[@id='{entry.id}']")
    key = f"1:1:{expected}:{failed.get('transition-key', '').rpartition(':')[2]}"
    failed.attrib |= {"operation": action, "operation_key": f"{entry.resource}_{action}_0"}
    failed.attrib |= {"interval": "0", "rc-code": code, "transition-key": key}


def _assume_promotion_score(cib: Element, failure: Failure) -> None:
    """Give a stopped instance the score of its peers: its agent sets one only once it runs."""
    name = SCORE_PREFIX + failure.resource
    path = f"{_PAIRS}/nvpair[@name='{name}']"
    values = (each.get("value", "") for each in cib.iterfind(f"status/node_state/{path}"))
    scores = sorted(int(each) for each in values if each.isdecimal() and int(each) > 0)
    state = _node_state(cib, failure.node)
    if scores:
        assumed = scores[-2:][0]  # the best one is the promoted instance's
        for pairs in state.iterfind(_PAIRS):
            pairs[:] = [each for each in pairs if each.get("name") != name]
            SubElement(
                pairs, "nvpair", id=f"{pairs.get('id')}-{name}", name=name, value=str(assumed)
            )


def _with_own_status(cib: Element) -> Element:
    result = Element(cib.tag, cib.attrib)
    result.extend(deepcopy(each) if each.tag == "status" else each for each in cib)
    return result


def _node_state(cib: Element, node: str) -> Element:
    return next(each for each in cib.iterfind("status/node_state") if each.get("uname") == node)
