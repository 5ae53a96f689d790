"""Storage of the secret: Secrets Manager, or a file on every member."""

import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from secrets import token_bytes

from muster.client import plain_files
from muster.cluster import names
from muster.errors import ClientError
from muster.rotation import tokens
from muster.rotation.tokens import Tokens
from muster.spec import spec_file
from muster_api.json_fields import Document, text
from muster_common import paths, process, proxies, root_paths
from muster_common.corosync import corosync_conf
from muster_common.paths import TOKEN_FILE
from muster_common.redaction import redact
from muster_common.text import saved_text, toml_text
from muster_common.text.toml_text import section

COROSYNC_KEY = Path(paths.COROSYNC_KEY)
COROSYNC_CONF = Path(paths.COROSYNC_CONF)
USER_DATA = Path(paths.USER_DATA_FILE)
INHERITED = Path(paths.INHERITED_FILE).name  # beside the spec
_SECONDS = 60.0  # for one call to AWS
_AWS = ("aws", "secretsmanager")


@dataclass(frozen=True)
class Store:
    """A storage backend for the secret.

    Attributes:
        read: returns the value.
        write: replaces it.
        make: returns a new token, given the one in use.
        is_shared: whether all members read the same copy.
        cluster: the name of the cluster whose token it holds.
    """

    read: Callable[[], Tokens]
    write: Callable[[Tokens], None]
    make: Callable[[str], str]
    is_shared: bool
    cluster: str


def of_node(spec: Path) -> Store:
    """Return the store configured in root's own files: user data, overlaid by muster.toml.

    Raises:
        ClientError: the token is in the spec itself, or a file cannot be used.
    """
    sources = [_tables(USER_DATA), _tables(spec)]
    inherited = plain_files.document(str(spec.with_name(INHERITED)))
    if inherited is not None and text(inherited, "cluster") == _cluster(sources):
        sources[0] = _tables(spec.with_name(INHERITED), str(inherited.get("user_data", "")))
    secret = {key: value for each in sources for key, value in section(each, "secret").items()}
    source = toml_text.folded(text(secret, "source"))
    if source == "file":
        path = Path(text(secret, "path") or TOKEN_FILE)
        _require_root_only(path)
        return Store(
            lambda: tokens.parse(_read(path)),
            lambda value: spec_file.replace(path, value.text.encode()),
            lambda old: tokens.successor(old, _corosync_key()),
            is_shared=False,
            cluster=_cluster(sources),
        )
    if source == "inline":
        raise ClientError(
            "this cluster's token is in its spec",
            why='[secret] source = "inline"',
            fix="write a new token into the spec on every node, then sudo systemctl"
            " restart musterd",
        )
    name = text(secret, "name") or f"musterd/{_cluster(sources)}"
    ask = ("get-secret-value", "--secret-id", name, "--query", "SecretString", "--output", "text")
    put = ("put-secret-value", "--secret-id", name, "--secret-string", "file:///dev/stdin")

    def write(value: Tokens) -> None:
        _aws(put, value.text)

    return Store(
        lambda: tokens.parse(_aws(ask)),
        write,
        lambda _old: tokens.written(token_bytes(32)),
        is_shared=True,
        cluster=_cluster(sources),
    )


def _corosync_key() -> bytes:
    try:
        return COROSYNC_KEY.read_bytes()
    except OSError as error:
        raise ClientError(
            f"cannot read {COROSYNC_KEY}: {error.strerror}",
            why="the new token is derived from this key, which remote nodes do not have",
            fix="run `sudo muster token rotate` on the members first",
        ) from None


def _tables(path: Path, content: str | None = None) -> Document:
    try:
        return toml_text.loads(path.read_bytes() if content is None else content.encode())
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        raise ClientError(f"cannot read {path}", why=str(error), fix=f"sudoedit {path}") from None


def _cluster(sources: list[Document]) -> str:
    """Return the cluster's name; with tags alone only Corosync and Pacemaker have it."""
    named = [name for each in sources if (name := text(section(each, "cluster"), "name"))]
    conf = corosync_conf.parse_partial(_read(COROSYNC_CONF) if COROSYNC_CONF.exists() else "")
    return conf.get("totem", "cluster_name") or (named[-1] if named else names.cluster())


def _require_root_only(path: Path) -> None:
    """Refuse a token file that a non-root user could redirect while it is replaced."""
    try:
        weak = root_paths.open_step(path.parent)
    except OSError as error:
        raise ClientError(f"cannot read {path}", why=str(error), fix="muster config") from error
    if weak is not None:
        raise ClientError(
            f"refusing to replace {path}",
            why=f"{weak} is writable by a user other than root",
            fix=f"move the token to {TOKEN_FILE} on every node, and change [secret] path",
        )


def _read(path: Path) -> str:
    try:
        return saved_text.decode(plain_files.read(str(path)).encode(errors="surrogateescape"))
    except OSError as error:
        raise ClientError(
            f"cannot read {path}", why=error.strerror or str(error), fix="muster config"
        ) from error


def _aws(words: tuple[str, ...], stdin: str = "") -> str:
    """Run the AWS command line; the secret goes through standard input and output only."""
    try:
        done = process.run((*_AWS, *words), timeout=_SECONDS, stdin=stdin)
        if done.returncode == 0:
            return done.stdout
        why = process.describe_failure(done)
    except OSError as error:
        why = str(error)
    if invalid := proxies.invalid(os.environ):  # the command may quote its password
        why = "{} is invalid: {}".format(*invalid)
    raise ClientError(
        f"`aws secretsmanager {words[0]}` failed",
        why=redact(why),
        fix=(
            "the nodes' role is not allowed to write the secret. Use an administrator's"
            " credentials: sudo"
            " --preserve-env=AWS_ACCESS_KEY_ID,AWS_SECRET_ACCESS_KEY,AWS_SESSION_TOKEN"
            " muster token rotate"
        ),
    )
