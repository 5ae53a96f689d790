"""`[[acl_role]]`, `[[acl_user]]` and `[[acl_group]]`: Pacemaker's access control."""

from dataclasses import dataclass
from typing import Annotated, ClassVar, Literal

from pydantic import ConfigDict, Field

from muster_spec.spec.sections.values import STRICT, CibId, text


@dataclass(frozen=True)
class AclPermission:
    """One `[[acl_role.permission]]`: a role's access to a part of the CIB."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    kind: Literal["read", "write", "deny"]
    xpath: (
        Annotated[
            str, text(r"^/[^\x00-\x1f]+$", "a path or XPath that begins with /", max_length=1000)
        ]
        | None
    ) = None
    id: CibId | None = None


@dataclass(frozen=True)
class AclRole:
    """One `[[acl_role]]`."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    description: Annotated[str, Field(max_length=1000)] = ""
    permission: tuple[AclPermission, ...] = ()


@dataclass(frozen=True)
class AclUser:
    """One `[[acl_user]]` or `[[acl_group]]`: an account of the operating system, and its roles."""

    __pydantic_config__: ClassVar[ConfigDict] = STRICT
    id: CibId
    roles: tuple[CibId, ...] = ()
