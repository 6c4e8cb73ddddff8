"""Finds the Kafka Streams applications of a cluster, with their groups and topics.

Theory of operation
-------------------
The application id is the name of the group. A running application is recognised by its members. A stopped application
is recognised by its streams group, by the stream time in the metadata of its commits, or by its internal topics; after
its group has expired, only by topics with generated names. An id that is named exactly needs only an empty group or a
topic, since a reset removes all other signs.

Brokers leave groups and topics that the user may not describe out of their lists without an error. So each possible
owner of a topic is asked for by name, and so are a group and topics that do not exist: a refusal shows that a list may
be incomplete.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.admin.groups.groups import GroupSelection, select_groups
from logctl.admin.groups.stored_offsets import StoredOffsets, positions_of
from logctl.admin.groups.streams_ownership import (
    GroupEvidence,
    Ownership,
    TopicOwner,
    generated_by,
    possible_ids,
    role_of,
)
from logctl.client.admin.group_kinds import CLASSIC, STREAMS, Group
from logctl.client.admin.groups import GroupOverview, describe
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.names import legal, near_names
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, NotFound, OperationFailed
from logctl.common.patterns import is_pattern, matches, may_be_pattern, report_patterns

THREAD_CLIENT_ID: Final = re.compile(r"(.*)-(StreamThread-\d+)-consumer", re.DOTALL)
_ASSIGNOR: Final = "stream"
_STREAM_TIME: Final = re.compile(r"(?:A[Qg]AA|A[fv]//)[A-Za-z0-9+/]{8,}=*")
"""Base64 of the version 1 or 2, a time or -1 as an int64, and the data of processors."""
_PROBE: Final = "logctl.probe"


class StreamsApplication(NamedTuple):
    """`group`: None if it has expired. `inputs`: the topics that the application reads, without its internal topics.
    `internal`: its internal topics. `foreign`: topics that fit its id, but belong to other applications."""

    name: str
    group: Group | None
    inputs: tuple[str, ...]
    internal: Mapping[str, TopicOwner]
    foreign: Mapping[str, TopicOwner]


class FoundApplications(NamedTuple):
    """`failures`: why applications or topics are missing. `partitions`: their number, by topic."""

    applications: list[StreamsApplication]
    failures: dict[str, LogctlError]
    partitions: Mapping[str, int]


def find_applications(cluster: Cluster, names: Sequence[str], deadline: Deadline) -> FoundApplications:
    """Return the applications with these ids or shell patterns; all if there are none."""
    exact = [name for name in names if not is_pattern(name)]
    searches = any(map(may_be_pattern, names)) or not names
    partitions = {topic.name: len(topic.partitions) for topic in cluster.refresh(deadline, None).topics}
    ids_of = {topic: ids for topic in partitions if (ids := possible_ids(topic))}
    groups = _Groups(cluster, deadline)
    chosen = set(exact)
    if searches:
        groups.read_listed()
        found = {*groups.found, *filter(None, map(generated_by, ids_of))}
        chosen |= {name for name in found if not names or matches(name, names)}
    ids_of = {topic: ids for topic, ids in ids_of.items() if not chosen.isdisjoint(ids)}
    groups.read({*chosen, *(name for ids in ids_of.values() for name in ids)})
    failures = {**groups.listing_failures, **groups.relevant_failures(chosen)}
    owners = _owners(cluster, groups, chosen, ids_of, partitions, deadline)
    applications = []
    for name in sorted(chosen - groups.failures.keys()):
        application = _application(name, groups, owners.get(name, {}))
        if application is not None and (name in exact or _is_recognised(application, groups)):
            applications.append(application)
        elif name in exact:
            failures[name] = _not_an_application(name, groups)
    if searches and not groups.listing_failures:
        others = found - chosen  # were not examined, and may be applications
        existing = [*(application.name for application in applications), *(chosen & groups.failures.keys()), *others]
        report_patterns(names, existing, "Kafka Streams application", cluster.warn_operator)
    return FoundApplications(applications, failures, partitions)


class ApplicationTopic(NamedTuple):
    """An internal topic of an application whose group has `members`; None if the group could not be described."""

    application: str
    role: str
    members: int | None

    @property
    def text(self) -> str:
        """Return the part of a sentence that follows the topic's name."""
        if self.members is None:
            return f"may be a Kafka Streams {self.role} topic, but group {self.application} could not be described"
        state = "running" if self.members else "stopped"
        return f"is a {self.role} topic of the {state} Kafka Streams application {self.application}"


