"""A streams group as clients see the group: its description, and the table of endpoints for interactive queries."""

from __future__ import annotations

from collections.abc import Mapping
from operator import attrgetter

from logctl.engine.broker.groups.streams.group import StreamsGroup
from logctl.engine.broker.groups.streams.member import StreamsGroupMember
from logctl.engine.broker.groups.streams.tasks import Task, task_list
from logctl.engine.broker.groups.streams.topology import GroupTopology, inputs_of, with_count
from logctl.engine.controller.image import Image
from logctl.wire.messages.streams_group_describe import Assignment, DescribedGroup, Member, Subtopology, Topology
from logctl.wire.messages.streams_group_heartbeat import EndpointToPartitions, TaskOffset, TopicInfo, TopicPartition


def endpoint_table(group: StreamsGroup, last_member_id: str, image: Image) -> list[EndpointToPartitions]:
    """Return a row for each member that has an endpoint: the input partitions of its active tasks, and of its copies.
    As in Apache Kafka, the row of the member that asks comes last."""
    rows = []
    for member_id in sorted(group.members, key=last_member_id.__eq__):
        member = group.members[member_id]
        if member.metadata.user_endpoint is None or group.topology is None:
            continue
        if member_id not in group.endpoints:
            active, standby, warmup = member.assigned
            group.endpoints[member_id] = EndpointToPartitions(
                member.metadata.user_endpoint,
                _input_partitions(active, group.topology, image),
                _input_partitions(standby | warmup, group.topology, image),
            )
        rows.append(group.endpoints[member_id])
    return rows


def _input_partitions(tasks: frozenset[Task], topology: GroupTopology, image: Image) -> list[TopicPartition]:
    """A topic may have fewer partitions than its subtopology has tasks."""
    inputs = []
    for entry in task_list(tasks):
        for name in sorted(image.topics.keys() & inputs_of(topology.subtopologies[entry.subtopology_id])):
            partitions = [partition for partition in entry.partitions if partition in image.topics[name].partitions]
            if partitions:
                inputs.append(TopicPartition(name, partitions))
    return inputs


def described(group: StreamsGroup) -> DescribedGroup:
    """Return the group for StreamsGroupDescribe. Internal topics have their derived partition counts once a heartbeat
    has found all topics in order, and before that the counts that the application sent."""
    configured = group.configured
    counts = configured.partition_counts if configured and not configured.obstacle else {}
    return DescribedGroup(
        group_id=group.group_id,
        group_state=group.state,
        group_epoch=group.epoch,
        assignment_epoch=group.assignment_epoch,
        topology=group.topology and _topology(group.topology, counts),
        members=[_member(group, member) for member in group.members.values()],
        assignor_name="sticky",
    )


def _topology(topology: GroupTopology, counts: Mapping[str, int]) -> Topology:
    def counted(topics: list[TopicInfo]) -> list[TopicInfo]:
        by_name = sorted(topics, key=attrgetter("name"))
        return [with_count(topic, counts.get(topic.name, topic.partitions)) for topic in by_name]

    parts = [
        Subtopology(
            subtopology_id=subtopology_id,
            source_topics=sorted(part.source_topics),
            repartition_sink_topics=sorted(part.repartition_sink_topics),
            state_changelog_topics=counted(part.state_changelog_topics),
            repartition_source_topics=counted(part.repartition_source_topics),
        )
        for subtopology_id, part in sorted(topology.subtopologies.items())
    ]
    return Topology(topology.epoch, parts)


def _member(group: StreamsGroup, member: StreamsGroupMember) -> Member:
    metadata = member.metadata
    offsets, end_offsets = (
        [TaskOffset(*task, offset) for task, offset in sorted(reported.items())]
        for reported in group.task_offsets.get(member.member_id, ({}, {}))
    )
    return Member(
        member_id=member.member_id,
        member_epoch=member.epoch,
        instance_id=metadata.instance_id,
        rack_id=metadata.rack_id,
        client_id=metadata.client_id,
        client_host=metadata.client_host,
        topology_epoch=metadata.topology_epoch,
        process_id=metadata.process_id,
        user_endpoint=metadata.user_endpoint,
        client_tags=metadata.client_tags,
        task_offsets=offsets,
        task_end_offsets=end_offsets,
        assignment=Assignment(*member.assigned.lists()),
        target_assignment=Assignment(*group.target_of(member.member_id).lists()),
    )
