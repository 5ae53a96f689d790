"""Sample statuses to render, in addition to the basic ones in conftest."""

from dataclasses import replace

from tests.unit.muster.conftest import formed, node, waiting

from muster_api import models

HEARD = "2026-01-01T00:04:45Z"


def offline(node: models.NodeStatus) -> models.FindingStatus:
    """What musterd finds when a member is lost."""
    return models.FindingStatus(
        "error",
        f"{node.name} ({node.instance_id}) is offline",
        f"type `stonith_admin --history {node.name}` to see whether it was fenced; if it is gone"
        f" for good, type `muster leave {node.name}`",
        "member-offline",
    )


def fenced() -> models.Status:
    """A formed cluster whose third node was fenced: its address moved, and its agent was tried."""
    status = formed()
    lost = replace(status.nodes[2], online=False, last_heard="2026-01-01T00:03:12Z")
    address = status.addresses[0]
    return replace(
        status,
        reason=f"cluster web is formed; {offline(lost).what}",
        next=offline(lost).cure,
        code=offline(lost).code,
        nodes=(*status.nodes[:2], lost),
        addresses=(replace(address, agrees=False, views={**address.views, "ec2": "ip-10-0-0-13"}),),
        resources=(
            status.resources[0],
            models.ResourceStatus(
                "privip-10-0-0-68", "ocf:heartbeat:awsvip", "networking-group", "Failed", ""
            ),
        ),
        findings=(
            offline(lost),
            models.FindingStatus(
                "error",
                "resource privip-10-0-0-68 is not running: Pacemaker says Failed",
                "type `crm_mon -1rf` to see why, then `pcs resource cleanup privip-10-0-0-68`",
                "resource-not-running",
            ),
            models.FindingStatus(
                "warning",
                "privip-10-0-0-68 start failed on ip-10-0-0-11: timed out",
                "find the cause, then type `pcs resource cleanup`",
                "resource-failed",
            ),
        ),
    )


def zoned(number: int, *, domain: str = "") -> models.NodeStatus:
    """A formed member in one of three zones."""
    return models.NodeStatus(
        instance_id=f"i-0{number:02}3456789abcdef{number % 10}",
        name=f"ip-10-0-{number % 3}-{10 + number}{domain}",
        address=f"10.0.{number % 3}.{10 + number}",
        zone=f"eu-west-1{'abc'[number % 3]}",
        phase="formed",
        online=True,
        last_heard=HEARD,
    )


def sixteen() -> models.Status:
    """The largest cluster, in three zones, with two addresses and seven resources; one is lost."""
    nodes = tuple(zoned(number) for number in range(1, 17))
    nodes = (*nodes[:11], replace(nodes[11], online=False), *nodes[12:])
    own = nodes[0]
    names = [each.name for each in nodes]
    resources = [models.ResourceStatus("fence-web", "stonith:fence_aws", "", "Started", names[1])]
    for part in ("privip", "vip", "elastic"):
        agent = {"privip": "awsvip", "vip": "IPaddr2", "elastic": "awseip"}[part]
        resources += [
            models.ResourceStatus(
                f"{part}-10-0-0-{last}", f"ocf:heartbeat:{agent}", group, "Started", names[0]
            )
            for last, group in ((68, "networking-group"), (69, "mail"))
        ]
    address = formed().addresses[0]
    views = dict.fromkeys(address.views, names[0])
    return replace(
        formed(),
        reason=f"cluster web is formed; {offline(nodes[11]).what}",
        next=offline(nodes[11]).cure,
        code=offline(nodes[11]).code,
        self=models.SelfStatus(own.instance_id, own.name, own.address, own.zone, conductor=True),
        cluster=replace(formed().cluster, size=16, dc=names[0]),
        nodes=nodes,
        fencing=models.FencingStatus(
            "fence-web",
            "fence_aws",
            {each.name: each.instance_id for each in nodes},
            tuple(models.ProofStatus(name, "permissions", HEARD) for name in names),
        ),
        addresses=tuple(
            replace(address, private_ip=f"10.0.0.{last}", node=names[0], views=views)
            for last in (68, 69)
        ),
        resources=tuple(resources),
        findings=(offline(nodes[11]),),
    )


def wide() -> models.Status:
    """Three members with the long host names that EC2 gives by default on some images."""
    domain = ".ap-southeast-2.compute.internal"
    nodes = tuple(zoned(number, domain=domain) for number in (1, 2, 3))
    status = formed()
    views = dict.fromkeys(status.addresses[0].views, nodes[0].name)
    own = nodes[0]
    return replace(
        status,
        self=models.SelfStatus(own.instance_id, own.name, own.address, own.zone),
        cluster=replace(status.cluster, dc=own.name),
        nodes=nodes,
        fencing=models.FencingStatus(
            "fence-web", "fence_aws", {n.name: n.instance_id for n in nodes}
        ),
        addresses=(replace(status.addresses[0], node=own.name, views=views),),
        resources=tuple(replace(each, node=own.name) for each in status.resources),
    )


def silent() -> models.Status:
    """A founder that EC2 lists and nobody has heard, another that says what it does."""
    status = waiting()
    return replace(
        status,
        findings=(),
        nodes=(
            *status.nodes,
            replace(
                node(3, "", online=False, heard=""),
                name="",
                reason="ip-10-0-0-13 does not answer: nobody listens on 10.0.0.13 port 7224",
            ),
        ),
    )
