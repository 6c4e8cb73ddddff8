"""Declares what plans can observe and do for subjects and registry settings."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.services.registry.admin.consequences import (
    deleted_version_consequences,
    import_mode_consequences,
    overridden_setting_consequences,
    setting_consequences,
)
from logctl.services.registry.admin.delete import delete_subject, restore_subject
from logctl.services.registry.admin.settings import set_level, set_mode
from logctl.services.registry.admin.subjects import observe_subjects

SUBJECT_KIND: Final = ResourceKind(
    "subject",
    actions=(delete_subject, restore_subject),
    observe=observe_subjects,
    consequences=(deleted_version_consequences,),
    shown_by="schema list",
    service="registry",
)
REGISTRY_KIND: Final = ResourceKind(
    "registry",
    actions=(set_level, set_mode),
    consequences=(setting_consequences, overridden_setting_consequences, import_mode_consequences),
    service="registry",
)
