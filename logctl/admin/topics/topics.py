"""Topics: which are meant, listing them, describing them, and what their names may be.

Theory of operation
-------------------
A list is one Metadata request. A description needs more: eligible leaders (DescribeTopicPartitions, in pages), the
settings made on each topic (DescribeConfigs, a page of topics at a time, since a broker answers with every setting
there is) and, if a replica is out of sync, the controller's list of reassignments. `pages` does that page by page, so
that the first topics of a large cluster can be shown while the others are still to be asked for, and the answers of one
page are gone before the next one comes.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.changes.snapshot import (
    Moves,
    Snapshot,
    SnapshotRequest,
    Topic,
    may_be_moving,
    moves,
    observe_topics,
    topic_from,
)
from logctl.client.deadline import Deadline
from logctl.client.names import TEAM_TOPICS, legal, no_match, refuse_partitions, unknown_topics
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.common.patterns import (
    EVERYTHING,
    PatternFinding,
    checked_patterns,
    is_pattern,
    matches,
    refuse_regexes,
    regex_findings,
    regex_hint,
)

_COMMA: Final = re.compile(r",(?![^{]*\})")  # not that of a repetition: a{1,3}
_TOPICS_PER_PAGE: Final = 400


class TopicSelection(NamedTuple):
    """Which topics are meant: names and shell patterns, or a regular expression, or the topic with that id (base64);
    all when nothing is given. `missing_ok`: a name that does not exist, or a pattern without a match, is no failure;
    `empty_ok`: the same for patterns only. `team_topics`: keep the `unmanaged_team_topics`."""

    names: tuple[str, ...] = ()
    regex: str | None = None
    internal: bool = True
    topic_id: str | None = None
    missing_ok: bool = False
    empty_ok: bool = False
    team_topics: bool = False

    def exact(self) -> tuple[str, ...]:
        """Return the names that are not patterns. These topics must exist."""
        return tuple(name for name in self.names if not is_pattern(name))

    def patterns(self) -> tuple[str, ...]:
        """Return the shell patterns and the regular expression."""
        return (*(name for name in self.names if is_pattern(name)), *([self.regex] if self.regex is not None else ()))

    def only_names(self) -> bool:
        """Return whether the selection has only exact names, so that other topics need not be listed."""
        return bool(self.names) and self.regex is None and len(self.exact()) == len(self.names)

    def wants(self) -> SnapshotRequest:
        """Return the request for the named topics, or for all topics unless the selection has only exact names."""
        return SnapshotRequest(self.names if self.only_names() else None, near=not self.missing_ok)

    def includes(self, name: str, internal: bool) -> bool:
        if internal and not self.internal:
            return False
        if not self.names and self.regex is None:
            return True
        if self.regex is not None and re.fullmatch(self.regex, name):
            return True
        return matches(name, self.names)

    def holds(self, topic: Topic) -> bool:
        if self.topic_id is not None and topic.id_text != self.topic_id:
            return False
        return self.includes(topic.name, topic.internal)

    def check(self) -> None:
        """Raise UsageError for an expression that does not parse, or that stands in place of a name."""
        refuse_partitions(self.names)
        refuse_regexes(self.exact())
        try:
            re.compile(self.regex or "")
        except re.error as error:
            raise UsageError(
                f"{self.regex!r} is not a regular expression: {error}", regex_hint(self.regex or "")
            ) from None

    def findings(self, existing: Collection[str]) -> list[PatternFinding]:
        """Return the findings about the patterns. Raises UsageError for a regular expression among the names."""
        findings = checked_patterns((name for name in self.names if is_pattern(name)), existing, "topic")
        return findings + regex_findings(self.regex, existing, "topic")


def selection_of(
    names: Iterable[str],
    regex: str | None = None,
    *,
    internal: bool = True,
    topic_id: str | None = None,
    missing_ok: bool = False,
) -> TopicSelection:
    """Return a selection with a `--topic` as Apache's tools take it: names or regular expressions, joined by commas.

    Names mean themselves: 'a.b' does not match a topic 'axb'.
    """
    parts = regex.split(",") if regex is not None else []
    if parts and all(map(legal, parts)):
        return TopicSelection((*names, *parts), None, internal, topic_id, missing_ok)
    if regex is not None:
        regex = _COMMA.sub("|", regex)
    return TopicSelection(tuple(names), regex, internal, topic_id, missing_ok)


class FoundTopics(NamedTuple):
    """Topics in the order of their names, and one sentence for each that could not be determined. `moving`: the
    partitions that are being moved, None if not reported. `min_isr`: what each topic needs in sync, where it was asked
    for. `live`: ids of the brokers there are."""

    topics: list[Topic]
    failures: dict[str, LogctlError]
    cluster_id: str | None = None
    moving: Moves | None = None
    min_isr: Mapping[str, int] = {}
    live: frozenset[int] = frozenset()


def list_topics(cluster: Cluster, selection: TopicSelection, deadline: Deadline) -> FoundTopics:
    """Return the topics selected. Raises OperationFailed, with near names, when one that is named does not exist."""
    selection.check()
    found = _select(selection, observe_topics(cluster, selection.wants(), deadline), cluster.warn_operator)
    return found._replace(topics=_shown(cluster, selection, found.topics, deadline))


def _shown(cluster: Cluster, selection: TopicSelection, topics: list[Topic], deadline: Deadline) -> list[Topic]:
    """Return the topics without the team's topics that a listing omits."""
    are_asked_for = selection.team_topics or selection.topic_id or (selection.regex or "").startswith("_")
    if are_asked_for or not any(topic.name in TEAM_TOPICS for topic in topics):
        return topics
    from logctl.client.admin.cluster import unmanaged_team_topics

    omitted = unmanaged_team_topics(cluster, {topic.name for topic in topics}, selection.names, deadline)
    return [topic for topic in topics if topic.name not in omitted]


