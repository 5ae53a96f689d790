"""What must not be shown: the one net for secrets under everything that people can read.

Neither the spec nor the CIB is a place for a password, and `pcs_arguments` refuses one in the spec.
But a resource that somebody made by hand may have one, a spec can be read before it is refused, and
an agent's error may repeat what it was given. OCF metadata marks no parameter as secret, so names
decide.
"""

import re
import shlex
from collections.abc import Iterable
from functools import lru_cache
from typing import Any

HIDDEN = "(hidden)"
_LONGEST = 64  # characters of a name
_DEEPEST = 20  # pairs inside of one another: a=b=c=d; nobody means what is deeper

# `apiKey`, `X-Auth-Token`, `APIKey2`, `db_pass` in words; they are then compared as `api_key`.
_WORDS = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
# How a secret's name ends: `token_ms` is a time, `password_file` a path, and `bypass` no pass.
_SECRET = re.compile(
    r"""
      .* (?: pass_?(?:word|wd|phrase|code) | secret | cookie | credential ) s?
    | .* (?: token | pwd | authorization )
    | (?: .*_ )? (?: pw | psk | seed )
    | (?: .*_ )? (?! (?:by|com|encom|sur|tres|over|under|low|high|band) pass ) [a-z]* pass
    | .* (?: api | access | account | auth | crypt | encryption | license | master | private
           | secret | shared | signing | ssh ) _? keys?
    """,
    re.VERBOSE,
)
_AFTER = {"value", "string", "text", "plain", "hash", "new", "old"}  # `password_hash` tells as much

# `name=value`, as a shell takes it: 'name=two words', name='two words', name=word.
_PAIR = re.compile(
    r"""(?<![\w.-]) (?P<quote>['"])? (?P<name>[\w.-]{1,64}) =
        (?P<value> (?(quote) .*? (?P=quote) | (?: "[^"]*" | '[^']*' | [^\s`]+ ) ) )""",
    re.VERBOSE,
)
# How a value begins in other programs' words: `"name": "value"`, also inside of a string,
# `name: value`, `name = value`, and the option `--name value`.
_BEGIN = re.compile(
    r"""(?<![\w.-]) (?: (?P<name>[\w.-]{1,64}) \\{0,3}
            (?: ["']?\s{0,3}[:=]\s{1,3} | ["']\s{0,3}: )
        | --?(?P<option>[\w-]{2,64})\x20 (?=[^\s-]) )""",
    re.VERBOSE,
)
_VALUE = re.compile(  # a header's scheme belongs to it
    r"""(?P<quote>")(?:[^"\\]|\\.)*" | \\+"[^"]*" | '[^']*'
        | (?:Basic\s|Bearer\s)?[^\s,;}\]"'<>]+""",
    re.VERBOSE,
)
_TAG = re.compile(r"<[^<>]*>")
_ATTRIBUTE = re.compile(
    r"""(?P<name>[\w:.-]{1,64})=(?P<quote>["'])(?P<value>.*?)(?P=quote)""", re.S
)
_KEY = re.compile(
    r"-----BEGIN [A-Z ]{0,40}PRIVATE KEY-----.*?(?:-----END [A-Z ]{0,40}-----|\Z)", re.S
)
_CLUSTER_TOKEN = re.compile(r"mst1_[\w+/=-]+")
_PASSWORD_OF_URL = re.compile(r"""(://[^\s/:@]{0,64}:)[^\s'"`]{1,512}@""")


def is_secret(name: str) -> bool:
    """Return True if what goes by this name is a secret."""
    return _ends_as_secret(name[-_LONGEST:])


@lru_cache(maxsize=128)  # each line of the log has the same few names
def _ends_as_secret(name: str) -> bool:
    words = [word.lower() for word in _WORDS.findall(name)]
    while words and words[-1] in _AFTER:
        words.pop()
    return _SECRET.fullmatch("_".join(words)) is not None


def shown(name: str, value: str) -> str:
    """Return a value as it may be shown."""
    return _shown(name, value, 0)


def _shown(name: str, value: str, depth: int) -> str:
    # Corosync's `token` is a time.
    if value and is_secret(name) and not (name == "token" and value.isdecimal()):
        return HIDDEN
    return _redact(value, depth)


def redact(text: str) -> str:
    """Return a text without the secrets in its `name=value` pairs and its URLs."""
    return _redact(text, 0)


def _redact(text: str, depth: int) -> str:
    if "=" in text:
        if depth > _DEEPEST:
            return HIDDEN
        text = _PAIR.sub(lambda found: _pair(found, depth + 1), text)
    return _PASSWORD_OF_URL.sub(rf"\1{HIDDEN}@", text) if "://" in text else text


def redact_output(text: str) -> str:
    """Return what another program has printed or a file contains, as it may be shown.

    It knows more ways to write a secret than `redact`, which reads muster's own sentences: XML,
    JSON, configuration files, options, private keys.
    """
    text = _CLUSTER_TOKEN.sub(HIDDEN, _KEY.sub(HIDDEN, text))
    parts, end = [], 0
    for tag in _TAG.finditer(text):
        parts += [_plain(text[end : tag.start()]), _tag(tag[0])]
        end = tag.end()
    return "".join([*parts, _plain(text[end:])])


def _plain(text: str) -> str:
    """Redact what stands between two tags."""
    parts, end = [], 0
    for begin in _BEGIN.finditer(text):
        value = _VALUE.match(text, begin.end())
        if begin.start() < end or value is None or not is_secret(begin["name"] or begin["option"]):
            continue
        if value[0].strip("\"'").replace(".", "").isdecimal():
            continue  # a time, such as that of Corosync's token
        quote = value["quote"] or ""
        parts += [text[end : begin.end()], quote, HIDDEN, quote]
        end = value.end()
    return redact("".join([*parts, text[end:]]))


def _tag(tag: str) -> str:
    """Redact the attributes of an XML tag; Pacemaker has pairs `name="..." value="..."`."""
    named = {each["name"]: each["value"] for each in _ATTRIBUTE.finditer(tag)}
    if not named:
        return _plain(tag)

    def attribute(found: re.Match[str]) -> str:
        name = named.get("name", "value") if found["name"] == "value" else found["name"]
        quote = found["quote"]
        told = shown(name, found["value"])
        return f"{found['name']}={quote}{told}{quote}"

    return _ATTRIBUTE.sub(attribute, tag)


def command_line(argv: Iterable[str]) -> str:
    """Return a command line as it may be shown, quoted for a shell.

    What is hidden is not quoted: a shell refuses its parentheses, and sets no password to that.
    """
    words = []
    for word in argv:
        name, sign, value = word.partition("=")
        told = shown(name, value)
        hidden = told == HIDDEN != value
        words.append(
            f"{shlex.quote(name)}={told}" if hidden else shlex.quote(f"{name}{sign}{told}")
        )
    return " ".join(words)


def tree(value: Any, name: str = "") -> Any:
    """Return nested plain values as they may be shown.

    Args:
        value: a table, a list or a value.
        name: the key that it stands under.
    """
    if isinstance(value, dict):
        return {key: tree(below, key) for key, below in value.items()}
    if isinstance(value, list):
        return [tree(each, name) for each in value]
    if isinstance(value, bool) or value is None:
        return value
    told = shown(name, str(value))
    return value if told == str(value) else told


def _pair(found: re.Match[str], depth: int) -> str:
    quote, name, value = found["quote"] or "", found["name"], found["value"]
    told = _shown(name, value.removesuffix(quote) if quote else value, depth)
    return f"{quote}{name}={told}{quote}"
