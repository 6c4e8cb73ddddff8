"""Declares what plans can observe and do for tiered storage."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.consequences.retention import of_local_retention, of_retention
from logctl.admin.tier.settings import configure, observe_tiers

TIER_KIND: Final = ResourceKind(
    "tier",
    actions=(configure,),
    observe=observe_tiers,
    changes_topics=True,
    consequences=(of_retention, of_local_retention),
    shown_by="tier status",
)
