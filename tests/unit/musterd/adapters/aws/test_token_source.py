"""Reading the token from its one source: Secrets Manager (with its race), a file, or the spec."""

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import uuid4

import pytest

from fake_ec2 import Fault, Policy, Region
from fake_ec2.policy import fill
from muster_common.messages.cloud import aws as messages
from muster_common.messages.message import Message
from muster_spec.spec.schema import Secret, SecretSource
from musterd.adapters.aws.session import Aws
from musterd.adapters.aws.token_source import TokenSource, read_token_file, token_source
from musterd.adapters.node.clock import SystemClock
from musterd.security import cluster_token
from refused import refused

TOKEN = cluster_token.make_token(bytes(range(32)))
POLICY = Path(__file__).parents[5] / "packaging" / "aws" / "node-policy.json"
CHANGING = {"PutSecretValue", "UpdateSecret", "DeleteSecret"}


class QuickClock(SystemClock):
    """Does not make tests wait for pauses."""

    async def sleep(self, seconds: float) -> None:
        await super().sleep(min(seconds, 0.01))


@pytest.fixture
def cluster() -> str:
    """Name a cluster of this test only: the region's Secrets Manager outlives a region."""
    return f"c{uuid4().hex[:12]}"


def from_secrets_manager(aws: Aws, cluster: str) -> TokenSource:
    secret = Secret(SecretSource.SECRETS_MANAGER)
    return token_source(secret, cluster, lambda: aws, QuickClock(), lambda _tokens: None)


def actions(region: Region) -> list[str]:
    return [call.action for call in region.calls.list() if call.service == "secretsmanager"]


async def test_nodes_that_boot_at_once_make_one_secret(region: Region, cluster: str) -> None:
    sessions = [Aws(region.estate.region) for _ in range(4)]
    tokens = await asyncio.gather(
        *(from_secrets_manager(aws, cluster).create() for aws in sessions)
    )
    for aws in sessions:
        aws.close()
    assert len(set(tokens)) == 1
    assert not CHANGING & set(actions(region))
    one = Aws(region.estate.region)
    stored = await one.run(
        lambda: one.secrets_manager().get_secret_value(SecretId=f"musterd/{cluster}"),
        "secretsmanager:",
    )
    one.close()
    assert cluster_token.parse_secret(stored["SecretString"]).issue.text() == tokens[0]


@pytest.fixture
async def nodes(
    region: Region, cluster: str, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[list[Aws]]:
    """Sessions under the policy that the project ships, which names the secret by its ARN."""
    text = fill(
        POLICY.read_text(encoding="utf-8"),
        region=region.estate.region,
        account="123456789012",
        cluster=cluster,
    )
    region.permissions.set("node", Policy(text))
    [instance] = await region.run_instances(1, profile="node")
    keys = region.credentials.of_instance(instance.instance_id, "node")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", keys.access_key)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", keys.secret_key)
    monkeypatch.setenv("AWS_SESSION_TOKEN", keys.token)
    sessions = [Aws(region.estate.region) for _ in range(3)]
    yield sessions
    for session in sessions:
        session.close()


async def test_nodes_under_the_shipped_policy_make_one_secret(
    nodes: list[Aws], cluster: str
) -> None:
    """AWS denies them to read one that does not exist."""
    tokens = await asyncio.gather(*(from_secrets_manager(aws, cluster).create() for aws in nodes))
    assert len(set(tokens)) == 1


async def test_deleted_secret_is_reported_as_missing_under_the_shipped_policy(
    nodes: list[Aws], cluster: str
) -> None:
    with refused(messages.SECRET_GONE, name=f"musterd/{cluster}"):
        await from_secrets_manager(nodes[0], cluster).token()


async def test_denied_secret_creation_is_reported(
    nodes: list[Aws], region: Region, cluster: str
) -> None:
    region.permissions.set("node", Policy({"Statement": []}))
    with refused(messages.SECRET_UNREADABLE) as caught:
        await from_secrets_manager(nodes[0], cluster).create()
    assert "secretsmanager:CreateSecret" in caught.value.problem.params["fix"]


async def create(aws: Aws, name: str, value: str) -> None:
    await aws.run(
        lambda: aws.secrets_manager().create_secret(Name=name, SecretString=value),
        "secretsmanager:CreateSecret",
    )


async def test_secret_of_any_name_is_read_with_its_trusted_tokens(aws: Aws, cluster: str) -> None:
    other = cluster_token.make_token(bytes(32))
    both = f'{{"v":1,"issue":"{TOKEN.text()}","trust":["{TOKEN.text()}","{other.text()}"]}}'
    await create(aws, f"team/{cluster}", both)
    heard: list[cluster_token.Tokens] = []
    secret = Secret(SecretSource.SECRETS_MANAGER, name=f"team/{cluster}")
    source = token_source(secret, "web", lambda: aws, QuickClock(), heard.append)
    assert await source.token() == TOKEN.text()
    assert heard == [cluster_token.Tokens(TOKEN, (TOKEN, other))]


