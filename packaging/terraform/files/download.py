"""Downloads an object from S3 with the instance's role, and keeps it only if its SHA-256 matches.

Usage: download.py REGION URL SHA256 FILE

A stock image has neither the AWS CLI nor muster, so this needs only Python 3.6, as on RHEL 8.
"""

import hashlib
import hmac
import json
import sys
import time
from http.client import HTTPConnection, HTTPException
from urllib.parse import urlsplit
from urllib.request import Request, urlopen


def role_credentials() -> dict:
    """Return the role's credentials from the metadata service, never through a proxy."""

    def call(path: str, headers: dict, method: str = "GET") -> str:
        connection = HTTPConnection("169.254.169.254", timeout=10)
        connection.request(method, f"/latest/{path}", headers=headers)
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(f"the metadata service answers {path} with {response.status}")
        return response.read().decode()

    token = call("api/token", {"X-aws-ec2-metadata-token-ttl-seconds": "60"}, "PUT")
    path, headers = "meta-data/iam/security-credentials/", {"X-aws-ec2-metadata-token": token}
    return json.loads(call(path + call(path, headers).strip(), headers))


def signed_headers(url: str, region: str, credentials: dict, stamp: str) -> dict:
    """Return the headers of a GET with Signature Version 4. The path must need no escaping."""
    target, payload = urlsplit(url), hashlib.sha256().hexdigest()
    headers = {
        "host": target.netloc,
        "x-amz-content-sha256": payload,
        "x-amz-date": stamp,
        "x-amz-security-token": credentials["Token"],
    }
    names, lines = ";".join(headers), "".join(f"{k}:{v}\n" for k, v in headers.items())
    digest = hashlib.sha256(f"GET\n{target.path}\n\n{lines}\n{names}\n{payload}".encode())
    scope = f"{stamp[:8]}/{region}/s3/aws4_request"
    key = f"AWS4{credentials['SecretAccessKey']}".encode()
    for text in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{digest.hexdigest()}"):
        key = hmac.new(key, text.encode(), "sha256").digest()
    headers["authorization"] = (
        f"AWS4-HMAC-SHA256 Credential={credentials['AccessKeyId']}/{scope},"
        f" SignedHeaders={names}, Signature={key.hex()}"
    )
    return headers


def main(region: str, url: str, sha256: str, file: str) -> None:
    """Write the file, or exit with the reason."""
    stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    try:
        headers = signed_headers(url, region, role_credentials(), stamp)
        with urlopen(Request(url, headers=headers), timeout=60) as response:  # noqa: S310
            content = response.read()
    except (OSError, HTTPException) as error:
        sys.exit(f"error: cannot download {url}: {error}")
    if hashlib.sha256(content).hexdigest() != sha256:
        sys.exit(f"error: {url} does not have the SHA-256 {sha256}")
    with open(file, "wb") as output:
        output.write(content)


if __name__ == "__main__":
    main(*sys.argv[1:])
