"""`[[efs]]` and `[efs-ids]`: file systems of Amazon EFS."""

from dataclasses import dataclass
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import STRICT, CibId, text

# Without categories: mount(8) splits its options at commas.
_CONTEXT = r"^[a-z0-9_]+:[a-z0-9_]+:[A-Za-z0-9_]+:s[0-9]{1,2}$"
_DAILY_LIMIT = 36  # hours: a daily job may start eight hours late, and must complete

FileSystemId = Annotated[
    str,
    text(
        r"^fs-(?:[0-9a-f]{8}|[0-9a-f]{17})$",
        "the id of a file system, such as fs-0123456789abcdef0",
    ),
]


@dataclass(frozen=True)
class Efs:
    """One `[[efs]]`: a file system that a resource's `data` can be on.

    Without `file_system`, the Terraform module creates one, and passes its id in `[efs-ids]`.
    EFS stores no SELinux labels, so `context` gives all files the same one.
    """

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    name: CibId
    file_system: FileSystemId | None = None
    context: (
        Annotated[str, text(_CONTEXT, "a label, such as system_u:object_r:var_lib_t:s0", 255)]
        | None
    ) = None
    backup_max_age_h: Annotated[int, Field(ge=0, le=720)] | None = None  # AWS lists 30 days

    @property
    def backup_limit(self) -> int:
        """The age in hours at which a backup is overdue; 0 if backups are not watched."""
        if self.backup_max_age_h is not None:
            return self.backup_max_age_h
        return 0 if self.file_system else _DAILY_LIMIT
