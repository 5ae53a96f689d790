"""User data from the instance metadata service, version 2."""

import http.client
import time
from collections.abc import Mapping

from muster_user_data.refusals import Refusal, SilentError

ENDPOINT = "169.254.169.254"
ANSWER_TIMEOUT = 2.0  # seconds for one answer; a wrong hop limit shows as silence
USER_DATA_LIMIT = 16_384  # bytes that EC2 takes (user guide, "Run commands at launch")


def read(endpoint: str, deadline: float) -> bytes:
    """Return the user data, b"" when the instance has none.

    Args:
        endpoint: host, or host:port.
        deadline: seconds, all attempts together.

    Raises:
        SilentError: the metadata service gave no answer in time, or refused.
    """
    end = time.monotonic() + deadline
    while True:
        try:
            return _read_once(endpoint)
        except (OSError, http.client.HTTPException) as error:
            if time.monotonic() + 1.0 > end:
                raise SilentError(Refusal.SILENT, endpoint=endpoint, why=str(error)) from error
            time.sleep(0.5)


def _read_once(endpoint: str) -> bytes:
    token = _ask(
        endpoint, "PUT", "/latest/api/token", {"X-aws-ec2-metadata-token-ttl-seconds": "60"}
    )
    if token is None:
        raise http.client.HTTPException("it gives no IMDSv2 token (404)")
    answer = _ask(
        endpoint, "GET", "/latest/user-data", {"X-aws-ec2-metadata-token": token.decode("ascii")}
    )
    return answer or b""


def _ask(endpoint: str, method: str, path: str, headers: Mapping[str, str]) -> bytes | None:
    """Return the body, None for 404."""
    connection = http.client.HTTPConnection(endpoint, timeout=ANSWER_TIMEOUT)
    try:
        connection.request(method, path, headers=dict(headers))
        response = connection.getresponse()
        body = response.read(2 * USER_DATA_LIMIT)
    finally:
        connection.close()
    if response.status == http.client.NOT_FOUND:
        return None
    if response.status != http.client.OK:
        # 5xx and throttling pass; asking again costs little.
        raise http.client.HTTPException(f"{method} {path} answered {response.status}")
    return body
