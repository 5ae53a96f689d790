"""`[[acl_role]]`, `[[acl_user]]` and `[[acl_group]]`: Pacemaker's access control lists."""

from collections import Counter
from collections.abc import Collection, Iterator
from functools import partial
from xml.etree.ElementTree import Element

from muster_common.messages.message import Problem
from muster_common.messages.tables import acls as messages
from muster_common.messages.tables.common import CIB_REFERENCE_UNKNOWN
from muster_common.model.config_diff import PcsCommand, Stage
from muster_spec.cib.tracked import Fragment, Read, Reading, nonempty
from muster_spec.spec.schema import Spec
from muster_spec.spec.sections.acls import AclPermission, AclRole, AclUser
from muster_spec.tables import resource_ids
from muster_spec.tables.checks import at, ids_of, validate_each
from muster_spec.tables.facts import Facts
from muster_spec.tables.live import Source
from muster_spec.tables.table import WholeTable


class AclRoles(WholeTable):
    """Roles and their permissions."""

    keys = ("acl_role",)
    kinds = ("acl role",)
    path = "acls/acl_role"
    export_turn = 2  # after the property enable-acl

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of("acl_role", spec.acl_role)

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        used = spec.acl_role or spec.acl_user or spec.acl_group
        if used and not spec.property.get("enable-acl"):
            yield from at("property.enable-acl", messages.ACL_OFF())
        known = resource_ids.cib_ids(spec)
        for index, role in enumerate(spec.acl_role):
            check = partial(_validate_permission, role, known)
            yield from validate_each(f"acl_role.{index}.permission", role.permission, check)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for role in spec.acl_role:
            yield PcsCommand(
                ("acl", "role", "create", *_role(role)),
                f"[[acl_role]] {role.id} of the spec",
                self.owner(role.id),
                Stage.REFERENCE,
                tuple(each.id for each in role.permission if each.id),
            )

    def export(self, source: Source) -> Fragment:
        return {"acl_role": [_exported_role(each) for each in self.elements(source.root)]}


class _Accounts(WholeTable):
    """Users or groups of the operating system, and their roles."""

    export_turn = AclRoles.export_turn

    def _entries(self, spec: Spec) -> tuple[AclUser, ...]:
        found: tuple[AclUser, ...] = getattr(spec, self.keys[0])
        return found

    def ids(self, spec: Spec) -> Iterator[tuple[str, str]]:
        return ids_of(self.keys[0], self._entries(spec))

    def validate(self, spec: Spec, facts: Facts) -> Iterator[Problem]:
        key, roles = self.keys[0], {each.id for each in spec.acl_role}
        for index, account in enumerate(self._entries(spec)):
            for role, count in Counter(account.roles).items():
                where = f"{key}.{index}.roles"
                if role not in roles:
                    problem = messages.ACL_ROLE_UNKNOWN(table=key, account=account.id, role=role)
                    yield from at(where, problem)
                if count > 1:
                    problem = messages.ACL_ROLE_TWICE(table=key, account=account.id, role=role)
                    yield from at(where, problem)

    def create(self, spec: Spec, facts: Facts) -> Iterator[PcsCommand]:
        for each in self._entries(spec):
            argv = (*self.kinds[0].split(), "create", each.id, *each.roles)
            why = f"[[{self.keys[0]}]] {each.id}"
            yield PcsCommand(argv, why, self.owner(each.id), Stage.ACCOUNT)

    def export(self, source: Source) -> Fragment:
        return {self.keys[0]: [_exported_account(each) for each in self.elements(source.root)]}


class AclUsers(_Accounts):
    """Users and their roles."""

    keys = ("acl_user",)
    kinds = ("acl user",)
    path = "acls/acl_target"


class AclGroups(_Accounts):
    """Groups and their roles."""

    keys = ("acl_group",)
    kinds = ("acl group",)
    path = "acls/acl_group"


def _validate_permission(
    role: AclRole, known: Collection[str], permission: AclPermission
) -> Iterator[Problem]:
    if (permission.xpath is None) == (permission.id is None):
        yield messages.ACL_PERMISSION_UNCLEAR(role=role.id)
    elif permission.id is not None and permission.id not in known:
        where = f"[[acl_role]] {role.id}"
        yield from at("id", CIB_REFERENCE_UNKNOWN(where=where, name=permission.id))


def _role(role: AclRole) -> Iterator[str]:
    yield role.id
    if role.description:
        yield f"description={role.description}"
    for each in role.permission:
        yield from (each.kind, *(("id", each.id) if each.id else ("xpath", str(each.xpath))))


def _exported_role(role: Element) -> Read:
    reading = Reading()
    keys = {"kind": "kind", "xpath": "xpath", "id": "reference"}
    permissions = [
        nonempty(**{key: reading.get(each, name) for key, name in keys.items()})
        for each in role.iterfind("acl_permission")
    ]
    description = reading.get(role, "description")
    table = {"id": role.get("id", ""), "description": description, "permission": permissions}
    return reading.whole(role, table)


def _exported_account(account: Element) -> Read:
    reading = Reading()
    roles = [reading.get(each, "id") for each in account.iterfind("role")]
    return reading.whole(account, {"id": account.get("id", ""), "roles": roles})
