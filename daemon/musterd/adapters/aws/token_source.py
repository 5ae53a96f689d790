"""Reads the cluster token from its one configured source; there is no fallback to another."""

import asyncio
import errno
import grp
import os
import re
import secrets
import stat
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common import saved_text
from muster_common.aws_errors import DENIED
from muster_common.errors import CloudError, SecretError
from muster_common.messages import aws as messages
from muster_common.spec.schema import Secret, SecretSource
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import Clock, Secrets
from musterd.security import cluster_token
from musterd.security.cluster_token import Tokens

if TYPE_CHECKING:
    from mypy_boto3_secretsmanager import SecretsManagerClient

GROUP = "musterd"
_LARGEST = 4096  # bytes; two tokens and their braces are under 200
_REREADS = 5  # of a secret that exists but that a read does not return yet
_PAUSE = 1.0
_UNOPENED = {
    errno.ELOOP: "it is a symbolic link",
    errno.EACCES: f"musterd is not root: its group {GROUP} must be allowed to read it",
}
# Secrets Manager has no error code for problems with a secret's KMS key ("Access to KMS is not
# allowed" comes as AccessDeniedException).
_OF_KMS = re.compile(r"Access to KMS|KMS key|customer master key|perform: kms:|:kms:\S+:key/")
# The secret has no value, although the error code is that of a missing secret.
_WITHOUT_VALUE = "secret value"
_RESOURCE = "on resource: "  # precedes the resource of a denied call
_KINDS = {stat.S_IFDIR: "a directory", stat.S_IFIFO: "a named pipe"}


class TokenSource(Secrets):
    """Reads the source at every call and caches nothing.

    Args:
        read: returns the value as stored.
        heard: called with all tokens of each read: during a rotation, two are trusted.
    """

    def __init__(self, read: Callable[[], Awaitable[str]], heard: Callable[[Tokens], None]) -> None:
        self._read = read
        self._heard = heard

    @override
    async def token(self) -> str:
        tokens = cluster_token.parse_secret(await self._read())
        self._heard(tokens)
        return tokens.issue.text()


def token_source(
    secret: Secret,
    cluster: str,
    aws: Callable[[], Aws],
    clock: Clock,
    heard: Callable[[Tokens], None],
    *,
    may_create: bool = True,
) -> TokenSource:
    """Choose the source that `[secret]` names.

    Args:
        secret: the section of the spec.
        cluster: the cluster's name.
        aws: creates or returns the session; called for Secrets Manager only.
        clock: paces reads of a secret that another node is creating.
        heard: called with all tokens of each read (`Tls.hear`).
        may_create: whether to create a secret that does not exist. False once a token is known: the
            secret was then deleted by a person, or the response is wrong, and another token would
            help with neither.
    """
    match secret.source:
        case SecretSource.SECRETS_MANAGER:
            name = secret.name or f"musterd/{cluster}"
            read = partial(_from_secrets_manager, aws(), clock, name, may_create=may_create)
            return TokenSource(read, heard)
        case SecretSource.FILE:
            return TokenSource(
                partial(asyncio.to_thread, read_token_file, Path(secret.path)), heard
            )
        case SecretSource.INLINE:
            return TokenSource(partial(_from_spec, secret.token), heard)


async def _from_spec(token: str) -> str:
    return token


async def _from_secrets_manager(aws: Aws, clock: Clock, name: str, *, may_create: bool) -> str:
    """Read the secret; create it if there is none; read again if another node was faster."""
    for attempt in range(_REREADS):
        if attempt:
            await clock.sleep(_PAUSE * attempt)
        last = attempt == _REREADS - 1
        try:
            value = await aws.run(
                partial(_ask, aws, name, may_create=may_create, last=last),
                "secretsmanager:GetSecretValue",
            )
        except CloudError as error:
            raise _unreadable(name, error) from error
        if value is not None:
            return value
    raise SecretError(messages.SECRET_WITHOUT_VALUE(name=name))


