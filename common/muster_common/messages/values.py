"""Problems with how the spec's keys and values are written, and with its limits."""

from muster_common.messages.message import Message, Severity

_EVERYWHERE = "correct it in the spec"

SPEC_OVER_LIMIT = Message(
    "spec-over-limit",
    "{file} exceeds a limit",
    "{why}",
    "check that {file} is the right file; docs/user-data.md lists the limits",
)
KEY_TWICE = Message(
    "spec-key-duplicate",
    "{source}: duplicate key {key}",
    "keys ignore letter case, and _ is the same as -",
    "keep one of the two spellings in {source}",
)
NUMBER_ROUNDED = Message(
    "spec-number-rounded",
    "{source}: {key} = {written} would lose its decimal places",
    fix='put it in quotes ("{written}"), or write a whole number',
)
BOOLEAN_AS_TEXT = Message(
    "spec-boolean-as-text",
    '{source}: {key} = {written} is read as the name "{written}"',
    "the key takes text, and turns nothing on or off",
    "remove the key, or put the value in quotes if that name is meant",
    Severity.WARNING,
)
TAG_MISSPELLED = Message(
    "spec-tag-misspelled",
    "instance tag {tag} is ignored",
    "tag keys are case-sensitive, and muster reads {right}",
    "rename the tag to {right} on every instance, then run `sudo muster join`",
)
VALUE_INVALID = Message("spec-value-invalid", "invalid value for {key}", "{why}", _EVERYWHERE)
RULE_VALUE_INVALID = Message(
    "spec-rule-value-invalid",
    "invalid rule in {key}",
    "{why}",
    "correct the rule; `man pcs` has the syntax under `constraint location`",
)
TEXT_NOT_ONE_LINE = Message(
    "spec-text-not-one-line",
    "{key} contains a line break or another control character",
    "Pacemaker stores it as a backslash sequence",
    "write the text on one line",
)
NAME_UNKNOWN = Message("spec-name-unknown", "unknown option {key}", "{why}", _EVERYWHERE)
NAME_TWICE = Message(
    "spec-name-duplicate", "{key} is a duplicate of {name}", fix="keep only {name}"
)
NAME_SUSPECT = Message(
    "spec-name-suspect",
    "Pacemaker ignores {key}",
    "did you mean {name}?",
    "rename it to {name}, unless it is an attribute of your own",
    Severity.WARNING,
)
NODE_NAME_UNKNOWN = Message(
    "spec-node-name-unknown",
    "{key} has no effect: the cluster has no node named {name}",
    "its nodes are {nodes}",
    "write one of these names, or remove the entry, unless the node is yet to join",
    Severity.WARNING,
)
