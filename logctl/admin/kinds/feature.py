"""Declares what plans can observe and do for feature levels."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.consequences.dead_letters import of_dead_letters
from logctl.admin.consequences.features import of_features
from logctl.admin.nodes.features import observe_features, update_features

FEATURE_KIND: Final = ResourceKind(
    "feature",
    actions=(update_features,),
    observe=observe_features,
    consequences=(of_features, of_dead_letters),
    shown_by="cluster features",
)
