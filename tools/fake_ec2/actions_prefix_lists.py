"""EC2 actions on prefix lists: named sets of CIDR blocks that rules can refer to.

Source: VPC user guide, "Managed prefix lists". An AWS-managed list is read in the same way.
"""

from .errors import AwsError
from .estate import Estate, new_id
from .filters import Values, keep, page
from .launching import tag_specification
from .model import ACCOUNT, PrefixList
from .query import Answer
from .request import Action, Request
from .views import Shape, tag_list


async def create_prefix_list(request: Request) -> Answer:
    """CreateManagedPrefixList."""
    params, most = request.params, request.params["MaxEntries"]
    entries = {one["Cidr"]: one.get("Description", "") for one in params.get("Entries", [])}
    if len(entries) > most:
        raise AwsError(
            "PrefixListMaxEntriesExceeded", f"A prefix list of {most} cannot have {len(entries)}."
        )
    made = PrefixList(
        list_id=new_id("pl"),
        name=params["PrefixListName"],
        most=most,
        entries=entries,
        tags=tag_specification(params, "prefix-list"),
    )
    request.estate.prefix_lists[made.list_id] = made
    request.estate.changed()
    return {"PrefixList": _shape(request.estate, made)}


async def describe_prefix_lists(request: Request) -> Answer:
    """DescribeManagedPrefixLists: without their entries."""
    params, estate = request.params, request.seen
    named = [found(estate, wanted) for wanted in params.get("PrefixListIds", [])]
    fields: dict[str, Values[PrefixList]] = {
        "owner-id": lambda _: [ACCOUNT],
        "prefix-list-id": lambda one: [one.list_id],
        "prefix-list-name": lambda one: [one.name],
    }
    chosen = named or list(estate.prefix_lists.values())
    chosen = keep(chosen, params.get("Filters", []), fields, lambda one: one.tags)
    shown, rest = page(chosen, params, smallest=1)
    return {"PrefixLists": [_shape(estate, one) for one in shown], "NextToken": rest}


async def entries_of(request: Request) -> Answer:
    """GetManagedPrefixListEntries."""
    entries = found(request.seen, request.params["PrefixListId"]).entries
    shown, rest = page(list(entries.items()), request.params, smallest=1)
    return {
        "Entries": [{"Cidr": block, "Description": words} for block, words in shown],
        "NextToken": rest,
    }


def found(estate: Estate, wanted: str) -> PrefixList:
    """Return a prefix list. Raises AwsError."""
    if wanted not in estate.prefix_lists:
        raise AwsError(
            "InvalidPrefixListID.NotFound", f"The prefix list ID '{wanted}' does not exist"
        )
    return estate.prefix_lists[wanted]


def _shape(estate: Estate, one: PrefixList) -> Shape:
    return {
        "PrefixListId": one.list_id,
        "AddressFamily": "IPv4",
        "State": "create-complete",
        "PrefixListArn": f"arn:aws:ec2:{estate.region}:{ACCOUNT}:prefix-list/{one.list_id}",
        "PrefixListName": one.name,
        "MaxEntries": one.most,
        "Version": 1,
        "Tags": tag_list(one.tags),
        "OwnerId": ACCOUNT,
    }


ACTIONS: dict[str, Action] = {
    "CreateManagedPrefixList": create_prefix_list,
    "DescribeManagedPrefixLists": describe_prefix_lists,
    "GetManagedPrefixListEntries": entries_of,
}
