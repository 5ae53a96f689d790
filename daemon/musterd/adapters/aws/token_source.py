"""Reads the cluster token from its one configured source; there is no fallback to another."""

import asyncio
import errno
import grp
import os
import secrets
import stat
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from botocore.exceptions import ClientError
from typing_extensions import override

from muster_common.aws import new_secrets
from muster_common.aws.aws_errors import DENIED
from muster_common.errors import CloudError, SecretError, SecretMissingError
from muster_common.messages.cloud import aws as messages
from muster_common.text import saved_text
from muster_spec.spec.schema import Secret, SecretSource
from musterd.adapters.aws.ec2 import Ec2
from musterd.adapters.aws.session import Aws, error_code
from musterd.interfaces.ports import Clock, Secrets
from musterd.security import cluster_token
from musterd.security.cluster_token import Token, Tokens

if TYPE_CHECKING:
    from mypy_boto3_secretsmanager import SecretsManagerClient

GROUP = "musterd"
_LARGEST = 4096  # bytes; two tokens and their braces are under 200
_REREADS = 5  # of a secret that exists but that a read does not return yet
_PAUSE = 1.0
_GET = "secretsmanager:GetSecretValue"
_UNOPENED = {
    errno.ELOOP: "it is a symbolic link",
    errno.EACCES: f"musterd is not root: its group {GROUP} must be allowed to read it",
}
# The secret has no value, although the error code is that of a missing secret.
_WITHOUT_VALUE = "secret value"
_RESOURCE = "on resource: "  # precedes the resource of a denied call
_KINDS = {stat.S_IFDIR: "a directory", stat.S_IFIFO: "a named pipe"}


class TokenSource(Secrets):
    """Reads the source at every call and caches nothing.

    Args:
        read: returns the source's tokens; it stores its argument, if any, in a missing secret.
        heard: called with all tokens of each read: during a rotation, two are trusted.
    """

    def __init__(
        self, read: Callable[[Token | None], Awaitable[Tokens]], heard: Callable[[Tokens], None]
    ) -> None:
        self._read = read
        self._heard = heard

    @override
    async def token(self) -> str:
        return await self._issuing(None)

    @override
    async def create(self, token: str = "") -> str:
        if token:
            return await self._issuing(cluster_token.parse_token(token))
        random = secrets.token_bytes(cluster_token.TOKEN_BYTES)
        return await self._issuing(cluster_token.make_token(random))

    async def _issuing(self, new: Token | None) -> str:
        tokens = await self._read(new)
        self._heard(tokens)
        return tokens.issue.text()


def token_source(
    secret: Secret,
    cluster: str,
    aws: Callable[[], Aws],
    clock: Clock,
    heard: Callable[[Tokens], None],
    instance_id: str = "",
) -> TokenSource:
    """Choose the source that `[secret]` names.

    Args:
        secret: the section of the spec.
        cluster: the cluster's name.
        aws: creates or returns the session; called for Secrets Manager only.
        clock: paces reads of a secret that another node is creating.
        heard: called with all tokens of each read (`Tls.hear`).
        instance_id: a new secret gets the tags of this instance.
    """
    match secret.source:
        case SecretSource.SECRETS_MANAGER:
            name = secret.name or f"musterd/{cluster}"
            return TokenSource(
                partial(_from_secrets_manager, aws(), clock, name, instance_id), heard
            )
        case SecretSource.FILE:
            return TokenSource(partial(_from_file, Path(secret.path)), heard)
        case SecretSource.INLINE:
            return TokenSource(partial(_from_spec, secret.token), heard)


async def _from_spec(token: str, _new: Token | None) -> Tokens:
    return cluster_token.parse_secret(token)


async def _from_file(path: Path, _new: Token | None) -> Tokens:
    return cluster_token.parse_secret(await asyncio.to_thread(read_token_file, path))