async def test_another_value_in_the_secret_is_refused_unrepeated(aws: Aws, cluster: str) -> None:
    await create(aws, f"musterd/{cluster}", "hunter2hunter2")
    with refused(messages.TOKEN_MALFORMED) as caught:
        await from_secrets_manager(aws, cluster).token()
    assert "hunter2" not in f"{caught.value} {caught.value.fix}"
    assert caught.value.fix == messages.SECRET_OVERWRITTEN(name=f"musterd/{cluster}").fix


async def test_a_given_token_is_stored_unless_the_secret_has_another(
    aws: Aws, cluster: str
) -> None:
    source = from_secrets_manager(aws, cluster)
    assert await source.create(TOKEN.text()) == TOKEN.text()
    assert await source.create(cluster_token.make_token(bytes(32)).text()) == TOKEN.text()


@pytest.mark.parametrize("action", ["GetSecretValue", "CreateSecret"])
async def test_a_missing_permission_is_named(
    aws: Aws, region: Region, cluster: str, action: str
) -> None:
    if action == "GetSecretValue":
        await create(aws, f"musterd/{cluster}", cluster_token.secret_text(TOKEN))
    region.faults.add(failing("AccessDeniedException", action=action))
    with refused(messages.SECRET_UNREADABLE) as caught:
        await from_secrets_manager(aws, cluster).create()
    assert f"secretsmanager:{action}" in caught.value.problem.params["fix"]
    assert not CHANGING & set(actions(region))


def failing(code: str, message: str = "", action: str = "GetSecretValue") -> Fault:
    return Fault(service="secretsmanager", action=action, code=code, status=400, message=message)


@pytest.mark.parametrize(
    ("fault", "message"),
    [
        (
            failing("AccessDeniedException", "Access to KMS is not allowed"),
            messages.SECRET_KEY_DENIED,
        ),
        (
            failing(
                "AccessDeniedException",
                "User: arn:aws:sts::123456789012:assumed-role/node/i-1 is not authorized to"
                " perform: kms:Decrypt on resource: arn:aws:kms:eu-west-1:123456789012:key/1",
            ),
            messages.SECRET_KEY_DENIED,
        ),
        (
            failing(
                "DecryptionFailure",
                "Secrets Manager can't decrypt the protected secret text using the provided KMS"
                " key.",
            ),
            messages.SECRET_KEY_UNUSABLE,
        ),
        (
            failing(
                "InvalidRequestException",
                "arn:aws-cn:kms:cn-north-1:123456789012:key/1 is pending deletion.",
            ),
            messages.SECRET_KEY_UNUSABLE,
        ),
        (
            failing(
                "AccessDeniedException",
                "The ciphertext refers to a customer master key that does not exist, does not exist"
                " in this region, or you are not allowed to access.",
            ),
            messages.SECRET_KEY_DENIED,
        ),
        (
            failing(
                "InvalidRequestException",
                "You can't perform this operation on the secret because it was marked for"
                " deletion.",
            ),
            messages.SECRET_DELETED,
        ),
    ],
)
async def test_the_fix_of_an_unreadable_secret_follows_its_cause(
    aws: Aws, region: Region, cluster: str, fault: Fault, message: Message
) -> None:
    region.faults.add(fault)
    with refused(message, name=f"musterd/{cluster}"):
        await from_secrets_manager(aws, cluster).token()


async def test_a_secret_without_a_value_is_reported_as_such(
    aws: Aws, region: Region, cluster: str
) -> None:
    """`aws secretsmanager create-secret --name NAME` alone makes one.

    Who does so may give the nodes no permission to make secrets.
    """
    await aws.run(
        lambda: aws.secrets_manager().create_secret(Name=f"musterd/{cluster}"),
        "secretsmanager:CreateSecret",
    )
    region.faults.add(failing("AccessDeniedException", action="CreateSecret"))
    with refused(messages.SECRET_WITHOUT_VALUE, name=f"musterd/{cluster}"):
        await from_secrets_manager(aws, cluster).token()


async def test_secret_that_is_not_yet_visible_is_read_again(
    aws: Aws, region: Region, cluster: str
) -> None:
    await create(aws, f"musterd/{cluster}", cluster_token.secret_text(TOKEN))
    absent = Fault(
        action="GetSecretValue",
        service="secretsmanager",
        code="ResourceNotFoundException",
        status=400,
        count=2,
    )
    region.faults.add(absent)
    assert await from_secrets_manager(aws, cluster).create() == TOKEN.text()


def never() -> Aws:
    raise AssertionError("no AWS session is wanted here")


