"""One AWS session for `ec2` and `token_source`: its threads, its deadline, its errors.

botocore rather than boto3's own layer on top of it: the clients are the same objects, and an
idle daemon is some MiB smaller. Credentials come from the instance profile.
"""

import asyncio
import os
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Any, TypeVar, cast

from botocore.config import Config
from botocore.exceptions import (
    BotoCoreError,
    ClientError,
    CredentialRetrievalError,
    HTTPClientError,
    NoCredentialsError,
    PartialCredentialsError,
)
from botocore.exceptions import (
    ConnectionError as BotocoreConnectionError,
)
from botocore.loaders import JSONFileLoader
from botocore.parsers import ResponseParserError
from botocore.session import Session
from pydantic_core import from_json
from typing_extensions import override

from muster_common.aws import aws_errors, imds
from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.cloud import aws as messages
from musterd.adapters.aws import clock_skew, shared_tls

if TYPE_CHECKING:
    from botocore.client import BaseClient
    from mypy_boto3_ec2 import EC2Client
    from mypy_boto3_secretsmanager import SecretsManagerClient
    from mypy_boto3_sts import STSClient

Answer = TypeVar("Answer")

# Raised by `work` if a required field of AWS's response is missing or has another type.
_INCOMPLETE = (LookupError, TypeError, ValueError, AttributeError)
# Created on demand. In a lost zone many calls hang at once, and must not delay the others.
_THREADS = 16
ROLE_SECONDS = 3600  # AWS's maximum for role chaining
RENEWAL_SECONDS = 30.0  # between renewals after a denial; each loads botocore's models again


class _LeanModels(JSONFileLoader):
    """Stores botocore's service models compactly, as plain dicts with interned strings."""

    @override
    def load_file(self, file_path: str) -> Any:
        plain = Path(f"{file_path}.json")
        if not plain.is_file():
            return super().load_file(file_path)
        return from_json(plain.read_bytes())


def _create_session() -> Session:
    session = Session()
    session.get_component("data_loader").file_loader = _LeanModels()
    clock_skew.correct(session)
    for name, value in imds.BOTOCORE_SETTINGS.items():
        session.set_config_variable(name, value)
    return session


