"""Declares what plans can observe and do for quotas."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.consequences.quotas import check_quotas, of_quotas
from logctl.admin.quotas.quotas import change_quota, observe_quotas

QUOTA_KIND: Final = ResourceKind(
    "quota",
    actions=(change_quota,),
    observe=observe_quotas,
    consequences=(of_quotas,),
    check_aim=check_quotas,
    shown_by="quota list",
)
