"""Declares what plans can observe and do for subjects and registry settings."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.services.registry.admin.consequences import of_deleted_versions, of_overridden_settings, of_settings
from logctl.services.registry.admin.delete import delete_subject, restore_subject
from logctl.services.registry.admin.settings import set_level, set_mode
from logctl.services.registry.admin.subjects import observe_subjects

SUBJECT_KIND: Final = ResourceKind(
    "subject",
    actions=(delete_subject, restore_subject),
    observe=observe_subjects,
    consequences=(of_deleted_versions,),
    shown_by="schema list",
    service="registry",
)
REGISTRY_KIND: Final = ResourceKind(
    "registry", actions=(set_level, set_mode), consequences=(of_settings, of_overridden_settings), service="registry"
)