class Aws:
    """A session for one region. Calls run in worker threads and have a deadline.

    Args:
        region: such as "eu-west-1".
        deadline: seconds after which a call is abandoned, even if its thread still runs. A thread
            itself ends after at most two attempts of connect (3 s) and read (8 s).
    """

    def __init__(self, region: str, *, deadline: float = 20.0) -> None:
        self._region = region
        self._deadline = deadline
        self._executor = ThreadPoolExecutor(max_workers=_THREADS, thread_name_prefix="aws")
        self._session, self._tls = _create_session(), shared_tls.create_context()
        self._ec2: dict[str, tuple[EC2Client, float]] = {}  # by role; creation time (monotonic)
        self._kept: dict[str, BaseClient] = {}  # by service
        self._renewal_due = 0.0  # monotonic
        self._making = threading.Lock()  # botocore's clients are thread-safe, creating them is not
        self._config = Config(
            connect_timeout=3,
            read_timeout=8,
            retries={"mode": "standard", "total_max_attempts": 2},
            max_pool_connections=_THREADS,
            user_agent_extra="muster",
        )

    def renew_credentials(self) -> None:
        """Have the next call fetch credentials. botocore keeps those of a former role for hours."""
        self._session, self._ec2, self._kept = _create_session(), {}, {}

    def ec2(self, role: str = "") -> "EC2Client":
        """Return the EC2 client of a role. Call it in a thread: creation takes over 0.1 s.

        Args:
            role: ARN of a role whose credentials it uses, "" for the instance's own.

        Raises:
            ClientError: the instance's role may not assume that one.
            NoCredentialsError: there are none yet. A client created now would never have any.
        """
        # Two threads may both create one; the second wins, which is harmless.
        kept = self._ec2  # a renewal meanwhile must discard the new client too
        made = kept.get(role)
        if made is None or (role and monotonic() - made[1] > ROLE_SECONDS / 2):
            made = kept[role] = self._new_ec2(role), monotonic()
        return made[0]

    def _new_ec2(self, role: str) -> "EC2Client":
        with self._making:
            if self._session.get_credentials() is None:
                raise NoCredentialsError
            keys = self._assumed(role) if role else (None, None, None)
            client = self._create_client(
                "ec2",
                aws_access_key_id=keys[0],
                aws_secret_access_key=keys[1],
                aws_session_token=keys[2],
            )
        return cast("EC2Client", client)

    def _create_client(self, service: str, **keys: Any) -> "BaseClient":
        client = self._session.create_client(
            service, region_name=self._region, config=self._config, **keys
        )
        shared_tls.use(client, self._tls)
        return client

    def _assumed(self, role: str) -> tuple[str, str, str]:
        """Return the credentials of a role: key id, secret key and session token."""
        made = self._create_client("sts")
        given = cast("STSClient", made).assume_role(
            RoleArn=role, RoleSessionName="muster", DurationSeconds=ROLE_SECONDS
        )["Credentials"]
        return given["AccessKeyId"], given["SecretAccessKey"], given["SessionToken"]

    def route53(self) -> "BaseClient":
        """Return the client of Route 53. Raises NoCredentialsError, as `ec2` does."""
        return self._client("route53")

    def auto_scaling(self) -> Any:
        """Return the client of EC2 Auto Scaling. Raises NoCredentialsError, as `ec2` does."""
        return self._client("autoscaling")

    def backup(self) -> Any:
        """Return the client of AWS Backup. Raises NoCredentialsError, as `ec2` does."""
        return self._client("backup")

    def load_balancing(self) -> Any:
        """Return the client of Elastic Load Balancing. Raises NoCredentialsError, as `ec2` does."""
        return self._client("elbv2")

    def _client(self, service: str) -> "BaseClient":
        with self._making:
            kept = self._kept  # as in `ec2`
            if service not in kept:
                if self._session.get_credentials() is None:
                    raise NoCredentialsError
                kept[service] = self._create_client(service)
            return kept[service]

    def secrets_manager(self) -> "SecretsManagerClient":
        """Create a Secrets Manager client."""
        with self._making:
            client = self._create_client("secretsmanager")
        return cast("SecretsManagerClient", client)

    async def run(self, work: Callable[[], Answer], doing: str) -> Answer:
        """Run `work` in a thread, within the deadline.

        Args:
            work: calls that may raise botocore's errors.
            doing: the main API action, "service:Action", for errors that do not name theirs.

        Raises:
            CloudError: every failure; `kind` classifies it.
        """
        loop = asyncio.get_running_loop()
        try:
            async with asyncio.timeout(self._deadline):
                return await loop.run_in_executor(self._executor, work)
        except TimeoutError:
            why = f"no response within {self._deadline:.0f} s"
            raise aws_errors.unanswered(doing, why) from None
        except ClientError as error:
            self._renew_if_blocked(error)
            raise cloud_error(error, doing) from error
        except (BotoCoreError, ResponseParserError, *_INCOMPLETE) as error:
            if invalid := aws_errors.invalid_proxy(os.environ):
                raise invalid from None
            if isinstance(error, BotoCoreError | ResponseParserError):
                raise cloud_error(error, doing) from error
            why = f"incomplete response ({type(error).__name__}: {error})"
            raise CloudError(
                CloudErrorKind.WRONG, messages.NOT_AWS(action=doing, why=why)
            ) from error

    def _renew_if_blocked(self, error: ClientError) -> None:
        """Fetch credentials again if the role cannot read whether the instance has another one."""
        is_denied = error_code(error) in {"UnauthorizedOperation", "AuthFailure"}
        now = monotonic()
        if is_denied and error.operation_name == "DescribeInstances" and now >= self._renewal_due:
            self._renewal_due = now + RENEWAL_SECONDS
            self.renew_credentials()

    def close(self) -> None:
        """Shut down the threads; a hung call ends at its own timeout."""
        self._executor.shutdown(wait=False, cancel_futures=True)


def error_code(error: ClientError) -> str:
    """Return the error code of an AWS error response."""
    return str(error.response.get("Error", {}).get("Code", ""))


def cloud_error(error: ClientError | BotoCoreError | ResponseParserError, doing: str) -> CloudError:
    """Convert a botocore error to a CloudError, with a fix that matches its cause."""
    if isinstance(error, ClientError):
        return _answered(error, f"{doing.partition(':')[0]}:{error.operation_name}")
    if isinstance(error, NoCredentialsError | PartialCredentialsError | CredentialRetrievalError):
        return CloudError(CloudErrorKind.REFUSED, messages.NO_CREDENTIALS(action=doing))
    if isinstance(error, HTTPClientError | BotocoreConnectionError):
        return aws_errors.unanswered(doing, str(error))
    why = f"{type(error).__name__}: {error}"
    return CloudError(CloudErrorKind.WRONG, messages.NOT_AWS(action=doing, why=why))


def _answered(error: ClientError, action: str) -> CloudError:
    text = str(error.response.get("Error", {}).get("Message", ""))
    status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)
    return aws_errors.refused(action, error_code(error), text, status)
