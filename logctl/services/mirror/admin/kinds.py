"""Declares what plans can observe and do for mirrors and their failovers."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.services.mirror.admin import (
    client_effects,
    copy_effects,
    kept_records,
    service_effects,
    streams_applications,
)
from logctl.services.mirror.admin.actions import complete_mirror, move_groups, stop_mirror
from logctl.services.mirror.admin.delete import delete_mirror
from logctl.services.mirror.admin.left_behind import record_decision
from logctl.services.mirror.admin.resume import accept_stops
from logctl.services.mirror.admin.retention_effects import (
    accepted_setting_consequences,
    deleted_mirror_consequences,
    released_retention_consequences,
)
from logctl.services.mirror.admin.setting_decisions import decide_settings
from logctl.services.mirror.admin.states import observe_failovers, observe_mirrors

MIRROR_KIND: Final = ResourceKind(
    "mirror",
    actions=(stop_mirror, move_groups, complete_mirror, record_decision, accept_stops, decide_settings, delete_mirror),
    observe=observe_mirrors,
    consequences=(
        accepted_setting_consequences,
        released_retention_consequences,
        deleted_mirror_consequences,
        kept_records.resume_consequences,
    ),
    shown_by="mirror list",
    previews_states=False,
    names_plan=True,
)
MIRROR_FAILOVER_KIND: Final = ResourceKind(
    "mirror-failover",
    observe=observe_failovers,
    consequences=(
        client_effects.failover_consequences,
        streams_applications.failover_consequences,
        service_effects.failover_consequences,
        kept_records.failover_consequences,
        copy_effects.failover_consequences,
    ),
    shown_by="mirror list",
    previews_states=False,
    name_ends_at="/",
    names_plan=True,
)