async def _from_secrets_manager(
    aws: Aws, clock: Clock, name: str, instance_id: str, new: Token | None
) -> Tokens:
    """Read the secret; create a missing one with `new`; read again if another node was faster."""
    for attempt in range(_REREADS):
        if attempt:
            await clock.sleep(_PAUSE * attempt)
        last = attempt == _REREADS - 1
        try:
            value = await aws.run(partial(_read, aws, name, may_create=bool(new)), _GET)
            if new and isinstance(value, ClientError):
                tags = await _read_tags(aws, instance_id)
                create = partial(_create, aws, name, new, tags, value, last=last)
                value = await aws.run(create, "secretsmanager:CreateSecret")
        except CloudError as error:
            raise _unreadable(name, error) from error
        if isinstance(value, str):
            return _parsed(name, value)
    raise SecretError(messages.SECRET_WITHOUT_VALUE(name=name))


def _parsed(name: str, value: str) -> Tokens:
    try:
        return cluster_token.parse_secret(value)
    except SecretError as error:
        fix = messages.SECRET_OVERWRITTEN(name=name).fix
        raise SecretError(replace(error.problem, fix=fix)) from error


def _read(aws: Aws, name: str, *, may_create: bool) -> str | ClientError | None:
    """Return the value; None to read it again; the error if the secret is to be created.

    The client is not kept: it is seldom needed.
    """
    try:
        return _get(aws.secrets_manager(), name)
    except ClientError as unread:
        if not _may_be_missing(unread, name):
            raise
        if _WITHOUT_VALUE in str(unread):
            return None
        if not may_create:
            raise
        return unread


async def _read_tags(aws: Aws, instance_id: str) -> list[dict[str, str]]:
    """Return the tags for a new secret. With static discovery, a node may not reach EC2."""
    with suppress(CloudError):
        for own in await Ec2(aws, vpc_id="").described((instance_id,)) if instance_id else ():
            return new_secrets.select_tags(dict(own.tags))
    return []


def _create_tagged(create: Callable[..., object], tags: list[dict[str, str]]) -> None:
    try:
        create(**({"Tags": tags} if tags else {}))
    except ClientError as tagged:
        if not tags or error_code(tagged) not in DENIED:
            raise
        try:  # the role may lack TagResource
            create()
        except ClientError as error:
            raise (tagged if error_code(error) in DENIED else error) from None


def _create(
    aws: Aws, name: str, new: Token, tags: list[dict[str, str]], unread: ClientError, *, last: bool
) -> str | None:
    """Return the value of the new secret; None when it has to be read again."""
    denied, value = error_code(unread) in DENIED, cluster_token.secret_text(new)
    create = partial(
        aws.secrets_manager().create_secret,
        Name=name,
        SecretString=value,
        Description="Cluster token, created by the first node",
    )
    try:
        _create_tagged(create, tags)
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
    """Return True if a secret that could not be read may not exist."""
    if error_code(error) == "ResourceNotFoundException":
        return True
    return error_code(error) in DENIED and new_secrets.may_be_missing(name, str(error))


def _get(client: "SecretsManagerClient", name: str) -> str:
    # A binary secret is not a token, so it reads as empty.
    return client.get_secret_value(SecretId=name).get("SecretString", "")


def _unreadable(name: str, error: CloudError) -> SecretError:
    cause = error.__cause__
    code = error_code(cause) if isinstance(cause, ClientError) else ""
    if new_secrets.OF_KMS.search(str(cause)):  # AWS's text, not ours
        if code in DENIED:
            return SecretError(messages.SECRET_KEY_DENIED(name=name, why=error.why))
        return SecretError(messages.SECRET_KEY_UNUSABLE(name=name, why=error.why))
    if code == "InvalidRequestException":
        return SecretError(messages.SECRET_DELETED(name=name, why=error.why))
    named = code == "ResourceNotFoundException" or _RESOURCE in str(cause)
    may_be_missing = isinstance(cause, ClientError) and _may_be_missing(cause, name)
    is_read = isinstance(cause, ClientError) and cause.operation_name == "GetSecretValue"
    if named and may_be_missing and is_read:
        return SecretMissingError(messages.SECRET_GONE(name=name, why=error.why))
    return (SecretMissingError if may_be_missing else SecretError)(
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
    if "\0" in text or not saved_text.unwrapped(text).isascii():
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
