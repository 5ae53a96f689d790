"""Warnings about settings that are legal but dangerous. Each names its key in `params`."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from muster_common.messages import check as messages
from muster_common.messages.cloud.auto_scaling import SPEC_NOT_ENABLED
from muster_common.messages.message import Problem, Problems
from muster_common.messages.services import HEALTH_UNCHECKED
from muster_common.pacemaker.values import is_false
from muster_spec.spec.schema import SecretSource, Spec
from muster_spec.spec.sections.cluster_tables import Corosync
from muster_spec.spec.sections.fencing import Proof
from muster_spec.tables.checks import at
from muster_spec.tables.fencing.fence_agents import short_limits
from muster_spec.tables.resources import services

_NETWORK_FENCE = "fence_aws_vpc_net"
_KERNEL_ADDRESSES = {"IPaddr", "IPaddr2"}
_EC2_ADDRESSES = {"awsvip", "aws-vpc-move-ip", "awsaddress"}
_PAIR = 2

Found = Iterator[tuple[str, Problem]]  # dotted key and warning


def warnings(spec: Spec, *, in_user_data: bool) -> Problems:
    """Return all warnings; `in_user_data` says whether the spec is passed as user data."""
    found = [*_fencing(spec), *_quorum(spec), *_corosync(spec), *_addresses(spec)]
    found += (
        (f"resource.{index}.agent", HEALTH_UNCHECKED(resources=each.id))
        for index, each in services.unchecked(spec)
    )
    if in_user_data and spec.secret.source is SecretSource.INLINE:
        found.append(("secret.token", messages.RISK_TOKEN_IN_USER_DATA()))
    return tuple(replace(each, params={**each.params, "key": key}) for key, each in found)


def omissions(named: Collection[str]) -> Iterator[Problem]:
    """Yield the warnings about keys that are missing; `named` has the dotted keys that are set."""
    has_table = any(key.partition(".")[0] == "auto-scaling" for key in named)
    if has_table and "auto-scaling.enabled" not in named:
        yield from at("auto-scaling", SPEC_NOT_ENABLED())


def _text(value: object) -> str:
    return str(value).lower()


def _fencing(spec: Spec) -> Found:
    if spec.fencing.prove is Proof.NONE:
        yield "fencing.prove", messages.RISK_FENCING_UNPROVEN()
    if is_false(str(spec.fencing.options.get("skip_os_shutdown"))):
        yield "fencing.options.skip_os_shutdown", messages.RISK_SLOW_FENCE()
    if spec.fencing.agent == _NETWORK_FENCE and not spec.fencing.level:
        yield "fencing.agent", messages.RISK_NETWORK_FENCE(agent=_NETWORK_FENCE)
    devices = {f"stonith.{n}": (each.agent, each.options) for n, each in enumerate(spec.stonith)}
    for key, given in {"fencing": (spec.fencing.agent, spec.fencing.options), **devices}.items():
        for name, warning in short_limits(*given):
            yield f"{key}.options.{name}", warning
    weak = {each.id for each in spec.stonith if each.agent == _NETWORK_FENCE}
    alone = [set(each.devices) for each in spec.fencing.level if weak.issuperset(each.devices)]
    for index, device in enumerate(spec.stonith):
        if device.id in (set().union(*alone) if spec.fencing.level else weak):
            yield f"stonith.{index}.agent", messages.RISK_NETWORK_FENCE(agent=device.agent)
    metas = {
        "resource-defaults": spec.resource_defaults,
        **{f"resource.{index}.meta": each.meta for index, each in enumerate(spec.resource)},
        **{f"group.{index}.meta": each.meta for index, each in enumerate(spec.group)},
    }
    for key, meta in metas.items():
        if (requires := _text(meta.get("requires"))) in {"nothing", "quorum"}:
            yield f"{key}.requires", messages.RISK_WITHOUT_FENCE(setting=f'requires = "{requires}"')


def _quorum(spec: Spec) -> Found:
    quorum = spec.quorum
    if _text(spec.property.get("no-quorum-policy")) == "ignore":
        setting, fix = 'no-quorum-policy = "ignore"', "remove it; two nodes do not need it"
        yield "property.no-quorum-policy", messages.RISK_WITHOUT_QUORUM(setting=setting, fix=fix)
    fix = "set wait_for_all = true in [quorum]"
    if quorum.last_man_standing and not quorum.wait_for_all:
        setting = "last_man_standing without wait_for_all"
        yield "quorum.last_man_standing", messages.RISK_WITHOUT_QUORUM(setting=setting, fix=fix)
    if quorum.wait_for_all is False and spec.cluster.size == _PAIR and quorum.device is None:
        setting = "wait_for_all = false with two nodes"
        yield "quorum.wait_for_all", messages.RISK_WITHOUT_QUORUM(setting=setting, fix=fix)
    if spec.replace.accept_data_loss:
        yield "replace.accept_data_loss", messages.RISK_DATA_LOSS()


def _corosync(spec: Spec) -> Found:
    corosync = spec.corosync
    if corosync.token_ms < Corosync.token_ms:
        short = messages.RISK_SHORT_TOKEN(token_ms=corosync.token_ms, default=Corosync.token_ms)
        yield "corosync.token_ms", short
    if (kind := _text(corosync.transport.get("type", "knet"))) != "knet":
        yield "corosync.transport.type", messages.RISK_CLEAR_TEXT(setting=f'type = "{kind}"')
    for name in ("cipher", "hash"):
        if _text(corosync.crypto.get(name, "")) == "none":
            yield f"corosync.crypto.{name}", messages.RISK_CLEAR_TEXT(setting=f'{name} = "none"')


def _addresses(spec: Spec) -> Found:
    agents = [each.agent.rpartition(":")[2] for each in spec.resource]
    if _EC2_ADDRESSES.isdisjoint(agents):
        for index, (resource, agent) in enumerate(zip(spec.resource, agents, strict=True)):
            if agent in _KERNEL_ADDRESSES:
                unrouted = messages.RISK_UNROUTED_ADDRESS(resource=resource.id)
                yield f"resource.{index}.agent", unrouted
