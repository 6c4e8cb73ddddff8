"""Builds one change for several topics: `--matching` and `--topics-matching`.

`match_topics` has the rules. An operation that already reads the candidates, such as a group's topics, calls it
directly. Any other change takes only names, and `for_topics` gives it the names of the matching topics.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.matched_topics import MatchedTopics, match_topics
from logctl.admin.changes.operation import Operation, Plan, ReadyPlan, Unresolved
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.dashed_names import Build, for_partitions
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.names import is_internal, refuse_patterns
from logctl.common.errors import UsageError
from logctl.tier.names import TOPIC_SWITCH

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan


class TopicFilter(NamedTuple):
    """The topics to which a change applies, by the value of a setting. `others` describes the remaining topics."""

    setting: str
    accepts: Callable[[str], bool]
    others: str

    def rejected(self, session: Session, names: Collection[str]) -> set[str]:
        """Return the topics whose setting is not accepted. A topic with unreadable settings is left to the change."""
        entities = [Entity("topic", name) for name in names]
        answers = describe_each(session.cluster, entities, session.deadline, (self.setting,)).answers
        return {
            entity.name
            for entity, configs in answers.items()
            if not self.accepts(next((config.shown for config in configs if config.name == self.setting), ""))
        }


COMPACTED: Final = TopicFilter("cleanup.policy", lambda policy: "compact" in policy, "topics that are not compacted")
NOT_COMPACTED: Final = TopicFilter("cleanup.policy", lambda policy: "compact" not in policy, "compacted topics")
TIERED: Final = TopicFilter(TOPIC_SWITCH, lambda value: value.lower() == "true", "topics without tiered storage")


class MatchingChange(NamedTuple):
    """The change that `build` makes for the named and the matching topics. `sample` is the same change for
    placeholders, which checks the other arguments without a request."""

    names: tuple[str, ...]
    patterns: tuple[str, ...]
    build: Build
    sample: Operation | Unresolved
    only: TopicFilter | None = None

    def check(self) -> None:
        self.sample.check()

    def matched(self, session: Session) -> MatchedTopics:
        """Select among the cluster's topics. Raises as `match_topics`."""
        topics = session.cluster.refresh(session.deadline, None).topics
        internal = {topic.name for topic in topics if is_internal(topic)}
        matched = match_topics(self.patterns, [topic.name for topic in topics], named=self.names, internal=internal)
        if self.only and (rejected := self.only.rejected(session, {*matched.names} - {*self.names})):
            return matched._replace(
                names=tuple(name for name in matched.names if name not in rejected),
                notes=(*matched.notes, f"{self.only.others} are skipped: {join_names(sorted(rejected), 10)}"),
            )
        return matched

    def interrupted(self, session: Session) -> JournalledPlan | None:
        """Return the interrupted plan that the change continues, if it moves replicas."""
        names = self.matched(session).names if hasattr(self.sample, "interrupted") else ()
        find = getattr(self.build(names), "interrupted", None) if names else None
        record: JournalledPlan | None = find(session) if find else None
        return record

    def resolve(self, session: Session) -> Operation:
        matched = self.matched(session)
        if not matched.names:  # to some changes, no name means every topic
            return _WithRemarks(ReadyPlan(Plan("change 0 topics", cluster_id=session.cluster.cluster_id)), matched)
        operation = self.build(matched.names)
        operation.check()
        return _WithRemarks(operation.resolve(session) if isinstance(operation, Unresolved) else operation, matched)


class _WithRemarks(NamedTuple):
    """An operation whose plan also has the notes and warnings of the selection."""

    operation: Operation
    matched: MatchedTopics

    def check(self) -> None:
        self.operation.check()

    def wants(self) -> SnapshotRequest:
        return self.operation.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        plan, (_, skipped, suspect) = self.operation.plan(snapshot), self.matched
        if plan.steps:  # a change that runs without a preview shows no notes
            suspect += tuple(warning("topics-skipped", sentence) for sentence in skipped)
        else:
            plan = plan._replace(notes=(*skipped, *plan.notes))
        return plan._replace(consequences=(*suspect, *plan.consequences))


def for_topics(
    names: tuple[str, ...],
    patterns: tuple[str, ...],
    build: Build,
    *,
    only: TopicFilter | None = None,
    is_optional: bool = False,
    takes_patterns: bool = False,
) -> Operation | Unresolved:
    """Build one change for the named topics and the topics that match the patterns. Raises UsageError.

    `only` narrows what the patterns select. `is_optional`: `build` decides what an empty selection means.
    `takes_patterns`: `build` accepts a pattern in place of a name, as a few commands do.
    """
    if not (names or patterns or is_optional):
        raise UsageError("no topic was named", "name a topic, or give --matching PATTERN")
    if not takes_patterns:
        refuse_patterns(names)
    names = tuple(dict.fromkeys(names))
    if not patterns:
        return build(names)
    placeholders = patterns if takes_patterns else ("TOPIC",)
    return MatchingChange(names, patterns, build, build(names + placeholders), only)


def for_topic_partitions(
    words: tuple[str, ...],
    patterns: tuple[str, ...],
    build: Build,
    *,
    is_optional: bool = False,
    is_strict: bool = False,
) -> Operation | Unresolved:
    """Build one change for TOPIC[:PARTITION,...] arguments, as `for_partitions` reads them, and for all partitions of
    the topics that match the patterns. Raises UsageError."""
    return for_topics(
        words, patterns, lambda chosen: for_partitions(chosen, build, is_strict=is_strict), is_optional=is_optional
    )
