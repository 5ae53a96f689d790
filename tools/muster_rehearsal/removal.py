"""Removes what carries a run's tag.

It does not use Terraform's state, which lacks whatever was being created when a run was killed.
"""

from collections.abc import Callable, Iterable

from muster.aws import Aws, RefusedByAwsError
from muster.errors import ClientError
from muster_common.aws import aws_errors
from muster_rehearsal.clock import Clock
from muster_rehearsal.ownership import Owner
from muster_rehearsal.resources import CLUSTER_TAG, KINDS

POLL = 10.0  # seconds
# Seconds after which listings show even the last thing that the run created: reads are late.
SETTLE = 60.0
_FINAL = aws_errors.DENIED | aws_errors.IDENTITY


def refuse_taken_name(aws: Aws, cluster: str, kinds: Iterable[str]) -> None:
    """Raise a ClientError if a cluster or a run has this name, or if a listing is not allowed."""
    for kind in kinds:
        for each in KINDS[kind](aws, cluster):
            is_left = Owner(cluster).owns(each.tags)
            if is_left or each.has_fixed_name or each.tags.get(CLUSTER_TAG) == cluster:
                raise ClientError(
                    f"the name {cluster} is in use",
                    why=f"{kind} {each.name} exists",
                    fix="choose another --cluster"
                    + ("; or, if that rehearsal was killed, add --remove" if is_left else ""),
                )


class Removal:
    """Deletes one owner's resources of some kinds; in a dry run it only names them."""

    def __init__(
        self, aws: Aws, owner: Owner, kinds: Iterable[str], say: Callable[[str], None]
    ) -> None:
        self._aws, self._owner, self._kinds, self._say = aws, owner, tuple(kinds), say
        self._announced: set[str] = set()

    def run(self, clock: Clock, timeout: float) -> None:
        """Delete and list again until nothing is left. Raises ClientError with what is.

        A deletion that is blocked by another resource succeeds in a later pass.
        """
        began = clock.now()
        while True:
            waited = clock.now() - began
            left = self._sweep()
            if self._aws.dry or (not left and waited >= SETTLE):
                return
            is_hopeless = bool(left) and all(map(_is_final, left.values()))
            if left and (is_hopeless or waited > max(timeout, SETTLE)):
                why = (f"{name} ({e.why or e.what})" if e else name for name, e in left.items())
                raise ClientError("not everything is removed", why="; ".join(why))
            clock.sleep(POLL)

    def _sweep(self) -> dict[str, ClientError | None]:
        """Delete what is listed; return it, and the listings that failed, each with its error."""
        left: dict[str, ClientError | None] = {}
        for kind in self._kinds:
            try:
                listed = list(KINDS[kind](self._aws, self._owner.cluster))
            except ClientError as error:
                left[kind] = error
                continue
            for each in listed:
                if self._owner.owns(each.tags):
                    name = f"{kind} {each.name}"
                    left[name] = self._delete(name, each.delete)
        return left

    def _delete(self, name: str, delete: Callable[[], object] | None) -> ClientError | None:
        if name not in self._announced:
            self._announced.add(name)
            self._say(f"{'would remove' if self._aws.dry else 'removing'} {name}")
        try:
            if delete is not None and not self._aws.dry:
                delete()
        except ClientError as error:
            return error
        return None


def _is_final(error: ClientError | None) -> bool:
    return isinstance(error, RefusedByAwsError) and error.code in _FINAL
