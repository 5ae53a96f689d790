"""The daemon's environment on a healthy node: metadata, EC2 and the kernel."""

from collections.abc import Mapping

from muster_common.errors import CloudError, CloudErrorKind
from muster_common.messages.message import Problem
from muster_common.model.api_path import ApiPath
from muster_common.model.cloud import Attributes, GroupRule, Inherited, Instance, InstanceType
from muster_spec.spec.sections.shared_disks import NewVolume
from musterd.interfaces.ports import SMALLEST


class Surroundings:
    """Fakes some of the daemon's ports. A subclass fakes the others, and injects failures."""

    instance_id: str
    address: str
    launch_index = 0

    async def documents(self, paths: Mapping[str, str]) -> Mapping[str, str]:
        network = self.address.partition(".")[0]
        told = {
            "instance_id": self.instance_id,
            "launch_index": str(self.launch_index),
            "address": self.address,
            "zone": "eu-west-1a",
            "region": "eu-west-1",
            "vpc_id": "vpc-1",
            "subnet_id": "subnet-1",
            "subnet_cidr": f"{network}.0.0.0/24",
            "vpc_cidrs": f"{network}.0.0.0/16",
            "interface_id": f"eni-{self.launch_index}",
        }
        return {key: told[key] for key in paths if key in told}

    async def allocation(self, elastic_ip: str) -> str:
        raise CloudError(
            CloudErrorKind.WRONG, Problem("made-up", f"no allocation for {elastic_ip}")
        )

    async def holders(self, addresses: tuple[str, ...]) -> Mapping[str, str]:
        return dict.fromkeys(addresses, "")

    async def elastic_holders(self, addresses: tuple[str, ...]) -> Mapping[str, str]:
        return dict.fromkeys(addresses, "")

    async def routed(
        self, tables: tuple[str, ...], addresses: tuple[str, ...], role: str = ""
    ) -> Mapping[tuple[str, str], str]:
        assert role == ""
        return {(table, address): self.instance_id for table in tables for address in addresses}

    def last_tags(self):
        return {}

    def follow_profile(self, profile):
        del profile

    async def api_paths(self, subnet_ids: tuple[str, ...]) -> Mapping[str, ApiPath]:
        return dict.fromkeys(subnet_ids, ApiPath("igw-1"))

    async def may_fence(self, instance_ids: tuple[str, ...]) -> None:
        assert instance_ids

    async def group_rules(self, group_ids: tuple[str, ...]) -> Mapping[str, tuple[GroupRule, ...]]:
        assert group_ids == ()
        return {}

    async def rehearse(
        self,
        action: str,
        about: str,
        where: str = "",
        volume: NewVolume = SMALLEST,
        role: str = "",
        *,
        inherited: Inherited | None = None,
    ) -> None:
        assert (action[:4], role) == ("ec2:", "")
        assert (about, where) != (self.instance_id, "")
        assert volume
        assert inherited is None or action in {"ec2:AllocateAddress", "ec2:CreateVolume"}

    async def probe_assignment(self, _interface_id: str, primary: str) -> None:
        assert primary == self.address

    async def types(self, names: tuple[str, ...]) -> Mapping[str, InstanceType]:
        return {name: InstanceType() for name in names}

    async def attributes(self, instances: tuple[Instance, ...]) -> Mapping[str, Attributes]:
        return {one.instance_id: Attributes() for one in instances}

    async def ending(self, instance_ids: tuple[str, ...]) -> frozenset[str]:
        del instance_ids
        return frozenset()

    async def volume_keys(self, instance_ids: tuple[str, ...]) -> Mapping[str, str]:
        del instance_ids
        return {}

    async def elastic_room(self, wanted: tuple[Mapping[str, str], ...]) -> tuple[int, int]:
        return len(wanted), len(wanted)

    async def resolve(self, name: str) -> str:
        del name
        return self.address

    def close(self) -> None:
        """Do nothing: nothing is open."""

    def supervision(self):
        return None

    def holds(self, address: str) -> bool:
        del address
        return False