def _ask(aws: Aws, name: str, *, may_create: bool, last: bool) -> str | None:
    """Return the value, new if there was no secret; None when it has to be read again.

    The client is not kept: it is needed once at boot and takes some MiB.
    """
    client = aws.secrets_manager()
    try:
        return _get(client, name)
    except ClientError as error:
        unread = error
    denied = error_code(unread) in DENIED
    if not may_create or not _may_be_missing(unread, name):
        raise unread
    if _WITHOUT_VALUE in str(unread):
        return None
    value = cluster_token.secret_text(
        cluster_token.make_token(secrets.token_bytes(cluster_token.TOKEN_BYTES))
    )
    try:
        client.create_secret(
            Name=name, SecretString=value, Description="Cluster token, created by the first node"
        )
    except ClientError as error:
        exists = error_code(error) == "ResourceExistsException"
        if exists and not (denied and last):
            return None
        # If AWS names the resource, the read was denied because the secret does not exist.
        to_read = denied and (exists or _RESOURCE not in str(unread))
        raise unread if to_read else error from None
    # Detect a role that can create secrets but not read them now, rather than at the next boot.
    return None if denied else value


def _may_be_missing(error: ClientError, name: str) -> bool:
    """Return True if a secret that could not be read may not exist.

    A role that may read it by its ARN is denied one that does not exist: it has no ARN yet. AWS's
    message then names it as the request did, without the six characters at the ARN's end.
    """
    if error_code(error) == "ResourceNotFoundException":
        return True
    known = name.startswith("arn:") or re.search(rf"{re.escape(name)}-\w{{6}}\b", str(error))
    return error_code(error) in DENIED and not known and not _OF_KMS.search(str(error))


def _get(client: "SecretsManagerClient", name: str) -> str:
    # A binary secret is not a token, so it reads as empty.
    return client.get_secret_value(SecretId=name).get("SecretString", "")


def _unreadable(name: str, error: CloudError) -> SecretError:
    cause = error.__cause__
    code = error_code(cause) if isinstance(cause, ClientError) else ""
    if _OF_KMS.search(str(cause)):  # AWS's text, not ours
        if code in DENIED:
            return SecretError(messages.SECRET_KEY_DENIED(name=name, why=error.why))
        return SecretError(messages.SECRET_KEY_UNUSABLE(name=name, why=error.why))
    if code == "InvalidRequestException":
        return SecretError(messages.SECRET_DELETED(name=name, why=error.why))
    named = code == "ResourceNotFoundException" or _RESOURCE in str(cause)
    if named and isinstance(cause, ClientError) and _may_be_missing(cause, name):
        return SecretError(messages.SECRET_GONE(name=name, why=error.why))
    return SecretError(
        messages.SECRET_UNREADABLE(name=name, why=error.sentence, fix=error.problem.fix)
    )


def read_token_file(path: Path, *, group: str = GROUP) -> str:
    """Return the content of a file that only root and musterd's group can access.

    musterd reads it as its own user, so a file that only root may read is of no use to it.

    Raises:
        SecretError: it is missing, too permissive, owned by another user, or not a regular file.
    """
    try:
        # Do not follow links: the file that is checked must be the file that is read.
        descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    except FileNotFoundError as error:
        raise SecretError(messages.TOKEN_FILE_MISSING(path=path, group=group)) from error
    except OSError as error:
        why = _UNOPENED.get(error.errno or 0, error.strerror or "")
        unreadable = messages.TOKEN_FILE_UNREADABLE(path=path, why=why, group=group)
        raise SecretError(unreadable) from error
    try:  # not fdopen, which leaks the descriptor of a directory
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            kind = _KINDS.get(stat.S_IFMT(status.st_mode), "a device")
            raise SecretError(messages.TOKEN_FILE_NOT_REGULAR(path=path, kind=kind, group=group))
        why = _unsafe(status, group)
        if why:
            raise SecretError(messages.TOKEN_FILE_UNSAFE(path=path, why=why, group=group))
        content = os.read(descriptor, _LARGEST + 1)
    finally:
        os.close(descriptor)
    text = saved_text.decode(content[:_LARGEST])
    if not saved_text.unwrapped(text).isascii():
        raise SecretError(messages.TOKEN_FILE_NOT_ASCII(path=path))
    return text


def _unsafe(status: os.stat_result, group: str) -> str:
    """Return who besides root and the group can access the file, "" for no one."""
    if status.st_uid != 0:
        return f"its owner is uid {status.st_uid}, not root"
    mode = stat.S_IMODE(status.st_mode)
    if mode & 0o037:
        return f"its mode is {mode:04o}: others may read it or its group write it"
    if mode & 0o040:
        try:
            allowed = grp.getgrnam(group).gr_gid
        except KeyError:
            allowed = 0
        if status.st_gid not in (0, allowed):
            return f"gid {status.st_gid} may read it, which is not the group {group}"
    return ""
