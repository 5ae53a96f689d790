"""What a request to S3 names, and the permissions that it needs.

Source: S3 user guide, "Required permissions for Amazon S3 API operations".
"""

import re
from dataclasses import dataclass, field
from html import unescape
from xml.etree import ElementTree

from aiohttp import web

_VIRTUAL_HOST = re.compile(r"(.+)\.s3(?:-fips)?(?:\.[a-z0-9-]+)?\.amazonaws\.com(?::\d+)?")
_ON_OBJECT = {"GET": "GetObject", "HEAD": "GetObject", "DELETE": "DeleteObject"}
_ON_UPLOAD = {"GET": "ListMultipartUploadParts", "DELETE": "AbortMultipartUpload"}
_ON_BUCKET = {"GET": "ListBucket", "HEAD": "ListBucket", "DELETE": "DeleteBucket"}


@dataclass(frozen=True)
class Access:
    """One permission: an IAM action on `BUCKET` or `BUCKET/KEY`, with its condition keys."""

    action: str
    resource: str
    context: dict[str, str] = field(default_factory=dict)


def locate(request: web.Request) -> tuple[str, str]:
    """Return the bucket and the key, from a virtual-hosted or a path-style request."""
    path = request.path.removeprefix("/")
    if hosted := _VIRTUAL_HOST.fullmatch(request.host):
        return hosted[1], path
    bucket, _, key = path.partition("/")
    return bucket, key


def required(request: web.Request, body: bytes) -> list[Access]:
    """Return the permissions that a request needs."""
    (bucket, key), query = locate(request), request.query
    if key:
        actions = _ON_UPLOAD if "uploadId" in query else _ON_OBJECT
        return [Access(actions.get(request.method, "PutObject"), f"{bucket}/{key}")]
    if not bucket:
        return [Access("ListAllMyBuckets", "*")]
    if "delete" in query:
        keys = re.findall(r"<Key>(.*?)</Key>", body.decode())
        return [Access("DeleteObject", f"{bucket}/{unescape(each)}") for each in keys]
    if "location" in query:
        return [Access("GetBucketLocation", bucket)]
    context = {f"s3:{name}": query[name] for name in ("prefix", "delimiter") if name in query}
    return [Access(_ON_BUCKET.get(request.method, "CreateBucket"), bucket, context)]


def initial_tags(request: web.Request, body: bytes) -> dict[str, str]:
    """Return the tags of a CreateBucket request, which moto ignores; none for other requests."""
    if request.method != "PUT" or request.query or locate(request)[1] or not body:
        return {}
    tags = ElementTree.fromstring(body).iterfind("{*}Tags/{*}Tag")
    return {each.findtext("{*}Key", ""): each.findtext("{*}Value", "") for each in tags}


def required_for_absence(request: web.Request) -> list[Access]:
    """Return the permissions without which a missing object is reported as 403, not 404."""
    bucket, key = locate(request)
    is_read = key and request.method in ("GET", "HEAD")
    return [Access("ListBucket", bucket, {"s3:prefix": key})] if is_read else []
