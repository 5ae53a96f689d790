"""Emulates a Systems Manager Automation runbook with boto3's real clients.

Source: Systems Manager user guide, "Systems Manager Automation actions reference". Only the actions
of the shipped runbook are supported, and any failure aborts it.
"""

import re
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from uuid import uuid4

import boto3
import yaml  # type: ignore[import-untyped]  # it ships no types
from botocore import xform_name

POLL = 0.02  # seconds
_SELECTOR = re.compile(r"\.(\w+)|\[(\d+)\]")


def play(path: Path, parameters: Mapping[str, str]) -> dict[str, str]:
    """Run every step in order; return the values of the parameters and step outputs."""
    runbook = yaml.safe_load(path.read_text(encoding="utf-8"))
    declared = runbook["parameters"]
    assert parameters.keys() <= declared.keys()
    for name, value in parameters.items():
        assert re.search(declared[name].get("allowedPattern", ""), value)
    values = {"automation:EXECUTION_ID": str(uuid4()), **parameters}
    for step in runbook["mainSteps"]:
        inputs = _filled(step["inputs"], values)
        match step["action"]:
            case "aws:executeAwsApi" | "aws:executeScript":
                answer = _script(inputs) if "Script" in inputs else _call(inputs)
                for output in step.get("outputs", []):
                    selected = _selected(answer, output["Selector"])
                    values[f"{step['name']}.{output['Name']}"] = selected
            case "aws:waitForAwsResourceProperty":
                selector, wanted = inputs.pop("PropertySelector"), inputs.pop("DesiredValues")
                while _selected(_call(dict(inputs)), selector) not in wanted:
                    time.sleep(POLL)
            case "aws:runCommand":
                _command(inputs)
            case other:
                raise AssertionError(f"nobody can play {other}")
    return values


def _filled(value: Any, values: Mapping[str, str]) -> Any:
    """Replace each `{{ name }}`; an unknown one is an error."""
    if isinstance(value, dict):
        return {key: _filled(below, values) for key, below in value.items()}
    if isinstance(value, list):
        return [_filled(below, values) for below in value]
    if isinstance(value, str):
        return re.sub(r"{{ *([\w:.]+) *}}", lambda found: values[found[1]], value)
    return value


def _call(inputs: dict[str, Any]) -> Any:
    service, operation = inputs.pop("Service"), inputs.pop("Api")
    return getattr(boto3.client(service), xform_name(operation))(**inputs)


def _script(inputs: dict[str, Any]) -> Any:
    names: dict[str, Any] = {}
    exec(inputs["Script"], names)
    return {"Payload": names[inputs["Handler"]](inputs["InputPayload"], None)}


def _selected(answer: Any, selector: str) -> str:
    """Return what a JSONPath without wildcards selects; "" where there is nothing yet."""
    found = answer
    for name, index in _SELECTOR.findall(selector.removeprefix("$")):
        try:
            found = found[name] if name else found[int(index)]
        except (KeyError, IndexError):
            return ""
    return str(found)


def _command(inputs: dict[str, Any]) -> None:
    client = boto3.client("ssm")
    command = client.send_command(**inputs)["Command"]["CommandId"]
    about = {"CommandId": command, "InstanceId": inputs["InstanceIds"][0]}
    while (found := client.get_command_invocation(**about))["Status"] == "InProgress":
        time.sleep(POLL)
    assert found["Status"] == "Success", found["StandardErrorContent"]