async def test_the_token_in_the_spec_needs_no_aws() -> None:
    secret = Secret(SecretSource.INLINE, token=TOKEN.text())
    source = token_source(secret, "web", never, QuickClock(), lambda _tokens: None)
    assert await source.token() == TOKEN.text()


@pytest.mark.system
async def test_a_root_only_file_is_read(tmp_path: Path) -> None:
    path = tmp_path / "token"
    path.write_text(TOKEN.text() + "\n")
    path.chmod(0o600)
    secret = Secret(SecretSource.FILE, path=str(path))
    source = token_source(secret, "web", never, QuickClock(), lambda _tokens: None)
    assert await source.token() == TOKEN.text()


def give_to_group(path: Path) -> None:
    os.chown(path, -1, 12345)
    path.chmod(0o640)


def give_to_user(path: Path) -> None:
    os.chown(path, 12345, -1)


def make_link(path: Path) -> None:
    path.rename(path.with_name("real"))
    path.symlink_to(path.with_name("real"))


def make_pipe(path: Path) -> None:
    path.unlink()
    os.mkfifo(path, 0o600)


def make_folder(path: Path) -> None:
    path.unlink()
    path.mkdir(mode=0o700)


def make_binary(path: Path) -> None:
    path.write_bytes(b"\xff\xfd")


@pytest.mark.parametrize(
    ("spoil", "message", "params"),
    [
        (lambda path: path.unlink(), messages.TOKEN_FILE_MISSING, {}),
        (
            lambda path: path.chmod(0o604),
            messages.TOKEN_FILE_UNSAFE,
            {"why": "its mode is 0604: others may read it or its group write it"},
        ),
        (
            lambda path: path.chmod(0o620),
            messages.TOKEN_FILE_UNSAFE,
            {"why": "its mode is 0620: others may read it or its group write it"},
        ),
        (
            give_to_group,
            messages.TOKEN_FILE_UNSAFE,
            {"why": "gid 12345 may read it, which is not the group musterd"},
        ),
        (
            give_to_user,
            messages.TOKEN_FILE_UNSAFE,
            {"why": "its owner is uid 12345, not root"},
        ),
        (make_link, messages.TOKEN_FILE_UNREADABLE, {"why": "it is a symbolic link"}),
        (make_pipe, messages.TOKEN_FILE_NOT_REGULAR, {"kind": "a named pipe"}),
        (make_folder, messages.TOKEN_FILE_NOT_REGULAR, {"kind": "a directory"}),
        (make_binary, messages.TOKEN_FILE_NOT_ASCII, {}),
        (
            lambda path: path.write_text(TOKEN.text(), "utf-16-le"),
            messages.TOKEN_FILE_NOT_ASCII,
            {},
        ),
    ],
)
@pytest.mark.system
def test_a_file_that_others_can_touch_is_refused(
    tmp_path: Path, spoil: Callable[[Path], None], message: Message, params: dict[str, str]
) -> None:
    path = tmp_path / "token"
    path.write_text(TOKEN.text())
    path.chmod(0o600)
    spoil(path)
    with refused(message, path=path, **params) as caught:
        read_token_file(path)
    assert TOKEN.text() not in f"{caught.value} {caught.value.fix}"


@pytest.mark.parametrize("make", [make_folder, make_pipe])
def test_refusing_a_folder_or_a_pipe_leaves_no_descriptor_open(
    tmp_path: Path, make: Callable[[Path], None]
) -> None:
    path = tmp_path / "token"
    path.touch()
    make(path)
    before = os.listdir("/proc/self/fd")
    for _ in range(3):
        with refused(messages.TOKEN_FILE_NOT_REGULAR):
            read_token_file(path)
    assert os.listdir("/proc/self/fd") == before


@pytest.mark.parametrize("mode", [0o600, 0o640])
@pytest.mark.system
def test_root_only_file_is_reported_with_a_fix(mode: int) -> None:
    """The daemon is not root, and has no capability that would make up for it."""
    with TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)
        path = Path(folder) / "token"
        path.write_text(TOKEN.text())
        os.chown(path, 0, 0)
        path.chmod(mode)
        groups = os.getgroups()
        os.setgroups([])
        os.setegid(12345)
        os.seteuid(12345)
        try:
            with refused(messages.TOKEN_FILE_UNREADABLE, path=path, group="musterd"):
                read_token_file(path)
        finally:
            os.seteuid(0)
            os.setegid(0)
            os.setgroups(groups)


@pytest.mark.system
def test_a_file_may_be_read_by_the_daemons_group(tmp_path: Path) -> None:
    path = tmp_path / "token"
    path.write_text(TOKEN.text())
    os.chown(path, 0, 0)
    path.chmod(0o640)
    assert read_token_file(path, group="root") == TOKEN.text()
