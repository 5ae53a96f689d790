"""Uploads a disk to S3 in parts, and resumes an interrupted upload.

S3 keeps the state: parts that it already has with the right MD5 are not sent again.
"""

import hashlib
from base64 import b64encode
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from pathlib import Path
from threading import Lock

from muster.aws import Answer, Aws, RefusedByAwsError
from muster.cli.context import Context
from muster.errors import ClientError
from muster.image.progress_bar import Meter

PREFIX = "muster-image/"
SMALLEST_PART = 16 * 1024**2  # bytes
PARTS = 10_000  # S3's limit (user guide, "Multipart upload limits")
LARGEST_OBJECT = 5 * 1024**4  # bytes
AT_ONCE = 4
_ABSENT = {"404", "NoSuchKey"}


@dataclass(frozen=True)
class Target:
    """The target of an upload: bucket, key, and the account that must own the bucket."""

    bucket: str
    key: str
    owner: str

    def params(self) -> dict[str, str]:
        """Return the parameters of every call about the object."""
        return {"Bucket": self.bucket, "Key": self.key, "ExpectedBucketOwner": self.owner}


def object_exists(aws: Aws, target: Target, source: str) -> bool:
    """Return True if the whole upload of this source exists."""
    try:
        answer = aws.call("s3", "head_object", **target.params())
    except RefusedByAwsError as refused:
        if refused.code in _ABSENT:
            return False
        raise
    return bool(answer.get("Metadata", {}).get("muster-source") == source)


def upload(aws: Aws, target: Target, path: Path, source: str, context: Context) -> None:
    """Upload a file.

    Args:
        aws: the account.
        target: bucket and key.
        path: the file.
        source: digest of the original disk, stored in the object's metadata.
        context: shows the progress.

    Raises:
        ClientError: the file is too large for one object, or AWS rejected a request.
    """
    size = path.stat().st_size
    if size > LARGEST_OBJECT:
        raise ClientError(
            f"{path} is too large for S3",
            why=f"an object has at most {LARGEST_OBJECT // 1024**4} TiB",
            fix=f"qemu-img convert -c -O qcow2 {path} disk.qcow2, and import that file",
        )
    upload_id = _begun(aws, target) or _begin(aws, target, source)
    known = _parts(aws, target, upload_id)
    sent = _Sending(aws, target, upload_id, path, Meter(context, "uploading", size))
    sent.all(size, known)
    parts = [{"PartNumber": n, "ETag": etag} for n, etag in sorted(sent.etags.items())]
    aws.call(
        "s3",
        "complete_multipart_upload",
        **target.params(),
        UploadId=upload_id,
        MultipartUpload={"Parts": parts},
    )


def pending(aws: Aws, bucket: str, prefix: str, owner: str) -> list[Answer]:
    """Return the unfinished uploads with a prefix, oldest first."""
    found = aws.each(
        "s3",
        "list_multipart_uploads",
        "Uploads",
        Bucket=bucket,
        Prefix=prefix,
        ExpectedBucketOwner=owner,
    )
    return sorted(found, key=lambda one: str(one.get("Initiated", "")))


def part_size(size: int) -> int:
    """Return the size of a part in bytes; every run must use the same for a file."""
    return max(SMALLEST_PART, -(-size // PARTS))


def _begun(aws: Aws, target: Target) -> str:
    found = pending(aws, target.bucket, target.key, target.owner)
    same = [one["UploadId"] for one in found if one["Key"] == target.key]
    return str(same[-1]) if same else ""


def _begin(aws: Aws, target: Target, source: str) -> str:
    answer = aws.call(
        "s3", "create_multipart_upload", **target.params(), Metadata={"muster-source": source}
    )
    return str(answer["UploadId"])


def _parts(aws: Aws, target: Target, upload_id: str) -> dict[int, str]:
    """Return the ETag of each uploaded part."""
    listed = aws.each("s3", "list_parts", "Parts", **target.params(), UploadId=upload_id)
    return {part["PartNumber"]: str(part["ETag"]) for part in listed}


class _Sending:
    """Uploads the parts of one file in parallel."""

    def __init__(self, aws: Aws, target: Target, upload_id: str, path: Path, meter: Meter) -> None:
        self._call: Callable[..., Answer] = aws.call
        self._params = {**target.params(), "UploadId": upload_id}
        self._path = path
        self._meter = meter
        self._lock = Lock()
        self._done = 0
        self.etags: dict[int, str] = {}

    def all(self, size: int, known: dict[int, str]) -> None:
        """Send every part that S3 does not have; the first error stops the upload."""
        step = part_size(size)
        with ThreadPoolExecutor(AT_ONCE) as pool:
            waiting = [
                pool.submit(self._one, number, offset, step, known.get(number, ""))
                for number, offset in enumerate(range(0, size, step), 1)
            ]
            try:
                for part in as_completed(waiting):
                    part.result()
            finally:
                pool.shutdown(wait=False, cancel_futures=True)

    def _one(self, number: int, offset: int, step: int, known: str) -> None:
        with self._path.open("rb") as file:
            file.seek(offset)
            content = file.read(step)
        md5 = hashlib.md5(content, usedforsecurity=False)  # S3 uses it as the ETag
        etag = known
        if known.strip('"') != md5.hexdigest():
            answer = self._call(
                "s3",
                "upload_part",
                **self._params,
                PartNumber=number,
                Body=content,
                ContentMD5=b64encode(md5.digest()).decode("ascii"),
            )
            etag = str(answer["ETag"])
        with self._lock:
            self.etags[number] = etag
            self._done += len(content)
            self._meter.to(self._done)
