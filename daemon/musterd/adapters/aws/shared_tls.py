"""One TLS context for all of a session's clients.

botocore parses the system's certificate authorities for every connection, and keeps a copy for
every client. That costs several times as much CPU as the call, and it has no option to avoid it.
"""

from functools import lru_cache
from pathlib import Path
from ssl import SSLContext
from typing import Any

from botocore.httpsession import create_urllib3_context


def create_context() -> SSLContext:
    """Return botocore's context, which loads a bundle again only after the file has changed."""
    context: SSLContext = create_urllib3_context()
    load = context.load_verify_locations

    @lru_cache(maxsize=1)
    def load_version(_changed: int, *locations: Any) -> None:
        load(*locations)

    def load_if_changed(bundle: str, *others: Any) -> None:
        load_version(Path(bundle).stat().st_ctime_ns, bundle, *others)

    context.load_verify_locations = load_if_changed  # type: ignore[assignment,method-assign]
    return context


def use(client: Any, context: SSLContext) -> None:
    """Have a new client connect with this context, directly and through a proxy."""
    connections = client._endpoint.http_session
    connections._manager.connection_pool_kw["ssl_context"] = context
    connections._get_ssl_context = lambda: context
