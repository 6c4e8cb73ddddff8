"""Declares what plans can observe and do for ACLs."""

from typing import Final

from logctl.admin.acls.acls import grant, observe_acls, revoke
from logctl.admin.acls.consequences import acl_consequences, check_access
from logctl.admin.changes.resource_kinds import ResourceKind

ACL_KIND: Final = ResourceKind(
    "acl",
    actions=(grant, revoke),
    observe=observe_acls,
    consequences=(acl_consequences,),
    check_aim=check_access,
    shown_by="acl list",
)
