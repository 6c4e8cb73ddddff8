"""Turns the comparison of a mirror's two registries into items of the account."""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.contexts.services import reported_cluster_id
from logctl.admin.contexts.session import Session
from logctl.client.deadline import now_ms
from logctl.common.errors import AccessDenied
from logctl.services.mirror.admin.account_comparison import differing_item
from logctl.services.mirror.admin.schema_settings import ComparedSettings
from logctl.services.mirror.admin.schemas import SchemaCopier, SchemasPlan, subject_rule
from logctl.services.mirror.model.account import (
    AccountItem,
    AccountKind,
    AccountReason,
    SourceAccount,
)
from logctl.services.mirror.model.account_rules import with_items
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.instance_status import copies_as_0_4, has_denied_extras
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.plugin import REGISTRY


def with_schemas(
    account: SourceAccount,
    reading: Session,
    writing: Session,
    definition: MirrorDefinition,
    control: MirrorControl,
    *,
    is_planned: bool,
) -> SourceAccount:
    """Add the subjects and the registry's differing settings. `is_planned`: count what the mirror would write."""
    plan = SchemaCopier(reading, writing).plan(definition, account.mirrored_topics(), writing.deadline, is_quick=True)
    if not plan.conflicts and (is_planned or not _stays_missing(plan, control)):
        account = with_copied_registry(account, reading, definition)
    if plan.has_unread_settings:
        reason = "the registry has too many subjects to compare all their settings here"
        account = account.with_unlisted(AccountKind.SETTING, reason)
    settings = [item for compared in plan.settings for item in _setting_items(compared, is_planned)]
    return with_items(account, [*_subject_items(plan, definition, is_planned), *settings])


def _stays_missing(plan: SchemasPlan, control: MirrorControl) -> bool:
    """Return whether the target lacks a schema that the mirror will not copy. Any other missing schema is lag."""
    if control.phase.is_failed_over:
        return bool(plan.missing)
    instances = control.instances.values()
    lacks_extras = copies_as_0_4(instances, now_ms()) or has_denied_extras(instances, now_ms())
    return lacks_extras and any(entry.subject in plan.unrelated for entry in plan.missing)


def _subject_items(plan: SchemasPlan, definition: MirrorDefinition, is_planned: bool) -> Iterator[AccountItem]:
    lacking = {gap.subject.name for gap in plan.gaps if gap.missing and not is_planned}
    for name, copy in plan.names.items():
        item = AccountItem(AccountKind.SUBJECT, name)
        if copy is None:
            rule = subject_rule(definition, name)
            yield item._replace(
                reason=AccountReason.RULE if rule else AccountReason.LOOP, detail=rule, is_selected=False
            )
        elif copy in plan.conflicts:
            yield item._replace(reason=AccountReason.STOPPED, detail=plan.conflicts[copy].problem)
        else:
            yield item._replace(reason=AccountReason.NOT_YET) if copy in lacking else item


def _setting_items(settings: ComparedSettings, is_planned: bool) -> Iterator[AccountItem]:
    target = settings.wanted if is_planned else settings.target
    for name in {*settings.source, *target}:
        if (original := settings.source.get(name)) != target.get(name):
            item = differing_item(AccountKind.SETTING, f"{name} of {settings.owner}", original, target.get(name))
            is_followed = settings.wanted.get(name) == original
            yield item._replace(reason=AccountReason.NOT_YET, is_selected=True) if is_followed else item


def with_copied_registry(account: SourceAccount, reading: Session, definition: MirrorDefinition) -> SourceAccount:
    """Count the registry's topic and group as copied. No registry reports its topic's name, so the topics of several
    registries, or of another registry than the copied one, still need the operator's decision."""
    topics = [item for item in account.items if item.is_registry_topic]
    if len(topics) != 1:
        return account
    try:
        cluster_id = reported_cluster_id(registry_of(reading).service, REGISTRY, reading.deadline)
    except AccessDenied:
        cluster_id = None
    if cluster_id and cluster_id != definition.source_cluster_id:
        return account
    parts = *topics, *(item for item in account.items if item.is_registry_group)
    copied = {item.key: item._replace(reason=None, detail="", holds_schemas=True) for item in parts}
    return account._replace(items=tuple(copied.get(item.key, item) for item in account.items))
