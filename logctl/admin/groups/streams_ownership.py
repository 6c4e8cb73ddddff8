"""Which topics are the internal topics of which Kafka Streams application. Pure functions.

Theory of operation
-------------------
An internal topic is named APPLICATION-NAME-SUFFIX, and both the application id and the name may contain hyphens:
`orders-v2-counts-changelog` is the store `counts` of `orders-v2`, or the store `v2-counts` of `orders`. The owner is

1. the application whose streams group has the topic in its topology;
2. else the application that reads the repartition or subscription topic of that name;
3. else the application with the longest id, among those that have a group.

Rule 3 proves nothing if a shorter id has a group too, or if a longer id is possible: the group of a stopped application
expires, and ACLs may hide a group. A user's topic may have such a name too; it lacks a setting that Kafka Streams makes
on every topic that it creates. These cases are reported as a doubt. An application never commits offsets in its own
changelogs, so a `-changelog` topic with its offsets is an input topic.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

CHANGELOG: Final = "changelog"
REPARTITION: Final = "repartition"
SUBSCRIPTION: Final = "subscription"
"""Requests and responses of a foreign-key join."""

_INTERNAL: Final = re.compile(
    r"(?P<stem>.+-.+?)-(?:(?P<changelog>changelog)|(?P<repartition>repartition)"
    r"|subscription-(?:registration|response)-topic)"
    r"|(?P<join>.+-KTABLE-FK-JOIN-SUBSCRIPTION-(?:REGISTRATION|RESPONSE)-\d+)-topic"
)
_GENERATED: Final = re.compile(r"(.+?)-(?:KSTREAM|KTABLE|COGROUPKSTREAM)-[A-Z-]+-\d{10}")
_ADDED_TO_NAME: Final = re.compile(
    r"-(?:(?:outer-|left-)?(?:this|other|shared)-join-store|subscription-store|STATE-STORE-\d{10})$"
)
_SET_BY_STREAMS: Final = "message.timestamp.type"


class GroupEvidence(NamedTuple):
    """Of a group that may be an application's. `reads`: topics with its offsets or assigned to its members. `declared`:
    the internal topics in the topology of a streams group."""

    reads: frozenset[str] = frozenset()
    declared: frozenset[str] = frozenset()


class TopicOwner(NamedTuple):
    """`doubt`: why the topic may not be an internal topic of `application`; empty if it is certain. `denied`: more
    permissions might remove the doubt."""

    application: str
    doubt: str = ""
    denied: bool = False


def role_of(topic: str) -> str | None:
    """CHANGELOG, REPARTITION or SUBSCRIPTION for a topic that is named like an internal topic."""
    found = _INTERNAL.fullmatch(topic)
    if found is None:
        return None
    return CHANGELOG if found[CHANGELOG] else REPARTITION if found[REPARTITION] else SUBSCRIPTION


def generated_by(topic: str) -> str | None:
    """Return the application id in front of a name that Kafka Streams has generated."""
    found = _GENERATED.match(topic) if role_of(topic) else None
    return found[1] if found else None


def possible_ids(topic: str) -> list[str]:
    """Return the application ids that can have an internal topic of this name, the longest first."""
    if role_of(topic) is None:
        return []
    if (application := generated_by(topic)) is not None:
        return [application]
    name = _operator_name(topic)
    return [name[:index] for index in range(len(name) - 1, 0, -1) if name[index] == "-"]


def is_purged_by(application: str, topic: str) -> bool:
    """Return whether an application that reads the topic also deletes the records that it has read (rule 2)."""
    return role_of(topic) in (REPARTITION, SUBSCRIPTION) and application in possible_ids(topic)


def _operator_name(topic: str) -> str:
    """Return the application id with the name of the store or operator, without what Kafka Streams appends."""
    found = _INTERNAL.fullmatch(topic)
    return _ADDED_TO_NAME.sub("", found["stem"] or found["join"]) if found else ""


class Ownership:
    """`groups`: by application id. `denied`: the ids whose groups may not be described."""

    def __init__(self, groups: Mapping[str, GroupEvidence], denied: Collection[str] = ()) -> None:
        self._groups, self._denied = groups, denied
        self._declared = {topic: name for name, group in groups.items() for topic in group.declared}
        self._repartitioned = {
            (name, _operator_name(topic))
            for name, group in groups.items()
            for topic in group.reads
            if role_of(topic) in (REPARTITION, SUBSCRIPTION)
        }

    def owner(self, topic: str, configs: Mapping[str, str] | None) -> TopicOwner | None:
        """Return the topic's owner, or None if the topic is no internal topic of a known application. `configs`: the
        settings made on the topic, None if they may not be read."""
        if topic in self._declared:
            return TopicOwner(self._declared[topic])
        owner = self._by_name(topic)
        if owner is None or owner.doubt:
            return owner
        if configs is None:
            doubt = "this user may not read the topic's settings, which would show whether Kafka Streams created it"
            return TopicOwner(owner.application, doubt, denied=True)
        if _SET_BY_STREAMS not in configs:
            return TopicOwner(owner.application, "the topic was not created by Kafka Streams")
        return owner

    def _by_name(self, topic: str) -> TopicOwner | None:
        ids, name = possible_ids(topic), _operator_name(topic)
        known = [application for application in ids if application in self._groups]
        readers = [application for application in known if (application, name) in self._repartitioned]
        if not known:
            return None
        application = (readers or known)[0]
        reads = self._groups[application].reads
        if role_of(topic) == CHANGELOG and topic in reads:
            return None
        longer = ids[: ids.index(application)]
        is_table_of_input = "-STATE-STORE-" in topic and name.removeprefix(f"{application}-") in reads
        if readers or is_table_of_input or not (longer or known[1:]):
            return TopicOwner(application)
        if known[1:]:
            return TopicOwner(application, f"the topic name could also belong to application {known[1]}")
        if denied := [other for other in longer if other in self._denied]:
            doubt = f"the topic could belong to group {denied[-1]}, which this user may not describe"
            return TopicOwner(application, doubt, True)
        return TopicOwner(
            application,
            f"the topic could belong to another Kafka Streams application named {longer[-1]} that has no group",
        )
