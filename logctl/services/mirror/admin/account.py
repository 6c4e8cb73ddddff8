"""The account of a mirror's source, for the commands that report or decide by it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from types import MappingProxyType
from typing import Final

from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.common.errors import Cancelled, LogctlError
from logctl.services.mirror.admin.account_acls import with_acls
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_reading import read_account
from logctl.services.mirror.model.account_records import left_items, stored_account
from logctl.services.mirror.model.account_rules import topic_rule, with_items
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
    """As `read_account`, with the ACLs and the schema subjects."""
    source, target, deadline = reading.cluster, writing.cluster, writing.deadline
    account = read_account(source, target, definition, control, deadline, plan=plan, known=known)
    account = with_acls(account, source, None if plan else target, definition, control, deadline)
    try:
        if find_service(reading, REGISTRY) is None:
            return _without_subjects(account, "no schema registry is known for the source cluster")
        if definition.copies_schemas:
            topics = account.mirrored_topics()
            return with_items(account, _subjects(reading, writing, definition, topics, is_planned=plan is not None))
        from logctl.services.registry.admin.connection import registry_of

        names = registry_of(reading.until(deadline.at_most(_SUBJECT_NAMES_S))).subjects(deleted=True)
    except Cancelled:
        raise
    except LogctlError as error:
        return _without_subjects(account, error.message)
    reason = AccountReason.NOT_REQUESTED
    return with_items(account, (AccountItem(AccountKind.SUBJECT, name, reason, is_selected=False) for name in names))


def _without_subjects(account: SourceAccount, reason: str) -> SourceAccount:
    return account._replace(unlisted={**account.unlisted, AccountKind.SUBJECT: reason})


def _subjects(
    reading: Session, writing: Session, definition: MirrorDefinition, topics: Collection[str], *, is_planned: bool
) -> list[AccountItem]:
    from logctl.services.mirror.admin.schemas import subject_states

    items = []
    for name, state in subject_states(reading, writing, definition, topics).items():
        item = AccountItem(AccountKind.SUBJECT, name)
        if state.uncopied_topic is not None:
            rule = topic_rule(definition, state.uncopied_topic)
            reason = AccountReason.TOPICS_LEFT_BEHIND if rule is None else AccountReason.RULE
            item = item._replace(reason=reason, detail=rule or "", is_selected=rule is None)
        elif state.conflict:
            item = item._replace(reason=AccountReason.STOPPED, detail=state.conflict)
        elif state.lacks_versions and not is_planned:
            item = item._replace(reason=AccountReason.NOT_YET)
        items.append(item)
    return items