def application_topics(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, ApplicationTopic]:
    """Return those of the topics that are internal topics of applications that still have a group. Sends no request
    unless a topic is named like an internal topic."""
    ids_of = {topic: ids for topic in topics if (ids := possible_ids(topic))}
    if not ids_of:
        return {}
    groups = _Groups(cluster, deadline)
    groups.read({name for ids in ids_of.values() for name in ids})
    owners = _owners(cluster, groups, groups.found, ids_of, ids_of, deadline) if groups.found else {}
    internal = {
        topic: ApplicationTopic(name, role_of(topic) or "", None)
        for topic, ids in ids_of.items()
        for name in reversed(ids)
        if name in groups.failures
    }
    for name, group in groups.found.items():
        application = _application(name, groups, owners.get(name, {}))
        if application is not None and _is_recognised(application, groups):
            for topic in application.internal.keys() & ids_of.keys():
                internal[topic] = ApplicationTopic(name, role_in(application, topic), len(group.members))
    return internal


class _Groups:
    """The groups that were asked for so far, with their committed offsets."""

    def __init__(self, cluster: Cluster, deadline: Deadline) -> None:
        self._coordinators, self._deadline = Coordinators(cluster), deadline
        self._asked: set[str] = set()
        self.found: dict[str, Group] = {}
        self.commits: dict[str, StoredOffsets] = {}
        self.failures: dict[str, LogctlError] = {}
        self.listing_failures: dict[str, LogctlError] = {}

    def read_listed(self) -> None:
        listed, self.listing_failures = select_groups(self._coordinators, GroupSelection(), self._deadline)
        kinds = CLASSIC, STREAMS
        self._read({name: group for name, group in listed.items() if group and group.kind.lower() in kinds})
        if isinstance(describe(self._coordinators, {_PROBE: None}, self._deadline).failures.get(_PROBE), AccessDenied):
            message = "Kafka Streams applications may be missing from the list: this user may not describe all groups"
            self.listing_failures["groups"] = AccessDenied(message, "give each application's exact application.id")

    def read(self, names: Collection[str]) -> None:
        self._read({name: None for name in sorted(names) if name not in self._asked})

    def _read(self, wanted: Mapping[str, GroupOverview | None]) -> None:
        self._asked.update(wanted)
        described = describe(self._coordinators, wanted, self._deadline)
        self.found.update(described.groups)
        self.failures.update(described.failures)
        self.commits.update(positions_of(self._coordinators, described.groups, self.failures, self._deadline))

    def relevant_failures(self, chosen: Collection[str]) -> dict[str, LogctlError]:
        """Return the failures that concern the chosen applications. A possible owner that may not be described is no
        failure, but a doubt about a topic."""
        failures = self.failures.items()
        return {name: error for name, error in failures if name in chosen or not isinstance(error, AccessDenied)}

    def is_other_consumer(self, name: str) -> bool:
        group = self.found.get(name)
        if group is None or group.kind == STREAMS:
            return False
        return group.kind != CLASSIC or (bool(group.members) and not has_stream_threads(group))

    def evidence(self, name: str) -> GroupEvidence:
        group = self.found.get(name)
        if group is None:
            return GroupEvidence()
        reads = {*self.commits.get(name, ()), *(topic for member in group.members for topic in member.assignment or ())}
        reads.update(topic for part in group.subtopologies for topic in part.source_topics)
        return GroupEvidence(frozenset(reads), frozenset(_declared(group.subtopologies)))

    def names(self) -> list[str]:
        return list(select_groups(self._coordinators, GroupSelection(), self._deadline)[0])


def has_stream_threads(group: Group) -> bool:
    """Return whether the group's members are threads of Kafka Streams. A rebalancing classic group reports no assignor;
    the client ids decide then."""
    if group.kind != CLASSIC or not group.members:
        return group.kind == STREAMS and bool(group.members)
    if group.assignor:
        return group.assignor == _ASSIGNOR
    return any(THREAD_CLIENT_ID.fullmatch(member.client_id) for member in group.members)


