"""Builds a request to EC2: its endpoint, proxy and signature.

The environment's variables are those of AWS's own tools. The signature is Version 4, as the IAM
user guide describes it.
"""

import hashlib
import hmac
import os
import ssl
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime
from functools import cache, partial
from http.client import HTTPConnection, HTTPSConnection
from urllib.parse import SplitResult, urlsplit

from muster_common.aws import resolver

# GovCloud's ordinary endpoints are the FIPS ones (botocore's rules for EC2), except for S3.
_ALWAYS_FIPS = "us-gov-"
# Variables are named by service id, which for these is not the endpoint prefix.
_SERVICE_IDS = {"monitoring": "cloudwatch", "events": "eventbridge"}
_ALGORITHM, _LAST = "AWS4-HMAC-SHA256", "aws4_request"
_FORM = {"content-type": "application/x-www-form-urlencoded; charset=utf-8"}


class ProxyInvalidError(OSError):
    """HTTPS_PROXY is unusable."""


def url(region: str, domain: str, service: str = "ec2") -> str:
    """Return a service's endpoint in a region.

    Args:
        region: of this instance.
        domain: of its partition, as instance metadata reports it: `amazonaws.com.cn`.
        service: its endpoint prefix.
    """
    for suffix in (f"_{_SERVICE_IDS.get(service, service)}", f"_{service}", ""):
        if given := os.environ.get(f"AWS_ENDPOINT_URL{suffix.upper()}"):
            return given
    fips = os.environ.get("AWS_USE_FIPS_ENDPOINT", "").lower() == "true"
    is_fips_anyway = region.startswith(_ALWAYS_FIPS) and service != "s3"
    name = f"{service}-fips" if fips and not is_fips_anyway else service
    return f"https://{name}.{region}.{domain}"


def connection(address: str, timeout: float = 10.0, *, is_lazy: bool = False) -> HTTPConnection:
    """Return a connection, not yet opened, through the proxy that the environment names.

    Args:
        address: a URL.
        timeout: seconds for connecting to any of the host's addresses, and for each read.
        is_lazy: read certificate authorities on demand, if the system has a folder of them. It may
            lack some of the system's bundle, so repeat a failed verification without this.

    Raises:
        OSError: the proxy's URL or the certificate authorities are unusable.
    """
    target = urlsplit(address)
    host, connect = target.hostname or "", resolver.connect
    if target.scheme == "http":
        opened = HTTPConnection(host, target.port or 80, timeout=timeout)
    else:
        trusted = _trust(os.environ.get("AWS_CA_BUNDLE") or None, is_lazy=is_lazy)
        opened = HTTPSConnection(host, target.port or 443, timeout=timeout, context=trusted)
        if proxy := _proxy(target):
            from muster_common.aws import tunnel

            connect = partial(tunnel.connect, proxy, trusted)
    opened._create_connection = connect  # type: ignore[attr-defined]
    return opened


def headers(
    keys: tuple[str, str, str],
    host: str,
    region: str,
    body: bytes,
    now: datetime,
    service: str = "ec2",
    others: Mapping[str, str] = _FORM,
    line: tuple[str, str] = ("POST", "/"),
) -> dict[str, str]:
    """Return the headers of a signed request.

    Args:
        keys: access key, secret key and session token.
        host: as the Host header names it, with a port that is not the scheme's own.
        region: whose endpoint it is.
        body: the request body.
        now: in UTC; AWS rejects a clock skew of more than five minutes.
        service: its endpoint prefix.
        others: the headers for the body, in lower case.
        line: the method, and the percent-encoded path with its sorted query.
    """
    access, secret, token = keys
    given = {
        **others,
        "host": host,
        "x-amz-date": now.strftime("%Y%m%dT%H%M%SZ"),
        "x-amz-security-token": token,
    }
    signed = dict(sorted(given.items()))
    names, scope = ";".join(signed), (signed["x-amz-date"][:8], region, service, _LAST)
    fields = "".join(f"{name}:{value}\n" for name, value in signed.items())
    path, _, query = line[1].partition("?")
    request = "\n".join([line[0], path, query, fields, names, hashlib.sha256(body).hexdigest()])
    digest = hashlib.sha256(request.encode()).hexdigest()
    text = "\n".join([_ALGORITHM, signed["x-amz-date"], "/".join(scope), digest])
    key = f"AWS4{secret}".encode()
    for part in (*scope, text):
        key = hmac.digest(key, part.encode(), "sha256")
    credential = f"Credential={access}/{'/'.join(scope)}"
    authorization = f"{_ALGORITHM} {credential}, SignedHeaders={names}, Signature={key.hex()}"
    return {**signed, "authorization": authorization}


@cache
def _trust(bundle: str | None, *, is_lazy: bool) -> ssl.SSLContext:
    """Load the certificate authorities once: that costs more CPU than all the rest of a call."""
    folder = _find_hashed_folder() if is_lazy and not bundle else None
    try:
        context = ssl.create_default_context(cafile=bundle, capath=folder)
    except OSError as failed:
        raise OSError(f"cannot load {bundle}, which AWS_CA_BUNDLE names: {failed}") from None
    # Python 3.13 sets this; botocore does not, and many an inspecting proxy's CA would fail it.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def _find_hashed_folder() -> str | None:
    """Return OpenSSL's default folder, unless it has no authority by its hash, as on RHEL 9."""
    folder = ssl.get_default_verify_paths().capath
    with suppress(OSError):
        if folder and any(name.endswith(".0") for name in os.listdir(folder)):
            return folder
    return None


def _proxy(target: SplitResult) -> SplitResult | None:
    if not any(name.upper() == "HTTPS_PROXY" for name in os.environ):
        return None
    from urllib.request import getproxies, proxy_bypass  # lazy import: saves most nodes 10 ms

    from muster_common import proxies

    if proxy_bypass(target.netloc) or not (found := getproxies().get("https")):
        return None
    try:
        return proxies.parse(found)
    except ValueError as wrong:
        raise ProxyInvalidError(f"HTTPS_PROXY is invalid: {wrong}") from None
