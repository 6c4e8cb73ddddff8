"""The consequences of a failover for Kafka Streams applications.

An application is recognised by the stream time that it commits as the metadata of its offsets.
"""

from __future__ import annotations

from base64 import b64decode
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.streams_ownership import GroupEvidence, Ownership, role_of
from logctl.admin.listings.wording import join_names
from logctl.client.admin.group_states import group_states
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import group_records
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics

_METADATA_VERSIONS: Final = (1, 2)
_STREAM_TIME_END: Final = 9
_NAMED_APPLICATIONS: Final = 100


def is_stream_time(metadata: str) -> bool:
    """Whether this is the metadata of Kafka Streams: in Base64 a version, a time in 8 bytes, and processors' data."""
    try:
        decoded = b64decode(metadata, validate=True)
    except ValueError:
        return False
    return len(decoded) >= _STREAM_TIME_END and decoded[0] in _METADATA_VERSIONS and decoded[1] in (0, 255)


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what the applications among the moved groups need, and what the mirror has left out of them."""
    for arguments in (step.arguments for step in plan.steps if step.action == "mirror.move_groups"):
        _, definition, control = read_mirror(session.cluster, arguments["mirror"], session.deadline)
        records, moved = group_records(control), set(arguments["groups"])
        names = sorted({group for (group, _), record in records.items() if is_stream_time(record.metadata)} & moved)
        if names:
            yield from _of_moved(names, definition, is_source_lost=arguments["source_lost"])
        copied = stored_topics(control).keys()
        if not arguments["source_lost"] and (names or any(map(role_of, copied))):
            reads = defaultdict(set)
            for group, (topic, _) in records:
                reads[group].add(topic)
            source = kept_source(session, definition, arguments["source"]).cluster
            yield from _of_selection(names, _internal_topics(source, reads, session.deadline), copied, definition)


def _of_moved(names: list[str], definition: MirrorDefinition, *, is_source_lost: bool) -> Iterator[Consequence]:
    subject = f"Kafka Streams application{'s' * (len(names) > 1)} {join_names(names, _NAMED_APPLICATIONS)}"
    yield warning(
        "streams-local-state",
        f"{subject}: the local state holds offsets of the source cluster, and can give wrong results on the target",
        "delete STATE.DIR/APPLICATION on every instance before it starts there",
        applications=names,
    )
    if definition.has_prefix:
        yield warning(
            "streams-prefixed-topics",
            f"{subject}: the copies of internal topics begin with {definition.target_topic('')!r}, so an application "
            "does not find them, and continues with empty state",
            f"mirror the applications without --prefix, or rebuild their state with {Command('stream reset')}",
            applications=names,
        )
    if is_source_lost:
        yield warning(
            "streams-inconsistent-state",
            f"{subject}: input offsets, repartition records and changelogs were copied up to different points, so "
            "results can miss or repeat input records, also with exactly_once_v2",
            f"for exact results, process the input again after {Command('stream reset')}",
            applications=names,
        )


def _internal_topics(source: Cluster, reads: Mapping[str, set[str]], deadline: Deadline) -> dict[str, list[str]]:
    """Return the topics that are named as internal topics, by group. `reads`: the topics of mirrored groups."""
    groups = group_states(source, lambda _: True, {}, deadline)
    ownership = Ownership({group: GroupEvidence(frozenset(reads.get(group, ()))) for group in groups})
    topics = defaultdict(list)
    for topic in sorted(entry.name for entry in source.refresh(deadline, None).topics):
        if (owner := ownership.owner(topic, None)) is not None:
            topics[owner.application].append(topic)
    return topics


def _of_selection(
    names: Collection[str], internal: Mapping[str, list[str]], copied: Collection[str], definition: MirrorDefinition
) -> Iterator[Consequence]:
    for group, topics in internal.items():
        missing = [topic for topic in topics if topic not in copied or not is_selected(definition, topic)]
        if missing and group in names:
            yield warning(
                "streams-topics-left-out",
                f"Kafka Streams application {group} moves without {join_names(missing, 10)}, so it continues "
                f"without the state and the pending records in these topics",
                f"first run the mirror with topics that include '{group}-*'",
                applications=[group],
                topics=missing,
            )
        elif len(missing) < len(topics) and not is_followed(definition, group):
            yield warning(
                "streams-group-left-out",
                f"group {group} is not mirrored, but topics of its Kafka Streams application are; on the target, the "
                "application would apply its input to the copied state again",
                f"first run the mirror with groups that include {group}",
                applications=[group],
            )
