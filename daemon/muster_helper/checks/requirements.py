"""Required software on a node, and the packages that provide it."""

from collections.abc import Collection, Iterator

from muster_common.data_directories import MOUNT_AGENT
from muster_common.host.paths import Paths
from muster_common.messages.host import (
    AWS_CLI_ELSEWHERE,
    AWS_CLI_MISSING,
    KERNEL_MODULE_MISSING,
    PACKAGE_MISSING,
)
from muster_common.messages.message import Problem
from muster_common.messages.platforms import AGENT_NOT_BUILT
from muster_helper.checks import agents, data
from muster_helper.checks.packages import Package, installing, is_debian, red_hat_on_arm
from muster_helper.cluster import agent_metadata
from muster_helper.system.node import Host
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.resources import Resource
from muster_spec.tables import efs, shared_disks
from muster_spec.tables.addresses import base
from muster_spec.tables.data import stores
from muster_spec.tables.fencing.fence_agents import AWS_AGENT, OWN_AGENT

_CLI = Package(("pacemaker-cli-utils",), "pacemaker-cli")
_PROGRAMS = {
    "pcs": Package.called("pcs"),
    "corosync": Package.called("corosync"),
    "pacemakerd": Package.called("pacemaker"),
    "cibadmin": _CLI,
    "crm_diff": _CLI,
    "crm_mon": _CLI,
    "crm_verify": _CLI,
}
_ENGINES = {
    "docker": Package(("docker.io",), "docker-ce"),
    "podman": Package.called("podman"),
}
_QDEVICE = "corosync-qdevice"
_REMOTE = "pacemaker-remoted"
_REMOTE_PACKAGE = Package(("pacemaker-remote",), "pacemaker-remote", beside=True)
_AGENTS = Package.called("resource-agents")
# RHEL 8 ships them with the other agents.
_CLOUD_AGENTS = Package(("resource-agents",), "resource-agents-cloud", "resource-agents")
# The sources are in tests/packaging/rhel_packages.toml.
_NO_ARM_FENCE_AWS = ("el8", "el9")
_NO_ARM_CLOUD_AGENTS = ("el9", "el10")
_RESILIENT_STORAGE = "on RHEL it needs the Resilient Storage repository"
_NFS = Package(("nfs-common",), "nfs-utils")
_MKFS = {"ext4": "e2fsprogs", "xfs": "xfsprogs"}
_DIG = Package(("bind9-dnsutils",), "bind-utils")
_AWS_CLI = Package(("awscli",), "/usr/bin/aws")
_AWS_CLI_OF_AWS = "/usr/local/bin/aws"  # where AWS's own installer puts it
_SEARCH = ("/usr/sbin", "/usr/bin", "/sbin", "/bin")


def missing(host: Host, spec: Spec | None) -> Iterator[Problem]:
    """Yield a problem for each missing requirement.

    Args:
        host: the node.
        spec: the desired cluster; None if it is unreadable, which is reported elsewhere.
    """
    for program, package in _PROGRAMS.items():
        if not _program(host.paths, program):
            yield _package(host, program, package)
    if spec is None:
        return
    for fence in dict.fromkeys((spec.fencing.agent, *(each.agent for each in spec.stonith))):
        if _program(host.paths, fence):
            continue
        if fence == AWS_AGENT and red_hat_on_arm(host) in _NO_ARM_FENCE_AWS:
            instead = f'set agent = "{OWN_AGENT}"'
            what = f"fence agent {fence}"
            yield AGENT_NOT_BUILT(what=what, package="fence-agents-aws", instead=instead)
            continue
        # One package for all in Debian 12, one for each agent since.
        own = fence.replace("_", "-").replace("fence-", "fence-agents-", 1)
        package = Package((own, "fence-agents"), f"/usr/sbin/{fence}")
        if fence == OWN_AGENT:
            package = Package.called("muster")
        yield _package(host, f"fence agent {fence}", package)
    yield from _for_addresses(host, spec)
    yield from _service_missing(host, spec)
    yield from _for_efs(host, spec)
    yield from for_data(host, spec)
    for engine in dict.fromkeys(bundle.engine for bundle in spec.bundle):
        if not _program(host.paths, engine):
            what = f"{engine}, which runs the containers of a [[bundle]],"
            yield _package(host, what, _ENGINES[engine])
    for resource in spec.resource:
        for problem in agents.missing(host, resource):
            agent = resource.agent.removeprefix("ocf:heartbeat:")
            yield _not_built(host, agent, "use an [[address]] instead") or problem
        yield from _kernel_missing(host, resource)


def _service_missing(host: Host, spec: Spec) -> Iterator[Problem]:
    """Yield a problem for each service beside Corosync and Pacemaker that the spec needs."""
    if spec.quorum.device is not None and not _program(host.paths, _QDEVICE):
        yield _package(host, _QDEVICE, Package.called(_QDEVICE))
    if spec.remote.max and not _program(host.paths, _REMOTE):
        # On members too: remote nodes are launched from the same image.
        yield _package(host, "Pacemaker Remote, which [remote] needs,", _REMOTE_PACKAGE)


