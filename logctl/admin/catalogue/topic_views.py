"""Builds the views of `topic describe` and of `topic list --usage`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Final, TypedDict

from logctl.admin.changes.snapshot import Topic
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.contexts.session import Session
from logctl.admin.journal.owners import read_owners_briefly
from logctl.admin.journal.team_topics import discover_ahead
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import join_names
from logctl.admin.topics.client_listing import TopicAccess, TopicWriters
from logctl.admin.topics.listing import (
    DESCRIBED,
    DescribedTopic,
    described,
    with_faults,
    with_moves,
)
from logctl.admin.topics.topics import FoundTopics, TopicSelection, pages
from logctl.admin.topics.usage_listing import FEW_TOPICS, USAGE_COLUMNS, TopicUsage
from logctl.client.deadline import Deadline
from logctl.client.reading import one_reading, together
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed

if TYPE_CHECKING:
    from logctl.admin.catalogue.topic_access import TopicAcls

_USAGE_TIMEOUT_S: Final = 5.0


class _TopicDetails(TypedDict):
    usage: TopicUsage
    writers: TopicWriters
    access: TopicAccess


def with_usage(session: Session, view: View, found: FoundTopics, idle_s: float | None, watch_s: float) -> View:
    """Add each topic's usage to a list of topics. With `idle_s`, keep only the topics that were idle for so long."""
    from logctl.admin.topics.idle_topics import idle_topics
    from logctl.admin.topics.topic_usage import topic_usage

    usage, failures = topic_usage(session.cluster, found.topics, session.deadline)
    items = [{**item, "usage": usage[item["name"]]} for item in view.items]
    columns = [column._replace(wide=True) if column.title == "REPLICATION" else column for column in view.columns]
    view = view._replace(items=items, columns=(*columns, *USAGE_COLUMNS), errors={**view.errors, **failures})
    if idle_s is None:
        return view
    names, unchecked = idle_topics(session, found.topics, usage, idle_s, watch_s)
    for doubt in dict.fromkeys(unchecked.values()):
        topics = join_names((topic for topic in unchecked if unchecked[topic] == doubt), 10)
        session.front_end.note(f"may be idle, but could not be checked ({doubt}): {topics}")
    if any(usage[name]["last_write_ms"] and usage[name]["timestamp_type"] != "LogAppendTime" for name in names):
        session.front_end.note("producers set the timestamps: a topic that was filled with old records looks idle too")
    idle = set(names)
    return view._replace(
        items=[item for item in items if item["name"] in idle],
        extra={**view.extra, "unchecked": unchecked},
        reported_errors={
            topic: OperationFailed(f"it is unknown whether topic {topic} is idle: {doubt}")
            for topic, doubt in unchecked.items()
        },
        empty=f"no topic is known to have been idle for {duration_text(idle_s * 1000)}",
    )


def descriptions(
    session: Session, meant: TopicSelection, faults: set[str], with_overrides: bool, usage: bool | None
) -> View:
    """Describe the topics. The first page is requested at once, and the other pages as the view is read."""

    if usage is None and (faults or not session.shows_details):
        usage = False
    following = pages(session.cluster, meant, session.deadline)
    failures: dict[str, LogctlError] = {}

    acls: TopicAcls | None = None

    def usage_of(page: FoundTopics) -> Mapping[str, _TopicDetails]:
        """What was not asked for may stay unknown: it neither fails the command nor delays it for long."""
        nonlocal acls
        if not page.topics or not (usage or (usage is None and page is first and len(first.topics) <= FEW_TOPICS)):
            return {}

        deadline = session.deadline if usage else session.deadline.at_most(_USAGE_TIMEOUT_S)
        by_topic, missing, acls = _details(session.cluster, page.topics, acls, deadline)
        failures.update(missing if usage else {})
        return by_topic

    meant.check()
    discover_ahead(session.cluster, session.deadline)
    with one_reading(session.cluster, unless=usage is False):
        expects_usage = bool(meant.names) if usage is None else usage
        first = _page_before_usage(session, meant, following) if expects_usage else next(following)
        failures.update(first.failures)
        first_usage = usage_of(first)
        owners = read_owners_briefly(session)

    def items() -> Iterator[DescribedTopic]:
        for page in chain([first], following):
            failures.update(page.failures)
            by_topic = first_usage if page is first else usage_of(page)
            for topic in page.topics:
                if with_overrides and not topic.configs:
                    continue
                chosen = with_faults(topic, page, faults)
                if chosen.partitions or not faults:
                    _warn_if_closed(session, topic)
                    item = described(chosen, topic, page, owners)
                    yield {**item, **by_topic[topic.name]} if by_topic else item

    view = DESCRIBED.view(items(), failures, cluster_id=first.cluster_id)
    if owners.error:
        view = view._replace(extra={**view.extra, "owners_error": owners.error.message})
        if not isinstance(owners.error, AccessDenied):  # most users of a cluster need no right on the team's topics
            session.cluster.warn_operator(f"the owners of topics are not shown: {owners.error.message}")
    if usage and view.nested:
        columns = (*view.nested.columns, *USAGE_COLUMNS)
        view = view._replace(nested=view.nested._replace(columns=columns, always_details=True))
    return view._replace(columns=with_moves(view.columns)) if first.moving else view


def _details(
    cluster: Cluster, topics: Sequence[Topic], acls: TopicAcls | None, deadline: Deadline
) -> tuple[dict[str, _TopicDetails], dict[str, LogctlError], TopicAcls]:
    """Return the details of each topic, why some usage is missing, and the ACLs, which are read unless given."""
    from logctl.admin.catalogue.topic_access import read_topic_acls
    from logctl.admin.topics.topic_usage import topic_usage
    from logctl.admin.topics.writing_clients import writers_of

    share = deadline.at_most(deadline.left_s * 2 / 3)
    with one_reading(cluster):
        known, writers, found = together(
            cluster,
            lambda: acls or read_topic_acls(cluster, share),
            lambda: writers_of(cluster, topics, share),
            lambda: topic_usage(cluster, topics, deadline),
        )
    usage, failures = found
    details = {
        name: _TopicDetails(usage=usage[name], writers=writers[name], access=known.access(name)) for name in usage
    }
    return details, failures, known


def _warn_if_closed(session: Session, topic: Topic) -> None:
    if marker := marker_of(topic.configs or {}):
        session.cluster.warn_operator(marker.explanation(topic.name))


def _page_before_usage(session: Session, meant: TopicSelection, following: Iterator[FoundTopics]) -> FoundTopics:
    """Return the next page, and meanwhile prepare for reading its usage."""
    from logctl.admin.topics.topic_usage import prepare_usage

    _, page = together(
        session.cluster, lambda: prepare_usage(session.cluster, session.deadline), lambda: next(following)
    )
    return page
