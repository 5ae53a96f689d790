"""Failures of Pacemaker's tools. tests/lab/scheduler runs the real scheduler."""

import subprocess
import sys
from pathlib import Path
from xml.etree.ElementTree import Element

import pytest

import source_tree
from muster_common.errors import HelperError
from muster_common.host.runner import RunResult
from muster_common.messages.cluster.running import COMMAND_FAILED, STATE_NOT_SHOWN
from muster_common.pacemaker import live

STARTS = """<r><actions><rsc_action action="start" resource="web" node="a"/></actions>
<status code="0"/></r>"""


def answering(*results):
    left = list(results)
    return lambda *_, **__: left.pop(0)


@pytest.mark.parametrize("result", [RunResult(102, "<r/>", "refused"), RunResult(0, "<r", "")])
def test_failed_query_raises_the_callers_error(result):
    with pytest.raises(HelperError) as default:
        live.Tools(answering(result), 1).cib()
    with pytest.raises(HelperError) as own:
        live.Tools(answering(result), 1, live.failing_with(STATE_NOT_SHOWN())).status()
    assert (default.value.code, own.value.code) == (COMMAND_FAILED.code, STATE_NOT_SHOWN.code)


def test_failure_in_xml_is_reported_without_markup():
    document = Path(__file__).with_name("crm_mon-not-connected.xml").read_text()
    for output in (document, '<r><status code="102" message="Not connected"/></r>'):
        tools = live.Tools(answering(RunResult(102, output, "")), 1, lambda _, why: OSError(why))
        with pytest.raises(OSError, match=r"^[^<]*(?i:connect)[^<]*$"):
            tools.status()


def test_only_none_deletes_an_attribute():
    assert live.set_attribute("a", "x", "")[-2:] == ("--update", "")
    assert live.publish("x", "")[-1] == "--update="
    assert live.set_attribute("a", "x", None)[-1] == live.publish("x", None)[-1] == "--delete"


def test_negative_score_is_not_an_option():
    assert "-INFINITY" not in live.set_attribute("a", "master-db", "-INFINITY")


def test_no_patch_follows_an_equal_or_failed_comparison():
    assert not live.Tools(answering(RunResult(0, "", "")), 1).push_difference("a", "b")
    with pytest.raises(HelperError):
        live.Tools(answering(RunResult(1, "", "cannot parse")), 1).push_difference("a", "b")


def test_simulation_that_saves_nothing_is_not_taken_for_no_change():
    with pytest.raises(HelperError):
        live.Tools(answering(RunResult(0, STARTS, "")), 1).settle(Element("cib"))


def test_unfinished_simulation_of_a_loss_fails():
    def copy_input(argv, *, stdin, **_):
        Path(argv[-1].removeprefix("--save-output=")).write_bytes(stdin)
        return RunResult(0, "Current cluster status", "")

    with pytest.raises(HelperError):
        live.Tools(copy_input, 1).after_loss(b"<cib/>", down=["a"], up=[])


def test_import_loads_neither_the_xml_parser_nor_the_catalogue():
    code = f"import sys; sys.path[:0] = {source_tree.SYS_PATH}; import {live.__name__}"
    command = [sys.executable, "-IS", "-c", f"{code}; print(*sys.modules)"]
    loaded = set(subprocess.check_output(command, text=True).split())
    assert live.__name__ in loaded
    assert loaded & {"xml", "typing", "subprocess", "muster_common.messages"} == set()
