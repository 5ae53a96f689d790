"""Services other than EC2: caller identity from our own keys, Systems Manager, and moto's.

moto is accurate for S3, IAM, STS and Secrets Manager, and nearly so for Route 53. It is imported on
first use, and runs in a thread, one request at a time. That also keeps its rules valid under races
(a secret is created once).
"""

import asyncio
import json
from collections.abc import Callable, Iterable, Mapping
from typing import Any
from urllib.parse import parse_qsl
from uuid import uuid4

from aiohttp import web

from . import cloudwatch, hosted_zones, notifications, s3
from .auto_scaling import AutoScaling
from .backup import Backup
from .credentials import ADMIN, Caller, Credentials, Keys, signature
from .efs import Efs
from .errors import AwsError
from .imds_tree import timestamp
from .lifecycle_manager import LifecycleManager
from .load_balancing import LoadBalancing
from .model import ACCOUNT
from .permissions import Permissions
from .policy import EVERYTHING, Policy, statements_of
from .recycle_bin import RecycleBin
from .stacks import Stacks
from .systems_manager import RUN_COMMAND, SystemsManager

MOTO_SERVICES = (
    "events",
    "iam",
    "monitoring",
    "route53",
    "s3",
    "secretsmanager",
    "sns",
    "ssm",
    "sts",
)

WsgiApplication = Callable[[dict[str, Any], Callable[..., Any]], Iterable[bytes]]


