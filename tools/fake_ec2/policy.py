"""Evaluates the subset of the IAM policy language that a node's policy uses.

The rules are IAM's (user guide, "Policy evaluation logic"): an explicit deny wins; otherwise each
resource of the call needs an allow. A condition on a key that the request lacks is false. A
document with unsupported elements is rejected, never partly applied.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

Context = Mapping[str, str]
Test = Callable[[str, str], bool]

_ELEMENTS = {"Sid", "Effect", "Action", "Resource", "Condition"}


class PolicyError(ValueError):
    """The policy document is not supported by this evaluator."""


@dataclass(frozen=True)
class Resource:
    """A resource that a call refers to.

    Attributes:
        arn: `*` for calls that name nothing.
        tags: tags of the resource.
    """

    arn: str
    tags: Mapping[str, str]


EVERYTHING = Resource("*", {})


def fill(text: str, *, region: str, account: str, cluster: str) -> Mapping[str, Any]:
    """Read the node's policy as shipped, with its placeholders REGION, ACCOUNT and NAME filled in.

    Raises:
        ValueError: invalid JSON.
        TypeError: not a JSON object.
    """
    for placeholder, value in (("REGION", region), ("ACCOUNT", account), ("NAME", cluster)):
        text = re.sub(rf"\b{placeholder}\b", value, text)
    document = json.loads(text)
    if not isinstance(document, dict):
        raise TypeError("a policy is a JSON object")
    return document


def like(value: str, pattern: str) -> bool:
    """Match with IAM's wildcards: `*` for any run of characters, `?` for any one."""
    regex = "".join({"*": ".*", "?": "."}.get(c, re.escape(c)) for c in pattern)
    return re.fullmatch(regex, value, re.DOTALL) is not None


def _number(compare: Callable[[float, float], bool]) -> Test:
    return lambda value, wanted: compare(float(value), float(wanted))


# Here a key has at most one value: several values are evaluated one by one.
_OF_ALL_VALUES = "ForAllValues:StringEquals"
_OPERATORS: dict[str, Test] = {
    _OF_ALL_VALUES: lambda value, wanted: value == wanted,
    "StringEquals": lambda value, wanted: value == wanted,
    "StringNotEquals": lambda value, wanted: value != wanted,
    "StringLike": like,
    "StringNotLike": lambda value, wanted: not like(value, wanted),
    "ArnEquals": like,
    "ArnLike": like,
    "Null": lambda _value, wanted: wanted.lower() == "false",
    "Bool": lambda value, wanted: value.lower() == wanted.lower(),
    "NumericEquals": _number(lambda value, wanted: value == wanted),
    "NumericLessThan": _number(lambda value, wanted: value < wanted),
    "NumericLessThanEquals": _number(lambda value, wanted: value <= wanted),
    "NumericGreaterThan": _number(lambda value, wanted: value > wanted),
}
# For these operators every listed value must differ; for the others one must match.
_NEGATED = ("StringNotEquals", "StringNotLike")


class Policy:
    """One policy document.

    Args:
        document: as parsed from JSON.

    Raises:
        PolicyError: an unsupported element, effect or condition operator.
    """

    def __init__(self, document: Mapping[str, Any]) -> None:
        self._statements = statements_of(document)
        for statement in self._statements:
            unknown = set(statement) - _ELEMENTS
            operators = set(statement.get("Condition", {})) - set(_OPERATORS)
            if unknown or operators:
                raise PolicyError(
                    f"cannot evaluate {sorted(unknown | operators)} in statement"
                    f" {statement.get('Sid', '')}: the lab knows {sorted(_OPERATORS)}"
                )
            if statement.get("Effect") not in ("Allow", "Deny"):
                raise PolicyError(f"Effect is neither Allow nor Deny in {statement}")

    def allows(self, action: str, resources: Sequence[Resource], context: Context) -> bool:
        """Return True if the action is allowed on all of the resources.

        Args:
            action: with its service, such as `ec2:StopInstances`.
            resources: the call's resources.
            context: condition keys of the request, in addition to those of the resources' tags.
        """
        return all(self._allows(action, resource, context) for resource in resources)

    def _allows(self, action: str, resource: Resource, context: Context) -> bool:
        tags = {
            f"{prefix}:ResourceTag/{key}": value
            for key, value in resource.tags.items()
            for prefix in ("aws", "autoscaling", "ec2")
        }
        effects = {
            statement["Effect"]
            for statement in self._statements
            if _applies(statement, action, resource.arn, {**context, **tags})
        }
        return effects == {"Allow"}


def _applies(statement: Mapping[str, Any], action: str, arn: str, context: Context) -> bool:
    # Action names are case-insensitive, resource names are case-sensitive.
    if not any(like(action.lower(), p.lower()) for p in _listed(statement.get("Action", []))):
        return False
    if not any(like(arn, p) for p in _listed(statement.get("Resource", []))):
        return False
    return all(
        _holds(operator, context.get(key), [str(v) for v in _listed(wanted)])
        for operator, keys in statement.get("Condition", {}).items()
        for key, wanted in keys.items()
    )


def _holds(operator: str, value: str | None, wanted: Sequence[str]) -> bool:
    """Whether a condition on one key holds. A missing key differs from everything."""
    if value is None:
        return operator in {*_NEGATED, _OF_ALL_VALUES} or (operator, *wanted) == ("Null", "true")
    combine = all if operator in _NEGATED else any
    return combine(_OPERATORS[operator](value, one) for one in wanted)


def statements_of(document: Mapping[str, Any]) -> list[Any]:
    """Return a policy's statements; a single one need not be in a list."""
    return _listed(document.get("Statement", []))


def _listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]
