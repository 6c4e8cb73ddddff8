"""Warns of declared topics whose records went with a deletion, and names the commands that restore the records."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logctl.admin.changes.consequence import Consequence, Urgency, warning
from logctl.admin.changes.drift import Difference
from logctl.admin.contexts.protection import only_backup_store
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import BACKUP_STORE_VARIABLE
from logctl.admin.state.drift_text import by_whom
from logctl.common.advice import Command


def recreation_warnings(drift: Sequence[Difference], session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic that was deleted and created again."""
    for topic, author in {entry.resource: entry.author for entry in drift if entry.is_recreated}.items():
        who = f" {by_whom(author)}," if author else ""
        yield warning(
            "topic-recreated",
            f"{topic} was deleted{who} and created again, perhaps by a producer",
            f"if a backup has its earlier records{_store_clause(session)}, stop the topic's clients and run "
            f"{_replacement(session, topic.name)}; --revert-drift topic/{topic.name} brings back only the "
            "declared partitions and settings",
            topic=topic.name,
        )._replace(urgency=Urgency.FIRST)


def _store_clause(session: Session) -> str:
    store = only_backup_store(session.target, session.connection_settings)
    return "" if store else f", with the store in {BACKUP_STORE_VARIABLE}"


def _replacement(session: Session, name: str) -> Command:
    """Return the restore command. Only the operator's own store is named, because a journal can be forged."""
    store = only_backup_store(session.target, session.connection_settings)
    return Command(t"backup restore {['--store', store] if store else []} --topic {name} --replace")
