"""The S3 client against a scripted server on loopback; botocore checks its signatures."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from muster_common.aws import request, s3
from muster_common.aws.s3_locations import Location
from muster_common.errors import CloudError
from muster_common.messages.cloud import aws
from muster_common.messages.stores import backups

KEYS = ("access", "secret", "token")
OBJECT = Location("my.backups", "a b/ü+%~=.tar.gz")
DROP, TRUNCATED = (0, b""), (-1, b"half")


def metadata(region="eu-west-1", domain="amazonaws.com"):
    items = {"placement/region": region, "services/domain": domain, "mac": "m"}
    items["network/interfaces/macs/m/owner-id"] = "111111111111"
    return SimpleNamespace(need=items.__getitem__, keys=lambda: KEYS)


def error(status, code, more=""):
    return status, f"<Error><Code>{code}</Code><Message>because</Message>{more}</Error>".encode()


def page(key, token=""):
    return 200, (
        f'<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Contents><Key>{key}'
        "</Key><LastModified>1970-01-01T00:01:00.000Z</LastModified></Contents>"
        f"<NextContinuationToken>{token}</NextContinuationToken></ListBucketResult>"
    ).encode()


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append(
            SimpleNamespace(method=self.command, path=self.path, headers=self.headers, body=body)
        )
        status, content, *regions = self.server.script.pop(0)
        if status:
            self.send_response(status if status > 0 else 200)
            self.send_header("Content-Length", str(len(content) + (status < 0)))
            for region in regions:
                self.send_header("x-amz-bucket-region", region)
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_PUT = answer  # noqa: N815

    def log_message(self, *_):
        pass


@pytest.fixture
def server(monkeypatch):
    with HTTPServer(("127.0.0.1", 0), Handler) as made:
        made.seen, made.script = [], []
        threading.Thread(target=made.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv("AWS_ENDPOINT_URL_S3", f"http://127.0.0.1:{made.server_port}")
        monkeypatch.setattr(s3, "_PAUSES", (0, 0))
        yield made
        made.shutdown()


def code_of(call, *arguments):
    with pytest.raises(CloudError) as raised:
        call(*arguments)
    return raised.value.code


def test_requests_are_signed_like_botocores_and_name_the_owner(server):
    server.script += [(200, b""), (200, b"data"), page("a", "x/+= y"), page("b")]
    client = s3.S3(metadata())
    client.put(OBJECT, b"data")
    assert client.get(OBJECT) == b"data"
    listed = [*client.objects(Location("my.backups", "a b/"))]
    assert [(one.location.key, one.written) for one in listed] == [("a", 60), ("b", 60)]
    for seen in server.seen:
        headers = {name.lower(): value for name, value in seen.headers.items()}
        names = headers["authorization"].split("SignedHeaders=")[1].split(",")[0].split(";")
        url = f"http://{headers['host']}{seen.path}"
        theirs = AWSRequest(seen.method, url, {name: headers[name] for name in names}, seen.body)
        theirs.context["timestamp"] = headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials(*KEYS), "s3", "eu-west-1")
        to_sign = signer.string_to_sign(theirs, signer.canonical_request(theirs))
        assert headers["authorization"].endswith(f"={signer.signature(to_sign, theirs)}")
        assert headers["x-amz-expected-bucket-owner"] == "111111111111"
    assert server.seen[0].headers["If-None-Match"] == "*"
    assert "x-amz-server-side-encryption" not in server.seen[0].headers


@pytest.mark.parametrize(
    "moved",
    [
        (*error(301, "PermanentRedirect"), "us-gov-east-1"),
        error(400, "AuthorizationHeaderMalformed", "<Region>us-gov-east-1</Region>"),
    ],
)
def test_bucket_in_another_region_is_followed(server, moved):
    server.script += [moved, (200, b"data")]
    assert s3.S3(metadata()).get(OBJECT) == b"data"
    assert "/us-gov-east-1/s3/" in server.seen[1].headers["Authorization"]


def test_redirect_to_something_that_is_no_region_is_not_followed(server):
    server.script += [error(301, "PermanentRedirect", "<Region>example.com/</Region>")]
    assert code_of(s3.S3(metadata()).get, OBJECT) == aws.REFUSED.code


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ([error(412, "PreconditionFailed")], backups.S3_OBJECT_EXISTS),
        ([DROP, error(412, "PreconditionFailed"), (200, b"other")], backups.S3_OBJECT_EXISTS),
        ([error(403, "AccessDenied")], backups.S3_DENIED),
        ([error(404, "NoSuchBucket")], backups.S3_NO_BUCKET),
        ([error(403, "RequestTimeTooSkewed")], aws.CREDENTIALS_REJECTED),
        ([error(503, "SlowDown")] * 3, aws.THROTTLED),
        ([(502, b"<html>")] * 3, aws.AWS_SERVICE_FAILED),
        ([DROP] * 3, aws.UNREACHABLE),
    ],
)
def test_failed_put_is_explained(server, script, message):
    server.script += script
    assert code_of(s3.S3(metadata()).put, OBJECT, b"data") == message.code
    assert not server.script


def test_put_whose_response_was_lost_succeeds(server):
    server.script += [DROP, error(412, "PreconditionFailed"), (200, b"data")]
    s3.S3(metadata()).put(OBJECT, b"data")
    assert [seen.method for seen in server.seen] == ["PUT", "PUT", "GET"]


def test_truncated_object_is_read_again_and_a_large_one_is_refused(server, monkeypatch):
    monkeypatch.setattr(s3, "MAX_BYTES", 8)
    server.script += [TRUNCATED, (200, b"whole"), (200, b"far too large")]
    assert s3.S3(metadata()).get(OBJECT) == b"whole"
    assert code_of(s3.S3(metadata()).get, OBJECT) == backups.S3_OBJECT_TOO_LARGE.code


def test_answer_that_is_no_listing_does_not_count_as_an_empty_folder(server):
    server.script += [(200, b"<html/>")]
    assert code_of(list, s3.S3(metadata()).objects(OBJECT)) == aws.NOT_AWS.code


@pytest.mark.parametrize(
    ("region", "domain", "fips", "url"),
    [
        ("cn-north-1", "amazonaws.com.cn", "", "https://s3.cn-north-1.amazonaws.com.cn"),
        ("us-east-1", "amazonaws.com", "true", "https://bkt.s3-fips.us-east-1.amazonaws.com"),
        (
            "us-gov-west-1",
            "amazonaws.com",
            "true",
            "https://bkt.s3-fips.us-gov-west-1.amazonaws.com",
        ),
    ],
)
def test_endpoint_follows_the_partition(monkeypatch, region, domain, fips, url):
    urls = []

    def refuse(address, _timeout):
        urls.append(address)
        raise OSError("not connected")

    monkeypatch.setattr(request, "connection", refuse)
    monkeypatch.setattr(s3, "_PAUSES", ())
    monkeypatch.delenv("AWS_ENDPOINT_URL", raising=False)
    monkeypatch.setenv("AWS_USE_FIPS_ENDPOINT", fips)
    code_of(s3.S3(metadata(region, domain)).get, Location("bkt", "key"))
    assert urls == [url]
