"""Problems with user data.

`muster-user-data` passes a code to musterd, which reports the message.
"""

from muster_common.messages.message import Message

_RETRY = "run `sudo systemctl restart muster-user-data`, then `sudo muster join`"
USER_DATA_CORRECT = (
    ". On a launched instance: stop it, change its user data"
    " (`aws ec2 modify-instance-attribute`), start it again"
)


def _unread(code: str, why: str, fix: str) -> Message:
    """Return a message for a condition that may be temporary."""
    return Message(code, "user data has not been read yet", why, fix)


def _unusable(code: str, why: str, fix: str) -> Message:
    return Message(code, "user data cannot be used", why, fix)


def _invalid(code: str, why: str, fix: str) -> Message:
    """Return a message for user data that must be corrected; `where` has key and line."""
    return _unusable(code, f"{why}{{where}}", f"{fix}{USER_DATA_CORRECT}")


USER_DATA_AWAITED = Message(
    "user-data-awaited",
    "waiting for cloud-init",
    "user data writes /etc/muster/muster.toml or runs `muster join`, which has not happened yet",
    "wait for cloud-init. If it failed, see /var/log/cloud-init-output.log. If it found no"
    " datasource, a reboot runs it again. `sudo muster join --cluster NAME --size N` continues"
    " without it",
)
USER_DATA_UNFINISHED = _unread("user-data-unfinished", "muster-user-data has not finished", _RETRY)
USER_DATA_SILENT = _unread(
    "user-data-silent",
    "cannot read user data from {endpoint}: {why}",
    "check that the instance's metadata service is enabled with IMDSv2. muster keeps retrying; to"
    f" retry now, {_RETRY}",
)
USER_DATA_PASSING = frozenset({USER_DATA_UNFINISHED.code, USER_DATA_SILENT.code})

USER_DATA_LIBRARY_MISSING = _unusable(
    "user-data-library-missing",
    "PyYAML is not installed",
    "install python3-yaml (RHEL 10: python3-pyyaml; RHEL 8 and 9: python3.12-pyyaml, because"
    f" cloud-init uses another Python), {_RETRY}",
)
USER_DATA_READER_FAILED = _unusable(
    "user-data-reader-failed",
    "muster-user-data crashed, which is a bug",
    "report the output of `sudo journalctl -u muster-user-data`; meanwhile, launch instances with"
    " simpler user data",
)

