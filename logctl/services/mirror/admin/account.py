"""The account of a mirror's source, for the commands that report or decide by it."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Final

from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.common.errors import Cancelled, LogctlError
from logctl.services.mirror.admin.account_acls import with_acls
from logctl.services.mirror.admin.account_comparison import with_comparisons
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_reading import read_account
from logctl.services.mirror.model.account_records import left_items, stored_account
from logctl.services.mirror.model.account_rules import with_items
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.pattern_checks import pattern_warnings
from logctl.services.mirror.model.topic_plan import TopicsPlan
from logctl.services.registry.plugin import REGISTRY

_NOT_STORED: Final = "the source cluster was not read, and the mirror has not stored an account of it"
_SUBJECT_NAMES_S: Final = 3.0


def mirror_account(
    session: Session,
    mirror: FoundMirror,
    reading: Session | None,
    known: Mapping[str, bool | None] = MappingProxyType({}),
) -> SourceAccount:
    """The account of an existing mirror, with the decisions of its failover. `session` is with the target, and
    `reading` with the source; without `reading`, the result is the account that the mirror has stored. `known`: for
    topics whose offsets the caller has read, whether they hold records. Warns of the patterns that match nothing."""
    _, definition, control = mirror
    if reading is None:
        account = stored_account(control) or SourceAccount((), dict.fromkeys(AccountKind, _NOT_STORED))
        account = account._replace(pattern_warnings=account.pattern_warnings or tuple(pattern_warnings(definition, {})))
    else:
        account = source_account(reading, session, definition, control, known=known)
    for sentence in account.pattern_warnings:
        session.cluster.warn_operator(f"mirror {mirror.name}: {sentence}")
    return account.leaving(left_items(control))


def source_account(
    reading: Session,
    writing: Session,
    definition: MirrorDefinition,
    control: MirrorControl,
    *,
    plan: TopicsPlan | None = None,
    known: Mapping[str, bool | None] = MappingProxyType({}),
) -> SourceAccount:
    """As `read_account`, with the comparison of both clusters' users, quotas, settings, ACLs and schemas."""
    source, target, deadline = reading.cluster, writing.cluster, writing.deadline
    account = read_account(source, target, definition, control, deadline, plan=plan, known=known)
    account = with_comparisons(account, source, target, deadline)
    account = with_acls(account, source, target, definition, control, deadline, plan)
    try:
        if find_service(reading, REGISTRY) is None:
            return _without_subjects(account, definition, control, "no schema registry is known for the source cluster")
        if definition.copies_schemas:
            from logctl.services.mirror.admin.account_schemas import with_schemas

            return with_schemas(account, reading, writing, definition, control, is_planned=plan is not None)
        from logctl.services.registry.admin.connection import registry_of

        names = registry_of(reading.until(deadline.at_most(_SUBJECT_NAMES_S))).subjects(deleted=True)
    except Cancelled:
        raise
    except LogctlError as error:
        return _without_subjects(account, definition, control, error.message)
    reason = AccountReason.NOT_REQUESTED
    return with_items(account, (AccountItem(AccountKind.SUBJECT, name, reason, is_selected=False) for name in names))


def _without_subjects(
    account: SourceAccount, definition: MirrorDefinition, control: MirrorControl, reason: str
) -> SourceAccount:
    """Mark the subjects as unknown. The registry's topic stays copied if the mirror's last comparison found it so."""
    stored = stored_account(control) if definition.copies_schemas else None
    copied = {item.key: item for item in stored.items if item.is_copied_as_schemas} if stored else {}
    items = tuple(
        copied.get(item.key, item) if item.is_registry_topic or item.is_registry_group else item
        for item in account.items
    )
    return account._replace(items=items).with_unlisted(AccountKind.SUBJECT, reason)