def _for_efs(host: Host, spec: Spec) -> Iterator[Problem]:
    yield from efs.unknown_ids(spec)
    if spec.efs and not _program(host.paths, "mount.nfs4"):
        yield _package(host, "the NFS client, which [[efs]] needs,", _NFS)


def for_data(host: Host, spec: Spec) -> Iterator[Problem]:
    """Yield what keeps this node from mounting the resources' `data`."""
    if not stores.of(spec):
        return
    if not agent_metadata.installed(host.paths, MOUNT_AGENT):
        yield _package(host, "resource agent Filesystem", _AGENTS)
    formats = {each.create.format for each in spec.shared_disk if each.create}
    needed = {"fuser": "psmisc", "modprobe": "kmod"}  # the agent refuses to run without them
    needed |= {f"mkfs.{kind}": name for kind, name in _MKFS.items() if kind in formats}
    for program, name in needed.items():
        if not _program(host.paths, program):
            what = f"{program}, which the data of a [[resource]] needs,"
            yield _package(host, what, Package.called(name))
    yield from data.obstacles(host, spec)


def _for_addresses(host: Host, spec: Spec) -> Iterator[Problem]:
    """Yield a problem for each agent of an `[[address]]`, and each program that these call."""
    if spec.balancers and not _program(host.paths, "nft"):
        yield _package(
            host, "nft, which the agent of a balancer calls,", Package.called("nftables")
        )
    needed = sorted(base.aws_agents(spec))
    if "awsvip" in needed:
        needed.append("IPaddr2")
    unavailable = False
    for agent in needed:
        if agent_metadata.installed(host.paths, f"ocf:heartbeat:{agent}"):
            continue
        instead = 'set agent = "muster" in each [[address]]'
        if agent == base.NAME_AGENT:
            instead = 'replace kind = "dns" by an overlay address'
        if refusal := _not_built(host, agent, instead):
            unavailable = True
            yield refusal
        else:
            package = _AGENTS if agent == "IPaddr2" else _CLOUD_AGENTS
            yield _package(host, f"resource agent {agent}", package)
    if needed and not unavailable:
        yield from _called_missing(host, needed)


def _not_built(host: Host, agent: str, instead: str) -> Problem | None:
    """Return the refusal for an AWS resource agent that no package of this platform has."""
    if not agent.startswith("aws") or red_hat_on_arm(host) not in _NO_ARM_CLOUD_AGENTS:
        return None
    what = f"resource agent {agent}"
    return AGENT_NOT_BUILT(what=what, package=_CLOUD_AGENTS.red_hat, instead=instead)


def _called_missing(host: Host, agents: Collection[str]) -> Iterator[Problem]:
    """Yield a problem for each program that these AWS resource agents call."""
    if base.NAME_AGENT in agents and not _program(host.paths, "dig"):
        yield _package(host, "dig, which the agent of a DNS name calls,", _DIG)
    if not _program(host.paths, "curl"):
        yield _package(host, "curl, which the AWS resource agents call,", Package.called("curl"))
    if _program(host.paths, "aws"):
        return
    if host.paths.below(_AWS_CLI_OF_AWS).exists():
        yield AWS_CLI_ELSEWHERE(path=_AWS_CLI_OF_AWS)
    else:
        yield AWS_CLI_MISSING(command=installing(host, _AWS_CLI))


def _program(paths: Paths, name: str) -> bool:
    return any(paths.below(f"{folder}/{name}").exists() for folder in _SEARCH)


def _kernel_missing(host: Host, resource: Resource) -> Iterator[Problem]:
    """Yield the kernel module or the program that GFS2 and its locks lack here."""
    if resource.agent == shared_disks.DLM:
        module, program, package = "dlm", "dlm_controld", Package(("dlm-controld",), "dlm")
    elif resource.agent == "ocf:heartbeat:lvmlockd":  # the agent can use no locks but DLM's
        module, program, package = "dlm", "lvmlockd", Package.called("lvm2-lockd")
    elif resource.mounts_gfs2:
        module, program, package = "gfs2", "mkfs.gfs2", Package.called("gfs2-utils")
    else:
        return
    if not _module(host.paths, module):
        # If the kernel lacks the module, no repository has the program.
        yield KERNEL_MODULE_MISSING(module=module, resource=resource.id)
    elif not _program(host.paths, program):
        what = f"{program}, which the agent of [[resource]] {resource.id} calls,"
        problem = _package(host, what, package)
        yield problem if is_debian(host) else problem.because(_RESILIENT_STORAGE)


def _module(paths: Paths, name: str) -> bool:
    """Return True if this kernel has a module: loaded, built in, or to be loaded (depmod(8))."""
    if paths.below(f"/sys/module/{name}").exists():
        return True
    release = paths.below("/proc/sys/kernel/osrelease")
    modules = paths.below(f"/lib/modules/{release.read_text().strip() if release.exists() else ''}")
    lists = (modules / "modules.dep", modules / "modules.builtin")
    return any(f"/{name}.ko" in each.read_text() for each in lists if each.exists())


def _package(host: Host, what: str, package: Package) -> Problem:
    return PACKAGE_MISSING(what=what, command=installing(host, package))
