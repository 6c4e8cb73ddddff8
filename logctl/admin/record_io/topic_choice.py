"""The topics that a read selects by its names and patterns."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import with_noun
from logctl.admin.topics.topics import TopicSelection
from logctl.client.names import is_internal, no_match


class ChosenTopics(NamedTuple):
    """`matches` tests the names of topics that are created later. `is_partial`: matched topics were left out."""

    names: list[str]
    matches: Callable[[str], bool] | None = None
    is_partial: bool = False


def chosen_topics(session: Session, given: Sequence[str], include: str | None) -> ChosenTopics:
    """Return the topics that are named or matched. Internal topics need their name. Matched topics that the user may
    not read are left out with a warning, if any others remain. Raises OperationFailed when a pattern matches none."""
    selection = TopicSelection(tuple(given), None if include is None else include.replace(",", "|"))
    selection.check()
    if not selection.patterns():
        return ChosenTopics(list(given))
    existing = [one.name for one in session.cluster.refresh(session.deadline, None).topics if not is_internal(one)]
    findings = selection.findings(existing)
    if unmatched := [finding for finding in findings if finding.is_unmatched]:
        raise no_match(unmatched)
    for finding in findings:
        session.front_end.warn(finding.sentence)
    named = list(dict.fromkeys(selection.exact()))
    matched = [name for name in sorted(existing) if name not in named and selection.includes(name, False)]
    denied = _unreadable(session, matched)
    if not named and len(denied) == len(matched):
        denied = set()  # the read reports the broker's refusal
    if denied:
        session.front_end.warn(f"left out, because you may not read: {with_noun('topic', sorted(denied))}")
    return ChosenTopics(
        [*named, *(name for name in matched if name not in denied)],
        lambda name: name not in denied and selection.includes(name, False),
        bool(denied),
    )


def _unreadable(session: Session, topics: list[str]) -> set[str]:
    from logctl.admin.acls.rules import lacks_operation
    from logctl.client.admin.cluster import topic_operations

    allowed = topic_operations(session.cluster, topics, session.deadline) if topics else {}
    return {name for name, operations in allowed.items() if lacks_operation(operations, "read")}