def _declared(subtopologies: Sequence[Any]) -> set[str]:
    """Return the internal topics that the subtopologies declare. An optimised table has its input topic as its
    changelog."""
    lists = [[*part.state_changelog_topics, *part.repartition_source_topics] for part in subtopologies]
    internal = {topic.name for topics in lists for topic in topics}
    return internal.difference(*(part.source_topics for part in subtopologies))


def _owners(
    cluster: Cluster,
    groups: _Groups,
    chosen: Collection[str],
    candidates: Collection[str],
    existing: Collection[str],
    deadline: Deadline,
) -> dict[str, dict[str, TopicOwner]]:
    """Return the owners of the candidate topics and of the topics that streams groups declare: by each id that fits the
    topic, then by topic."""
    ids = {*groups.found, *chosen, *filter(None, map(generated_by, existing))}
    evidence = {name: groups.evidence(name) for name in ids if not groups.is_other_consumer(name)}
    ownership = Ownership(evidence, groups.failures.keys())
    declared = {topic for name in chosen if name in evidence for topic in evidence[name].declared}
    seen = observe_topics(cluster, SnapshotRequest(tuple(sorted({*candidates, *declared})), configs=True), deadline)
    owners: dict[str, dict[str, TopicOwner]] = {}
    for name, topic in sorted(seen.topics.items()):
        if (owner := ownership.owner(name, topic.configs)) is not None:
            for application in {owner.application, *possible_ids(name)}:
                owners.setdefault(application, {})[name] = owner
    return owners


def _application(name: str, groups: _Groups, owners: Mapping[str, TopicOwner]) -> StreamsApplication | None:
    internal = {topic: owner for topic, owner in owners.items() if owner.application == name}
    group = groups.found.get(name)
    if groups.is_other_consumer(name) or (group is None and not internal):
        return None
    foreign = {topic: owner for topic, owner in owners.items() if topic not in internal}
    inputs = sorted(groups.evidence(name).reads - internal.keys())
    return StreamsApplication(name, group, tuple(inputs), internal, foreign)


def _is_recognised(application: StreamsApplication, groups: _Groups) -> bool:
    group = application.group
    if group is None or group.kind == STREAMS or group.members:
        return True
    commits = (entry for entries in groups.commits.get(application.name, {}).values() for entry in entries)
    has_own_topic = any(not owner.doubt for owner in application.internal.values())
    return has_own_topic or any(_STREAM_TIME.fullmatch(entry.metadata or "") for entry in commits)


def _not_an_application(name: str, groups: _Groups) -> OperationFailed:
    if name in groups.found:
        return OperationFailed(
            f"group {name} is not the group of a Kafka Streams application",
            f"for a group that does not belong to Kafka Streams, use {Command('group describe')} and "
            f"{Command('group reset')}",
        )
    near = near_names(name, groups.names())
    hint = f"run {Command('stream list')} to list the applications"
    if near:
        hint = f"did you mean the Kafka Streams application {' or '.join(near)}?"
    message = f"Kafka Streams application {name} does not exist: it has neither a group nor internal topics"
    return NotFound(message, hint)


class HiddenTopics(NamedTuple):
    """What ACLs may hide. `internal`: by application id, the refusal for its internal topics. `inputs`: the refusal
    for other topics."""

    internal: dict[str, LogctlError]
    inputs: LogctlError | None


def hidden_topics(cluster: Cluster, names: Iterable[str], deadline: Deadline) -> HiddenTopics:
    probes = {f"{name}-{_PROBE}": name for name in names if legal(f"{name}-{_PROBE}")}
    refused = observe_topics(cluster, SnapshotRequest((_PROBE, *probes)), deadline).failures
    denied = {topic for topic, error in refused.items() if isinstance(error, AccessDenied)}
    internal: dict[str, LogctlError] = {
        name: AccessDenied(
            f"internal topics of Kafka Streams application {name} may be hidden: "
            f"this user may not describe all topics {name}-*",
            f"ask for the permissions Describe and DescribeConfigs on the topic prefix {name}-",
        )
        for topic, name in probes.items()
        if topic in denied
    }
    inputs = AccessDenied(
        "input topics of Kafka Streams applications may be hidden: this user may not describe all topics",
        "ask for the permission Describe on all topics",
    )
    return HiddenTopics(internal, inputs if _PROBE in denied else None)


def role_in(application: StreamsApplication, topic: str) -> str:
    """Return `input`, or the role of an internal topic."""
    return (role_of(topic) or "internal") if topic in application.internal else "input"
