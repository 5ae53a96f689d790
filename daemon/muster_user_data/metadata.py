"""Fetches user data from the instance metadata service, with retries."""

import time

from muster_agent import imds
from muster_user_data.refusals import Refusal, SilentError

ENDPOINT = imds.SERVICE[0]


def read(endpoint: str, deadline: float) -> bytes:
    """Return the user data, b"" if the instance has none.

    Args:
        endpoint: host, or host:port.
        deadline: seconds for all attempts together.

    Raises:
        SilentError: the metadata service did not respond in time, or refused.
    """
    host, _, port = endpoint.partition(":")
    end = time.monotonic() + deadline
    while True:
        try:
            return imds.user_data((host, int(port or 80)))
        except OSError as error:
            if time.monotonic() + 1.0 > end:
                raise SilentError(Refusal.SILENT, endpoint=endpoint, why=str(error)) from error
            time.sleep(0.5)
