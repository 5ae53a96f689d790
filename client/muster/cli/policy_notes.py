"""What a printed policy cannot grant: resources of other accounts, and keys that are not given."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from muster_check.statements import Statement

_REGION, _ACCOUNT = 3, 4  # fields of an ARN
# Option -> the statement that it adds, and the one without which that is useless.
_KEYS = {
    "--secret-key": ("DecryptClusterToken", "ClusterToken"),
    "--topic-key": ("EncryptAlerts", "PublishAlerts"),
}


def unused_options(policy: "list[Statement]") -> list[str]:
    """Return the options whose key encrypts nothing that the nodes use."""
    sids = {each["Sid"] for each in policy}
    return [option for option, (key, use) in _KEYS.items() if key in sids and use not in sids]


def notes(policy: "list[Statement]", region: str, account: str) -> Iterator[str]:
    """Yield what the user must do beyond attaching the policy to the role."""
    named = {each["Sid"]: _exact_arns(each) for each in policy}
    for secret in named.get("ClusterToken", ()):
        if (home := _field(secret, _REGION)) not in {"", region}:
            yield f"the secret is in {home}, but nodes read it in {region}: name a replica there"
        if _field(secret, _ACCOUNT) not in {"", account} and "DecryptClusterToken" not in named:
            yield (
                "another account's secret is readable only with its customer managed key: add"
                f" --secret-key ARN. `aws secretsmanager describe-secret --secret-id {secret}"
                " --query KmsKeyId` names the key"
            )
    for arn in dict.fromkeys(arn for some in named.values() for arn in some):
        if (owner := _field(arn, _ACCOUNT)) not in {"", account}:
            yield f"account {owner} must also allow the nodes' role, in the policy of {arn}"


def _exact_arns(statement: "Statement") -> list[str]:
    given = statement["Resource"]
    arns = [given] if isinstance(given, str) else given
    return [arn for arn in arns if "*" not in arn and "?" not in arn]


def _field(arn: str, index: int) -> str:
    fields = arn.split(":")
    return fields[index] if len(fields) > _ACCOUNT else ""