USER_DATA_TORN = _invalid("user-data-torn", "damaged gzip data", "compress it again")
USER_DATA_LARGE = _invalid(
    "user-data-too-large", "larger than 1 MiB when uncompressed", "move large files out of it"
)
USER_DATA_PACKED = _invalid(
    "user-data-packed-otherwise", "unsupported compression format", "use gzip, or no compression"
)
USER_DATA_ENCODING = _invalid(
    "user-data-not-utf8",
    "not encoded in UTF-8",
    "save it as UTF-8: in Notepad under Save As, Encoding, in PowerShell with"
    " `Set-Content -Encoding utf8`",
)
USER_DATA_FENCE = _invalid(
    "user-data-markdown-fence", "enclosed in a Markdown fence", "delete the lines of backquotes"
)
USER_DATA_PASTED = _invalid(
    "user-data-pasted",
    "typographic character in place of a space, dash or quote",
    "retype it; web pages and word processors substitute these",
)
USER_DATA_KEPT = Message(
    "user-data-kept",
    "user data cannot be used, so this node keeps what it read from it before its upgrade",
    "{where}",
    f"correct it as `muster check FILE` advises, also for new instances{USER_DATA_CORRECT}",
)
USER_DATA_HEADER = _invalid(
    "user-data-without-header",
    "`muster:` or `muster join` is in a text without a header",
    "make `#cloud-config` the first line, or `#!/bin/sh` for a script",
)
USER_DATA_TEMPLATE = _invalid(
    "user-data-template",
    "`muster:` is in a Jinja template with expressions",
    "move `muster:` to a separate cloud-config part without expressions",
)
USER_DATA_INCLUDE = _invalid(
    "user-data-include",
    "it includes a URL, which may contain a `muster:` mapping",
    "add a final cloud-config part with the mapping, or with `muster: {{}}` if there is none",
)
USER_DATA_PATCH = _invalid(
    "user-data-patch",
    "a JSON patch (`#cloud-config-jsonp`) changes `muster`",
    "put the mapping in a cloud-config part",
)
USER_DATA_MERGE = _invalid(
    "user-data-merge",
    "the `muster:` mapping is to be merged with an earlier part",
    "put the whole mapping in one part",
)
USER_DATA_SOME = _invalid(
    "user-data-launch-index",
    "`launch-index` limits the `muster:` mapping to one instance",
    "remove it: all nodes need the same spec",
)
USER_DATA_TOML = _invalid(
    "user-data-toml",
    "it is a muster.toml, which cloud-init does not accept",
    "write the same settings as YAML, below `#cloud-config` and `muster:`",
)
USER_DATA_YAML = _invalid("user-data-not-yaml", "invalid YAML", "correct that line")
USER_DATA_PLACE = _invalid(
    "user-data-misplaced",
    "`muster:` is not a top-level key",
    "write `muster:` without indentation, outside any list",
)
USER_DATA_SPELLING = _invalid(
    "user-data-misspelled", "`muster:` is misspelled", "write `muster:` once, in lower case"
)
USER_DATA_OUTDENTED = _invalid(
    "user-data-outdented", "a key of the spec is outside `muster:`", "indent it below `muster:`"
)
USER_DATA_SECTIONS = _invalid(
    "user-data-without-sections",
    "`muster:` is not a mapping",
    "write `cluster:` and the other sections below it",
)
USER_DATA_TWICE = _invalid("user-data-key-twice", "duplicate key", "keep one of the two")
USER_DATA_EMPTY = _invalid(
    "user-data-value-missing",
    "key without a value",
    "add the value or indent the lines below it; put `null` and `~` in quotes",
)
USER_DATA_TAG = _invalid(
    "user-data-yaml-tag", "value with a YAML tag", "remove the tag and put the value in quotes"
)
USER_DATA_KEY = _invalid("user-data-key-unusable", "a key is not a string", "put the key in quotes")
USER_DATA_SIZE = _invalid(
    "user-data-mapping-too-large",
    "more than 50,000 keys and values, or nested more than 16 levels deep",
    "reduce it; an alias counts each time it is used",
)

# --- steps that would create muster.toml, and that cloud-init does not run ---------------------

USER_DATA_SCRIPT_HEADER = _invalid(
    "user-data-script-header",
    "the script cannot be executed, because its first two bytes are not `#!`",
    "begin it with `#!/bin/sh`, without indentation, blank line or byte order mark",
)
USER_DATA_IGNORED = _invalid(
    "user-data-ignored",
    "cloud-init drops a part that sets up muster",
    "remove the cause; `cloud-init devel make-mime` builds a valid message",
)
USER_DATA_KEY_IGNORED = _invalid(
    "user-data-key-ignored",
    "cloud-init does not know the key",
    "write `write_files`, `runcmd` or `bootcmd`",
)
USER_DATA_REPLACED = _invalid(
    "user-data-list-replaced",
    "two parts have the same list, and cloud-init drops the entries that set up muster",
    "put `merge_how: dict(recurse_list)+list(append)` in this later part",
)
USER_DATA_MERGE_UNUSABLE = _invalid(
    "user-data-merge-unusable",
    "cloud-init drops a part whose `merge_how` is invalid or lacks `dict`",
    "write `merge_how: dict(recurse_list)+list(append)`",
)
USER_DATA_NOT_LIST = _invalid(
    "user-data-not-a-list", "cloud-init needs a list", "begin each entry with `- `"
)
USER_DATA_COMMAND = _invalid(
    "user-data-command-not-text",
    "cloud-init runs no command of the list, because YAML does not read one as a string",
    "put the whole command in quotes",
)
USER_DATA_FILE_ENTRY = _invalid(
    "user-data-file-entry",
    "cloud-init stops at an invalid entry of `write_files`",
    "correct the entry",
)
