"""Redacts secrets from all user-visible output.

Neither the spec nor the CIB should hold a password, and validation rejects one in the spec. But a
manually created resource may have one, a spec can be read before it is rejected, and an agent's
error may echo its input. OCF metadata marks no parameter as secret, so secrets are recognized by
name. Those without a name are hidden by their position: in an alert, and in a health check.
"""

import re
import shlex
from collections.abc import Callable, Container, Iterable
from functools import lru_cache, partial
from itertools import pairwise
from typing import Any

HIDDEN = "(hidden)"
_LONGEST = 64  # characters of a name
_DEEPEST = 20  # maximum nesting of pairs, as in a=b=c=d; deeper is never intended

# `apiKey`, `X-Auth-Token`, `APIKey2`, `db_pass` are split into words, and then compared as
# `api_key`.
_WORDS = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
# Suffixes of secret names: `token_ms` is a time, `password_file` a path, and `bypass` not a `pass`.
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
_AFTER = {"value", "string", "text", "plain", "hash", "new", "old"}  # `password_hash` is secret too

# `name=value`, in shell syntax: 'name=two words', name='two words', name=word.
_PAIR = re.compile(
    r"""(?<![\w.-]) (?P<quote>['"])? (?P<name>[\w.-]{1,64}) =
        (?P<value> (?(quote) .*? (?P=quote) | (?: "[^"]*" | '[^']*' | [^\s`]+ ) ) )""",
    re.VERBOSE,
)
# The option `--name value`. The value is not consumed, so that options inside it match too.
_OPTION = re.compile(r"(?<![\w.-])--?(?P<name>\w[\w.-]{1,63})[ \t]{1,16}(?=[^\s-])")
_WORD = re.compile(r"""(?:"[^"]*"|'[^']*'|[^\s`'"])+|\S+""")
# The start of a value in other programs' output: `"name": "value"`, also inside of a string, `name:
# value`, `name = value`, and `password:value` (an ARN has `secret:name`).
_BEGIN = re.compile(
    r"""(?<![\w.-]) (?P<name>[\w.-]{1,64}) \\{0,3}
        (?: ["']?\s{0,3}[:=]\s{1,3} | ["']\s{0,3}: | \s{1,3}= | (?:(?<=word)|(?<=wd)): )""",
    re.VERBOSE,
)
_VALUE = re.compile(  # includes a header's scheme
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
# A password may be unescaped, so it ends at the last @ that is not in the URL's query.
_PASSWORD_OF_URL = re.compile(
    r"""(?P<web>(?<=http)|(?<=https))? (?P<user>://(?!\[)[^\s/:?#]{0,64}:)
        (?P<password> [^\s'"`/?]{1,512} (?=@[\w.-]{1,253}(?::\d{1,5})?/[^\s@?]{0,512}\?\w{1,64}=)
                    | [^\s'"`]{1,512} ) @ (?=(?P<host>[\w.-]{1,253}:\d)?)""",
    re.VERBOSE,
)
_PORT = re.compile(r"\d{1,5}[/?#]")
# No @ of a proxy's URL belongs to a path, and its scheme is optional.
_PASSWORD_OF_PROXY = re.compile(
    r"""(_proxy["']?\s{0,3}[=:]\s{0,3}["']?(?:\w{1,16}://|(?!\w{1,16}://))[^\s/:]{0,64}:)\S{1,512}@""",
    re.IGNORECASE,
)
# Group 1 is kept; the rest of the match is a secret.
_IN_URL = re.compile(
    r"""( https?:// (?=[^\s/:@?#'"`]{1,512}@)
        | [?&] (?:sig|signature|x-amz-signature|key|auth|code) =
        | ://hooks\.[\w.-]{1,64}/ | ://[\w.-]{1,128}/(?:api/)?webhook(?:s|b2)/ ) [^\s&@'"`]+""",
    re.VERBOSE | re.IGNORECASE,
)
_PASSWORD_OF_USER = re.compile(r"""((?<![\w-])(?:-u|--user)[ =]['"]?[^\s:]{1,64}:)[^\s'"`]+""")
# Clients that take a password without naming it. Group 1 is kept. `$` and a backquote read it from
# elsewhere.
_PASSWORD_OF_CLIENT = re.compile(
    r"""( \b (?: (?:mysql|mariadb)[\w-]{0,12} (?:[ ][^|;&\n]{0,256}?)? [ ]-p
               | (?:redis|valkey|keydb)-cli (?:[ ][^|;&\n]{0,256}?)? [ ]-a[ ]+
               | (?:mongo|mongosh|cqlsh|rabbitmqadmin) (?:[ ][^|;&\n]{0,256}?)? [ ]-p[ ]*
               | (?:sqlcmd|mosquitto_[ps]ub) (?:[ ][^|;&\n]{0,256}?)? [ ]-P[ ]*
               | ldap(?:search|whoami) (?:[ ][^|;&\n]{0,256}?)? [ ]-w[ ]*
               | curl (?:[ ][^|;&\n]{0,256}?)? [ ]-[fsSkL]{0,5}u[ ]*['"]?[\w.@-]{1,64}:
               | sqlplus (?:[ ]-\w{1,8}){0,4} [ ]\w{1,64}/
               | sshpass[ ]-p[ ]* | (?:REDIS|VALKEY)CLI_AUTH= ) )
        (?! "?[$`] ) (?: "[^"]+" | '[^']+' | [^\s'"`]+ )""",
    re.VERBOSE,
)
_HEADER = re.compile(r"""(?:-H|--header)[ =]?['"](?P<name>[\w-]{1,64}):[^'"$`]+['"]""")
# `muster spec` packs the whole spec into a node attribute, after its digest (zlib, base64).
_PACKED_NAME, _PACKED = "muster-spec", re.compile(r"(?<=[0-9a-f]{64} )eJ[\w+/=]*")
_URL = re.compile(
    r"""(?<![\w+.-]) (?P<scheme>[a-z][\w+.-]{0,15}://) (?P<login>[^\s/?#"<>`]{0,512}@)?
        (?P<host>(?:\[[\w:.]{2,64}\]|[\w.-]*)(?::\d{1,5}(?!\w))?) (?P<rest>[^\s"<>`\\]*)""",
    re.VERBOSE | re.IGNORECASE,
)
_WEB = {"http://", "https://"}
_WITHOUT_SCHEME = re.compile(r"(?!aws\.partner/)[\w-]+\.[\w.:-]+(?=[/?])")  # not an event bus
_ABOUT_RECIPIENT = re.compile(r"recipient[^\n]*", re.IGNORECASE)
# A word as `shlex.quote` writes it, or `name="value"`; it may be cut off. Any other double quote
# ends it, because that belongs to the log line around it.
_SHELL_TEXT = r"""(?:'[^'\n]*'?|\\?"'\\?"|(?<==)"[^"\n]*"?|\\[^"\n]|[^\s'"`\\])*"""
_CHECK = re.compile(
    rf"""(?<=") (?:health|--probe)= (?:[^"\\\n]|\\.)*
       | (?<![\w.#-]) (?='?(?:health|--probe)=) {_SHELL_TEXT}""",
    re.VERBOSE,
)
_PROGRAM = re.compile(r"[\w./+-]+(?=\s|$)")
_ALERT_COMMAND = re.compile(r"\balert (?:create|update|recipient add|recipient update) [^\n`]*")
_ALERT_OPTION = re.compile(rf"(?<=\s)(?='?(?P<name>[\w-]+)=){_SHELL_TEXT}")
_PLAIN_OF_ALERT = {"id", "path", "kinds", "timeout", "timestamp-format"}
_PLAIN_RECIPIENT = re.compile(r"(?:arn:aws|/)\S*|https?://.*|default")
_RUN = re.compile(r"[A-Za-z0-9]{6,}")
_ORDINARY = re.compile(r"[A-Za-z][a-z]{,10}|[A-Z]{,11}|[0-9]{,11}")
_ENTITIES = (
    *(("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ('"', "&quot;"), ("'", "&apos;")),
    *(("\t", "&#9;"), ("\t", "&#09;"), ("\n", "&#10;")),
)


def is_secret(name: str) -> bool:
    """Return True if this name denotes a secret."""
    return _ends_as_secret(name[-_LONGEST:])


@lru_cache(maxsize=128)  # each line of the log has the same few names
def _ends_as_secret(name: str) -> bool:
    words = [word.lower() for word in _WORDS.findall(name)]
    while words and words[-1] in _AFTER:
        words.pop()
    return _SECRET.fullmatch("_".join(words)) is not None


def has_credential(command: str) -> bool:
    """Return True if a shell command gives a well-known client a password or a secret header."""
    headers = (each["name"] for each in _HEADER.finditer(command))
    return _PASSWORD_OF_CLIENT.search(command) is not None or any(map(is_secret, headers))


def redact_value(name: str, value: str) -> str:
    """Return a redacted value of the spec or the CIB; it may be in any syntax."""
    if name.lower().endswith("_proxy"):
        value = _PASSWORD_OF_PROXY.sub(rf"\1{HIDDEN}@", f"_proxy={value}").partition("=")[2]
    return HIDDEN if _hides(name, value) else _plain(_without_keys(value))


def logged(name: str, text: str) -> str:
    """Return a redacted field of a log line or an event: see `redact`."""
    return _shown(name, _by_position(text), 0)


def _hides(name: str, value: str) -> bool:
    if name == "token" and value.isdecimal():  # Corosync's is a time
        return False
    return bool(value) and (is_secret(name) or name == _PACKED_NAME)


def _shown(name: str, value: str, depth: int) -> str:
    return HIDDEN if _hides(name, value) else _redact(value, depth)


def redact(text: str) -> str:
    """Return a text without the secrets in its `name=value` pairs, options and URLs."""
    return _redact(_by_position(text), 0)


def names_secret(text: str) -> bool:
    """Return True if a text surely has a secret; what is hidden by position only may be one."""
    return _redact(text, 0) != text


def redact_urls(text: str, kept_hosts: Container[str] = (), *, only_web: bool = False) -> str:
    """Return a text with only the scheme and the host of each URL.

    Another scheme than HTTP may have its secret in the host's place, and loses that too; with
    `only_web` it loses only its login.
    """

    def shorten(url: re.Match[str]) -> str:
        scheme, host, rest = url["scheme"], url["host"], url["rest"]
        start = f"{scheme}{f'{HIDDEN}@' if url['login'] else ''}{host}"
        is_web = scheme.lower() in _WEB
        if host in kept_hosts or (only_web and not is_web):
            return start + rest
        after = rest.rpartition(HIDDEN)[2]
        punctuation = after[len(after.rstrip("'),.:;")) :]  # of the sentence around it
        if not is_web:
            return f"{scheme}{HIDDEN}{punctuation}"
        if rest.removesuffix(punctuation) in {"", "/"}:
            return start + rest
        quote = "'" if f"'{HIDDEN}" in rest else ""  # of a word from `_quoted`
        return f"{start}/{quote}{HIDDEN}{punctuation}"

    return _URL.sub(shorten, text) if "://" in text else text


def redact_recipient(value: str) -> str:
    """Return an alert's recipient without what follows the host of a URL."""
    host = _WITHOUT_SCHEME.match(value)
    url = _URL.match(value)
    if url and url.end() < len(value):  # it has a character that would end it in a text
        value = f"{url[0]}/{HIDDEN}"
    return f"{host[0]}/{HIDDEN}" if host else redact_urls(value)


def redact_alert_value(name: str, value: str) -> str:
    """Return an alert's option, or its recipient (`value`), unless it could be a program's key."""
    if name == "value" and _PLAIN_RECIPIENT.fullmatch(value):
        return redact_recipient(value)
    return value if name in _PLAIN_OF_ALERT or not value else HIDDEN


def redact_alert_commands(text: str, hide: Callable[[str, str], str]) -> str:
    """Return a text with `hide(name, value)` for each value of its `pcs alert` commands."""

    def hide_option(found: re.Match[str]) -> str:
        return _requoted(found[0], partial(hide, found["name"]))

    return _ALERT_COMMAND.sub(lambda line: _ALERT_OPTION.sub(hide_option, line[0]), text)


def redact_check(check: str) -> str:
    """Return a health check without a command's arguments, or a URL's login and query."""
    check = check.strip()
    if url := _URL.match(check):
        path = re.split(r"[?#]", check[url.start("rest") :], maxsplit=1)
        start = f"{url['scheme']}{f'{HIDDEN}@' if url['login'] else ''}{url['host']}"
        return f"{start}{path[0]}{f'?{HIDDEN}' if path[1:] else ''}"
    program = _PROGRAM.match(check)
    if not check or (program and program[0] == check):
        return check
    return f"{program[0]} {HIDDEN}" if program else HIDDEN


def list_random_words(text: str) -> set[str]:
    """Return the words of a text that are too long or too mixed to be ordinary ones."""
    return {word for word in _RUN.findall(text) if not _ORDINARY.fullmatch(word)}


def redact_echo(output: str, *given: str) -> str:
    """Return a program's output without the random words of the values that it was given."""
    for word in sorted(list_random_words(" ".join(given)), key=len, reverse=True):
        output = output.replace(word, HIDDEN)
    return output


def _by_position(text: str) -> str:
    """Hide what a quoted command or an error says of alerts and health checks."""
    if "alert " in text:
        text = redact_alert_commands(text, _without_random_value)
    if "://" in text:
        text = _ABOUT_RECIPIENT.sub(lambda line: redact_urls(line[0]), text)
    return _CHECK.sub(_check, text) if "health=" in text or "--probe=" in text else text


def _without_random_value(name: str, value: str) -> str:
    """Keep ordinary words, such as an email address: a drift's fix should run as it is printed."""
    is_ordinary = "://" not in value and not list_random_words(value)
    return value if is_ordinary else redact_alert_value(name, value)


def _check(found: re.Match[str]) -> str:
    return _requoted(found[0], redact_check)


def _requoted(word: str, hide: Callable[[str], str]) -> str:
    """Return a shell's `name=value` word with `hide` applied to its value."""
    name, _, value = re.sub("['\"]", "", word).partition("=")
    return word if hide(value) == value else _quoted(f"{name}={hide(value)}")


def _redact(text: str, depth: int) -> str:
    if "-" in text:
        text = _PASSWORD_OF_USER.sub(rf"\1{HIDDEN}", _options(text))
    if " eJ" in text:
        text = _PACKED.sub(HIDDEN, text)
    if "@" in text:
        text = _PASSWORD_OF_PROXY.sub(rf"\1{HIDDEN}@", text)
    if "://" in text:  # before the pairs, which would split a URL
        text = _IN_URL.sub(rf"\1{HIDDEN}", _PASSWORD_OF_URL.sub(_without_password, text))
    if "=" in text:
        if depth > _DEEPEST:
            return HIDDEN
        text = _PAIR.sub(lambda found: _pair(found, depth + 1), text)
    return text


def _without_password(url: re.Match[str]) -> str:
    """Hide a URL's password, unless it is a port and a path: `http://host:80/u/ops@example.com`."""
    is_path = url["web"] is not None and not url["host"] and _PORT.match(url["password"])
    return url[0] if is_path else f"{url['user']}{HIDDEN}@"


def _options(text: str) -> str:
    parts, end = [], 0
    for option in _OPTION.finditer(text):
        if option.start() < end or not is_secret(option["name"]):
            continue
        value = _WORD.match(text, option.end())
        if value is not None and _hides(option["name"], value[0]):
            parts += [text[end : option.end()], HIDDEN]
            end = value.end()
    return "".join([*parts, text[end:]])


def _without_keys(text: str) -> str:
    return _CLUSTER_TOKEN.sub(HIDDEN, _KEY.sub(HIDDEN, text))


def redact_output(text: str) -> str:
    """Return another program's output or a file's content, redacted.

    It recognizes more formats than `redact`, which handles muster's own messages: XML, JSON,
    configuration files, options and private keys.
    """
    text = _without_keys(text)
    parts, end = [], 0
    for tag in _TAG.finditer(text):
        parts += [_plain(text[end : tag.start()]), _tag(tag[0])]
        end = tag.end()
    return "".join([*parts, _plain(text[end:])])


def _plain(text: str) -> str:
    """Redact the text between two tags."""
    text = _PASSWORD_OF_CLIENT.sub(rf"\1{HIDDEN}", text)
    parts, end = [], 0
    for begin in _BEGIN.finditer(text):
        value = _VALUE.match(text, begin.end())
        if begin.start() < end or value is None or not is_secret(begin["name"]):
            continue
        number = value[0].strip("\"'").replace(".", "").isdecimal()
        if number and begin["name"].lower().endswith("token"):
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
        quote, value = found["quote"], found["value"]
        for sign, entity in reversed(_ENTITIES):
            value = value.replace(entity, sign)
        is_recipient = name == "value" and tag.startswith("<recipient ")
        redacted = redact_value(name, redact_recipient(value) if is_recipient else value)
        if redacted == value:
            return found[0]
        for sign, entity in _ENTITIES:
            redacted = redacted.replace(sign, entity)
        return f"{found['name']}={quote}{redacted}{quote}"

    return _ATTRIBUTE.sub(attribute, tag)


def command_line(argv: Iterable[str]) -> str:
    """Return a redacted command line, quoted for a shell.

    `(hidden)` is never quoted, even within a value: the shell rejects its parentheses, so the
    command cannot run and store it in place of the secret.
    """
    words, is_alert = [], False
    for before, word in pairwise(("", *argv)):
        is_alert = is_alert or (before == "alert" and word in {"create", "update", "recipient"})
        name, sign, value = word.partition("=")
        if not sign or not re.fullmatch(r"[\w.-]+", name):
            name, sign, value = "", "", word
        shown = redact_recipient(value) if is_alert else value
        redacted = redact_value(name or _option_name(before), shown)
        is_whole = redacted == value and HIDDEN not in value  # XML arrives redacted
        words.append(shlex.quote(word) if is_whole else _quoted(f"{name}{sign}{redacted}"))
    return " ".join(words)


def _quoted(word: str) -> str:
    return HIDDEN.join(each and shlex.quote(each) for each in word.split(HIDDEN))


def _option_name(word: object) -> str:
    """Return the name of the option that an argument is, "" for any other."""
    return word.lstrip("-") if isinstance(word, str) and re.fullmatch(r"--?[\w-]+", word) else ""


def tree(value: Any, name: str = "", *, in_alert: bool = False) -> Any:
    """Return nested plain values, redacted.

    Args:
        value: a table, a list or a value.
        name: its key.
        in_alert: whether it is a part of an `[[alert]]`.
    """
    in_alert = in_alert or name == "alert"
    if isinstance(value, dict):
        return {key: tree(below, key, in_alert=in_alert) for key, below in value.items()}
    if isinstance(value, list):
        return [
            tree(each, name if is_secret(name) else _option_name(before) or name, in_alert=in_alert)
            for before, each in pairwise(("", *value))
        ]
    if isinstance(value, bool) or value is None:
        return value
    redacted = redact_value(name, redact_recipient(str(value)) if in_alert else str(value))
    return value if redacted == str(value) else redacted


def hidden_keys(value: Any, path: str = "") -> list[str]:
    """Return the dotted keys of the values in which `tree` has hidden something."""
    if isinstance(value, dict | list):
        below = value.items() if isinstance(value, dict) else enumerate(value)
        return [key for name, each in below for key in hidden_keys(each, f"{path}.{name}")]
    return [path.lstrip(".")] if HIDDEN in str(value) else []


def _pair(found: re.Match[str], depth: int) -> str:
    quote, name, value = found["quote"] or "", found["name"], found["value"]
    redacted = _shown(name, value.removesuffix(quote) if quote else value, depth)
    return f"{quote}{name}={redacted}{quote}"