class Services:
    """STS, Systems Manager, Secrets Manager, Route 53, CloudWatch, SNS, S3, IAM and more.

    Args:
        permissions: authorizes access to secrets, DNS names and buckets; IAM is open to every
            caller.
        credentials: issues the keys for AssumeRole, for any role and to every caller.
        systems_manager: runs commands on instances.
        metrics: CloudWatch's metrics.
        auto_scaling: the API of the groups.
        load_balancing: the API of the load balancers.
        efs: the API of the file systems.
        stacks: CloudFormation's API.
    """

    def __init__(
        self,
        permissions: Permissions,
        credentials: Credentials,
        systems_manager: SystemsManager,
        metrics: cloudwatch.Metrics,
        auto_scaling: AutoScaling,
        *,
        load_balancing: LoadBalancing,
        efs: Efs,
        stacks: Stacks,
        backup: Backup,
        recycle_bin: RecycleBin,
    ) -> None:
        self._rest_apis = {
            "backup": backup.answer,
            "elasticfilesystem": efs.answer,
            "rbin": recycle_bin.answer,
        }
        self._efs = efs
        self._stacks = stacks
        self._metrics = metrics
        self._systems_manager = systems_manager
        self._auto_scaling = auto_scaling
        self._load_balancing = load_balancing
        self._lifecycle_manager = LifecycleManager()
        self._permissions = permissions
        self._credentials = credentials
        self._lock = asyncio.Lock()
        self._has_rules = False  # moto's EventBridge is loaded only then
        self._application: WsgiApplication | None = None

    async def answer(
        self,
        service: str,
        action: str,
        request: web.Request,
        body: bytes,
        caller: Caller | None,
    ) -> web.Response:
        """Handle one request.

        Raises:
            AwsError: the region has no such service, or access is denied.
        """
        if service == "sts" and action == "GetCallerIdentity" and caller is not None:
            return _caller_identity(caller)
        if service == "sts" and action == "AssumeRole" and caller is not None:
            asked = dict(parse_qsl(body.decode()))
            role = asked["RoleArn"].rpartition("/")[2]
            return _assumed(self._credentials.of_instance(caller.name, role), asked)
        if service == "dlm" and (signed := signature(request.headers, request.query)):
            return self._lifecycle_manager.answer(request.method, request.path, body, signed.region)
        if service == "autoscaling" and caller is not None:
            form = dict(parse_qsl(body.decode(), keep_blank_values=True))
            return self._auto_scaling.answer(action, form, caller)
        if service == "elasticloadbalancing" and caller is not None:
            form = dict(parse_qsl(body.decode(), keep_blank_values=True))
            return await self._load_balancing.answer(action, form, caller)
        if service == "monitoring" and action in cloudwatch.ACTIONS and caller is not None:
            asked = dict(parse_qsl(body.decode()))
            keys = {"cloudwatch:namespace": asked.get("Namespace", "")}
            self._permissions.check(caller, f"cloudwatch:{action}", EVERYTHING, keys)
            return self._metrics.answer(action, asked)
        if service == "ssm" and action in RUN_COMMAND:
            return self._systems_manager.answer(action, body)
        if service == "backup" and caller is not None:
            self._permissions.check(caller, f"backup:{action}", EVERYTHING)
        if service in self._rest_apis:
            return self._rest_apis[service](request, body)
        if (service, action) == ("tagging", "GetResources"):
            return self._efs.tagged(body, self._list_tagged_buckets)
        if service == "cloudformation":
            return self._stacks.answer(
                action, dict(parse_qsl(body.decode(), keep_blank_values=True)), self._create_bucket
            )
        return await self._from_moto(service, action, request, body, caller)

    async def _from_moto(
        self, service: str, action: str, request: web.Request, body: bytes, caller: Caller | None
    ) -> web.Response:
        if service not in MOTO_SERVICES:
            raise AwsError("UnknownEndpoint", f"The lab's region has no service '{service}'", 404)
        if service == "secretsmanager" and caller is not None:
            async with self._lock:
                known = await asyncio.to_thread(self._secrets, request)
            self._permissions.check_secret(caller, action, body, known)
        if service == "route53" and caller is not None:
            self._permissions.check_names(caller, action, request.path, body)
        if service == "s3" and caller is not None:
            if request.headers.get("x-amz-expected-bucket-owner", ACCOUNT) != ACCOUNT:
                raise AwsError("AccessDenied", "Access Denied", 403)
            self._permissions.check_s3(caller, s3.required(request, body))
        async with self._lock:
            if service == "route53":
                backend = await asyncio.to_thread(self._backend, service)
                hosted_zones.check_new(backend, request.path, body)
            if service == "s3" and (elsewhere := await asyncio.to_thread(self._elsewhere, request)):
                return _redirect(elsewhere, with_body=request.method != "HEAD")
            response = await asyncio.to_thread(self._moto, request, body)
            if response.status == 404 and service == "s3" and caller is not None:
                self._permissions.check_s3(caller, s3.required_for_absence(request))
            if response.status < 300:
                self._follow(service, action, request, body, response)
            self._has_rules |= (service, action) == ("events", "PutRule")
            return response

    def _follow(
        self, service: str, action: str, request: web.Request, body: bytes, response: web.Response
    ) -> None:
        """Add what moto leaves out of a successful request."""
        if service == "s3":
            self._tag_new_bucket(request, body)
        elif service == "ssm":
            self._systems_manager.follow(action, body)
        elif service == "iam":
            self._enforce_roles()
        elif service == "sns" and (signed := signature(request.headers, request.query)):
            form = dict(parse_qsl(body.decode()))
            notifications.follow(self._backend("sns", signed.region), form, response)

    def _create_bucket(self, region: str, properties: dict[str, Any]) -> None:
        """Create a stack's bucket. Raises AwsError."""
        backend, name = self._backend("s3"), properties["BucketName"]
        if name in backend.buckets:
            raise AwsError("ValidationError", f"{name} already exists")
        backend.create_bucket(name, region)
        backend.put_bucket_tagging(name, {x["Key"]: x["Value"] for x in properties.get("Tags", [])})
        if versioning := properties.get("VersioningConfiguration"):
            backend.put_bucket_versioning(name, versioning["Status"])
        for rule in properties.get("BucketEncryption", {}).get(
            "ServerSideEncryptionConfiguration", []
        ):
            default = {"ApplyServerSideEncryptionByDefault": rule["ServerSideEncryptionByDefault"]}
            backend.put_bucket_encryption(name, {"Rule": rule | default})

    def _list_tagged_buckets(self) -> list[dict[str, Any]]:
        backend = self._backend("s3")
        return [
            {"ResourceARN": f"arn:aws:s3:::{name}", "Tags": tags}
            for name in backend.buckets
            if (tags := backend.get_bucket_tagging(name)["Tags"])
        ]

    def _tag_new_bucket(self, request: web.Request, body: bytes) -> None:
        if tags := s3.initial_tags(request, body):
            self._backend("s3").put_bucket_tagging(s3.locate(request)[0], tags)

    def _enforce_roles(self) -> None:
        """Put each instance profile under the inline policies of its role."""
        for profile in self._backend("iam").instance_profiles.values():
            self._permissions.set(profile.name, _inline_policy(profile.roles))

    def assume(self, arn: str, service: str) -> Policy:
        """Let an AWS service act as a role: enforce the role's inline policies, and return them.

        Raises:
            AwsError: the role does not exist, or does not trust the service.
        """
        for role in list(self._backend("iam").roles.values()):
            if role.arn == arn and f'"{service}"' in role.assume_role_policy_document:
                policy = _inline_policy([role])
                self._permissions.set(role.name, policy)
                return policy
        raise AwsError("AccessDenied", f"{service} cannot assume {arn}", 403)

    def targets(self, region: str, event: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Return the targets of the default bus's rules that match an event."""
        if not self._has_rules:
            return []
        return [
            target
            for rule in list(self._backend("events", region).event_buses["default"].rules.values())
            if rule.state == "ENABLED" and rule.event_pattern.matches_event(event)
            for target in rule.targets
        ]

    def document(self, name: str) -> Any:
        """Return a document of Systems Manager in JSON. Raises AwsError."""
        if name not in self._systems_manager.documents:
            raise AwsError("InvalidDocument", f"There is no document {name}")
        return json.loads(self._systems_manager.documents[name])

    def _elsewhere(self, request: web.Request) -> str:
        """The region of the bucket that a request names, if it was signed for another; else ""."""
        signed = signature(request.headers, request.query)
        bucket = self._backend("s3").buckets.get(s3.locate(request)[0])
        if signed is None or bucket is None or bucket.region_name == signed.region:
            return ""
        return str(bucket.region_name)

    def resolve(self, name: str) -> hosted_zones.Answer | None:
        """Look up a lower-case name without its final dot in the hosted zones."""
        if self._application is None:  # no zone has been created
            return None
        return hosted_zones.resolve(self._backend("route53"), name)

    async def has_role(self, name: str) -> bool:
        """Return True if IAM has a role of that name."""

        def look() -> bool:
            roles = self._backend("iam").roles.values()
            return any(role.name == name for role in roles)

        async with self._lock:
            return await asyncio.to_thread(look)

    async def object_size(self, bucket: str, key: str) -> int | None:
        """Return the size of an S3 object in bytes; None if there is no such object."""

        def look() -> int | None:
            backend = self._backend("s3")
            if bucket not in backend.buckets:
                return None
            found = backend.get_object(bucket, key)
            return None if found is None else int(found.size)

        async with self._lock:
            return await asyncio.to_thread(look)

    def _secrets(self, request: web.Request) -> set[str]:
        """The names of the secrets in the region that a request was signed for."""
        signed = signature(request.headers, request.query)
        secrets = self._backend("secretsmanager", signed.region).secrets if signed else {}
        return {secret.name for secret in secrets.values()}

    def _backend(self, service: str, region: str = "aws") -> Any:
        """What moto holds of a service in a region, or of one that is not bound to any."""
        from moto.backends import get_backend

        self._moto_application()
        backends: Any = get_backend(service)  # type: ignore[call-overload]
        return backends[ACCOUNT][region]

    def _moto(self, request: web.Request, body: bytes) -> web.Response:
        from werkzeug.test import EnvironBuilder, run_wsgi_app

        environ = EnvironBuilder(
            path=request.path,
            base_url=f"https://{request.host}/",
            query_string=request.query_string,
            method=request.method,
            # The body is no longer chunked; werkzeug would read it as empty.
            headers=[pair for pair in request.headers.items() if pair[0] != "Transfer-Encoding"],
            data=body,
        ).get_environ()
        # The raw path: S3 keys may contain percent signs.
        environ["RAW_URI"] = environ["REQUEST_URI"] = request.raw_path
        chunks, status, headers = run_wsgi_app(self._moto_application(), environ, buffered=True)
        response = web.Response(status=int(status.split()[0]), body=b"".join(chunks))
        for name, value in headers.items():
            if name.lower() not in ("content-length", "connection", "transfer-encoding"):
                response.headers[name] = value
        if request.method == "HEAD" and "Content-Length" in headers:  # the object's size
            response.headers["Content-Length"] = headers["Content-Length"]
        return response

    def _moto_application(self) -> WsgiApplication:
        if self._application is None:
            from moto.moto_api._internal.models import moto_api_backend
            from moto.moto_server.werkzeug_app import (
                DomainDispatcherApplication,
                create_backend_app,
            )

            # moto's state is global to the process: discard what an earlier region left.
            moto_api_backend.reset()
            self._application = DomainDispatcherApplication(create_backend_app)
        return self._application


def _inline_policy(roles: Iterable[Any]) -> Policy:
    texts = [text for role in roles for text in role.policies.values()]
    return Policy({"Statement": [one for text in texts for one in statements_of(json.loads(text))]})


def _assumed(keys: Keys, asked: Mapping[str, str]) -> web.Response:
    """The answer of AssumeRole (STS API reference)."""
    name = asked["RoleSessionName"]
    xml = (
        '<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult>'
        f"<AssumedRoleUser><Arn>arn:aws:sts::{ACCOUNT}:assumed-role/{keys.role}/{name}</Arn>"
        f"<AssumedRoleId>AROAMUSTERLABROLE000:{name}</AssumedRoleId></AssumedRoleUser>"
        f"<Credentials><AccessKeyId>{keys.access_key}</AccessKeyId>"
        f"<SecretAccessKey>{keys.secret_key}</SecretAccessKey>"
        f"<SessionToken>{keys.token}</SessionToken>"
        f"<Expiration>{timestamp(keys.expires)}</Expiration></Credentials></AssumeRoleResult>"
        f"<ResponseMetadata><RequestId>{uuid4()}</RequestId></ResponseMetadata>"
        "</AssumeRoleResponse>"
    )
    return web.Response(text=xml, content_type="text/xml")


def _caller_identity(caller: Caller) -> web.Response:
    """The role session that EC2 opens for an instance is named by the instance id."""
    if caller.name == ADMIN:
        arn, user = f"arn:aws:iam::{ACCOUNT}:user/admin", "AIDAMUSTERLABADMIN00"
    else:
        arn = f"arn:aws:sts::{ACCOUNT}:assumed-role/{caller.role}/{caller.name}"
        user = f"AROAMUSTERLABROLE000:{caller.name}"
    xml = (
        '<GetCallerIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">'
        f"<GetCallerIdentityResult><Arn>{arn}</Arn><UserId>{user}</UserId>"
        f"<Account>{ACCOUNT}</Account></GetCallerIdentityResult>"
        f"<ResponseMetadata><RequestId>{uuid4()}</RequestId></ResponseMetadata>"
        "</GetCallerIdentityResponse>"
    )
    return web.Response(text=xml, content_type="text/xml")


def _redirect(region: str, *, with_body: bool) -> web.Response:
    """S3's answer to a request for a bucket of another region.

    S3 user guide, "Request redirection and the REST API"; botocore follows it by the header.
    """
    xml = (
        "<Error><Code>PermanentRedirect</Code><Message>The bucket you are attempting to access must"
        " be addressed using the specified endpoint. Please send all future requests to this"
        f" endpoint.</Message><Endpoint>s3.{region}.amazonaws.com</Endpoint></Error>"
    )
    return web.Response(
        status=301,
        body=xml.encode() if with_body else None,
        content_type="application/xml",
        headers={"x-amz-bucket-region": region},
    )