def describe_topics(
    cluster: Cluster, selection: TopicSelection, deadline: Deadline, *, settings: bool = True
) -> FoundTopics:
    """Return the selected topics with their reassignments and eligible leader replicas, and with `settings` their
    overrides. Raises as `list_topics`."""
    described = FoundTopics([], {})
    for page in pages(cluster, selection, deadline, settings=settings):
        described.topics.extend(page.topics)
        described.failures.update(page.failures)
        described = page._replace(
            topics=described.topics, failures=described.failures, min_isr={**described.min_isr, **page.min_isr}
        )
    return described


def list_partitions(cluster: Cluster, selection: TopicSelection, deadline: Deadline) -> FoundTopics:
    """Describe the selected topics, with each topic's min.insync.replicas instead of its overrides."""
    described = describe_topics(cluster, selection, deadline, settings=False)
    return described._replace(min_isr=min_isr_of(cluster, [topic.name for topic in described.topics], deadline))


def pages(
    cluster: Cluster, selection: TopicSelection, deadline: Deadline, *, settings: bool = True
) -> Iterator[FoundTopics]:
    """Yield the result of `describe_topics` in pages; there is at least one page."""
    selection.check()
    chooses = selection.names or selection.regex is not None or selection.topic_id is not None
    if chooses or not _describes_all(cluster, deadline):
        listed = list_topics(cluster, selection, deadline)
        parts = _in_parts(cluster, listed, deadline)
    else:
        listed = FoundTopics([], {}, cluster.cluster_id)
        held = ([topic for topic in page if selection.holds(topic)] for page in _described(cluster, [], deadline))
        parts = (_shown(cluster, selection, topics, deadline) for topics in held)
    failures = dict(listed.failures)
    moving: Moves | None = {} if cluster.offers("ListPartitionReassignments") else None
    has_asked = False
    for topics in parts:
        if not has_asked and may_be_moving(partition for topic in topics for partition in topic.partitions):
            moving, has_asked = _moves(cluster, failures, deadline), True
        min_isr: dict[str, int] = {}
        if settings:
            topics, min_isr = _with_settings(cluster, topics, failures, deadline)
        topics = [topic.with_moves(moving) for topic in topics]
        yield FoundTopics(topics, failures, listed.cluster_id, moving, min_isr, frozenset(cluster.brokers))
        failures = {}


def _moves(cluster: Cluster, failures: dict[str, LogctlError], deadline: Deadline) -> Moves | None:
    try:
        return moves(cluster, deadline.at_most(deadline.left_s / 2))
    except (Unreachable, DeadlineExceeded) as silent:
        message = f"cannot list the running reassignments: {silent.message}"
        failures["moving partitions"] = type(silent)(message, silent.hint)
        return None


def _describes_all(cluster: Cluster, deadline: Deadline) -> bool:
    cluster.refresh(deadline)
    return cluster.offers("DescribeTopicPartitions")


