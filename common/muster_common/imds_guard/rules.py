"""The guard's nftables table: its text, and what the kernel has noted in it."""

import json
from collections.abc import Iterator
from typing import Any

from muster_common.imds_guard.policy import DYNAMIC_UIDS, Access, name_of
from muster_common.model.instance_role import CONTAINERS, DYNAMIC

TABLE = "inet muster_imds_guard"
_ADDRESSES = ("ip daddr 169.254.169.254", "ip6 daddr fd00:ec2::254")
_REJECT = "reject with icmpx admin-prohibited"
_NOTED = "flags dynamic,timeout; timeout 1d; size 4096"
_PCSD_PORT = 2224


def render(access: Access) -> str:
    """Return one transaction that replaces the rules, and keeps what the sets have noted."""
    # Owners' drop-ins insert their rules into the chain `local`.
    chains = {
        "local": [
            "type filter hook output priority filter; policy accept;",
            # pcs sends its token to whatever listens there, and the port is not privileged.
            f"tcp sport {_PCSD_PORT} meta skuid != 0 drop",
            *(f"{each} jump from_user" for each in _ADDRESSES),
        ],
        "forwarded": [
            "type filter hook forward priority filter; policy accept;",
            *(f"{each} jump from_container" for each in _ADDRESSES),
        ],
        "from_user": [*_for_users(access)],
        "from_container": [*_for_containers(access)],
    }
    lines = [
        f"table {TABLE} {{",
        f"set users {{ type uid; {_NOTED}; }}",
        f"set containers {{ type nf_proto; {_NOTED}; }}",
        *(f"chain {name} {{\n}}" for name in chains if name.startswith("from_")),
        "}",
        f"flush table {TABLE}",
        f"table {TABLE} {{",
        *(line for name, rules in chains.items() for line in (f"chain {name} {{", *rules, "}")),
        "}",
    ]
    return "\n".join(lines) + "\n"


def _for_users(access: Access) -> Iterator[str]:
    yield from (f"meta skuid {uid} accept" for uid in access.uids)
    if DYNAMIC in access.users:
        yield f"meta skuid {DYNAMIC_UIDS[0]}-{DYNAMIC_UIDS[-1]} accept"
    yield "update @users { meta skuid }"  # in a rule of its own, which a full set ends
    if access.is_enforced:
        yield f"meta skuid != 0 {_REJECT}"  # the last packets of a closed socket have no owner


def _for_containers(access: Access) -> Iterator[str]:
    if not access.admits_containers:
        yield "update @containers { meta nfproto }"
        if access.is_enforced:
            yield _REJECT


def parse_noted(listing: str, access: Access) -> set[str] | None:
    """Return the users in nft's JSON of the table that are not admitted; None without rules.

    Raises:
        ValueError: it is not JSON.
    """
    parts = json.loads(listing)["nftables"] if listing.strip() else []
    if not any(each["rule"]["chain"] == "local" for each in parts if "rule" in each):
        return None
    sets = {each["set"]["name"]: each["set"].get("elem", []) for each in parts if "set" in each}
    uids = map(_read_value, sets.get("users", []))
    noted = {name_of(uid) for uid in uids if not access.admits(uid)}
    has_containers = sets.get("containers") and not access.admits_containers
    return noted | {CONTAINERS} if has_containers else noted


def _read_value(element: Any) -> int:
    return int(element["elem"]["val"] if isinstance(element, dict) else element)
