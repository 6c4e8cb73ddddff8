"""The account of a mirror's source, for the commands that report or decide by it."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from logctl.admin.contexts.session import Session
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.model.account import AccountKind, SourceAccount
from logctl.services.mirror.model.account_reading import read_account
from logctl.services.mirror.model.account_records import left_items, stored_account
from logctl.services.mirror.model.pattern_checks import pattern_warnings

_NOT_STORED = "the source cluster was not read, and the mirror has not stored an account of it"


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
        account = read_account(reading.cluster, session.cluster, definition, control, session.deadline, known=known)
    for sentence in account.pattern_warnings:
        session.cluster.warn_operator(f"mirror {mirror.name}: {sentence}")
    return account.leaving(left_items(control))