def _in_parts(cluster: Cluster, listed: FoundTopics, deadline: Deadline) -> Iterator[list[Topic]]:
    """Yield the listed topics in pages, with eligible leaders where the cluster reports them."""
    for start in range(0, max(1, len(listed.topics)), _TOPICS_PER_PAGE):
        part = {topic.name: topic for topic in listed.topics[start : start + _TOPICS_PER_PAGE]}
        if part and cluster.offers("DescribeTopicPartitions"):
            for page in _described(cluster, list(part), deadline):
                part.update({topic.name: topic for topic in page if topic.name in part})
        yield list(part.values())


def _described(cluster: Cluster, names: Iterable[str], deadline: Deadline) -> Iterator[list[Topic]]:
    """Return the topics with their eligible leader replicas (KIP-966), all when none is named: page by page, each topic
    whole."""
    from logctl.client.admin.topics import describe_topic_partitions

    return (list(map(topic_from, page)) for page in describe_topic_partitions(cluster, names, deadline))


def _select(selection: TopicSelection, snapshot: Snapshot, warn: Callable[[str], None]) -> FoundTopics:
    chosen = [topic for _, topic in sorted(snapshot.topics.items()) if selection.holds(topic)]
    failures = {name: error for name, error in snapshot.failures.items() if selection.includes(name, False)}
    missing = [name for name in selection.exact() if name not in snapshot.topics and name not in failures]
    existing = snapshot.names or tuple(snapshot.topics)
    if selection.topic_id is not None and not chosen and not selection.missing_ok:
        raise OperationFailed(
            f"no topic has the id {selection.topic_id}", f"run {Command('topic list -o wide')} to list the topic ids"
        )
    if missing and not selection.missing_ok:
        if not chosen:
            raise unknown_topics(missing, existing)
        for name in missing:
            failures[name] = unknown_topics([name], existing)
    if selection.patterns():
        visible = [name for name, topic in snapshot.topics.items() if selection.internal or not topic.internal]
        findings = selection.findings([*visible, *snapshot.failures])
        if not (chosen or selection.missing_ok or selection.empty_ok):
            raise no_match(findings)
        for finding in findings:
            if finding.pattern != EVERYTHING:
                warn(finding.sentence)
    return FoundTopics(chosen, failures, snapshot.cluster_id)


# -- settings --------------------------------------------------------------------------------------------------------

_MIN_ISR: Final = "min.insync.replicas"


def min_isr_of(cluster: Cluster, names: Sequence[str], deadline: Deadline) -> dict[str, int]:
    """Return the effective min.insync.replicas of each topic that reports the setting."""
    from logctl.client.admin.configs import topic_configs

    min_isr: dict[str, int] = {}
    for start in range(0, len(names), _TOPICS_PER_PAGE):
        settings, _ = topic_configs(cluster, names[start : start + _TOPICS_PER_PAGE], deadline, [_MIN_ISR])
        min_isr.update(
            {name: needed for name, configs in settings.items() if (needed := _min_isr(configs)) is not None}
        )
    return min_isr


def _min_isr(configs: Iterable[Any]) -> int | None:
    values = [entry.value for entry in configs if entry.name == _MIN_ISR]
    return int(values[0]) if values and values[0] and values[0].isdigit() else None


def _with_settings(
    cluster: Cluster, topics: list[Topic], failures: dict[str, LogctlError], deadline: Deadline
) -> tuple[list[Topic], dict[str, int]]:
    """Return the topics with their overrides, and each topic's min.insync.replicas. Topics that were deleted meanwhile
    are left out."""
    from logctl.client.admin.configs import topic_configs, topic_overrides

    names = [topic.name for topic in topics]
    try:
        settings, refused = topic_configs(cluster, names, deadline)
    except (Unreachable, DeadlineExceeded) as silent:
        failures["settings"] = type(silent)(f"cannot read the topics' settings: {silent.message}", silent.hint)
        return topics, {}
    failures.update(refused)
    needed = {name: least for name, configs in settings.items() if (least := _min_isr(configs)) is not None}
    there = [topic for topic in topics if topic.name in settings or topic.name in refused]
    overrides = {name: topic_overrides(entries) for name, entries in settings.items()}
    return [topic._replace(configs=overrides.get(topic.name)) for topic in there], needed
