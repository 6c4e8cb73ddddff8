"""Histories at the share coordinator: FindCoordinator, and the requests with which brokers keep a partition's state."""

from __future__ import annotations

from base64 import urlsafe_b64encode
from typing import Any

from support.histories.script import Script, error_name, history, label
from support.histories.share_client import ShareMember, describe_offsets, stored_state

from logctl.wire.messages import delete_share_group_state as delete
from logctl.wire.messages import initialize_share_group_state as initialize
from logctl.wire.messages import read_share_group_state as read
from logctl.wire.messages import write_share_group_state as write
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.read_share_group_state_summary import ReadShareGroupStateSummaryRequest

AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED = 0, 2, 3, 4


class _State:
    """The state of one share partition."""

    def __init__(self, script: Script, topic: str = "t", partition: int = 0, group: str = "g") -> None:
        self._script, self._partition = script, partition
        self._group, self._topic_id = script.name(group), script.topic_id(topic)
        self._name = f"{group}:{topic}:{partition}"

    def initialize(self, state_epoch: int, start_offset: int) -> None:
        partitions = [initialize.PartitionData(self._partition, state_epoch, start_offset)]
        topics = [initialize.InitializeStateData(self._topic_id, partitions)]
        request = label("initialize", self._name, state_epoch=state_epoch, start=start_offset)
        self._ask(request, initialize.InitializeShareGroupStateRequest(self._group, topics), 0)

    def read(self, leader_epoch: int = 0) -> None:
        request = read.ReadShareGroupStateRequest(self._group, self._read_topics(leader_epoch))
        self._ask(label("read", self._name, leader_epoch=leader_epoch), request, 0)

    def summary(self, version: int = 1, leader_epoch: int = 0) -> None:
        request = ReadShareGroupStateSummaryRequest(self._group, self._read_topics(leader_epoch))
        self._ask(label(f"summary v{version}", self._name, leader_epoch=leader_epoch), request, version)

    def write(self, *batches: tuple[int, int, int, int], version: int = 1, **fields: int) -> None:
        """Write batches: first offset, last offset, state and delivery count."""
        usual = {"partition": self._partition, "state_epoch": 1, "leader_epoch": 0, "start_offset": -1}
        data = write.PartitionData(**usual | fields, state_batches=[read.StateBatch(*batch) for batch in batches])
        request = write.WriteShareGroupStateRequest(self._group, [write.WriteStateData(self._topic_id, [data])])
        self._ask(label(f"write v{version}", self._name, *batches, **fields), request, version)

    def delete(self) -> None:
        topics = [delete.DeleteStateData(self._topic_id, [delete.PartitionData(self._partition)])]
        self._ask(f"delete {self._name}", delete.DeleteShareGroupStateRequest(self._group, topics), 0)

    def _read_topics(self, leader_epoch: int) -> list[read.ReadStateData]:
        return [read.ReadStateData(self._topic_id, [read.PartitionData(self._partition, leader_epoch)])]

    def _ask(self, request: str, body: Any, version: int) -> None:
        words = []
        for topic in self._script.client.ask(body, version).results:
            for result in topic.partitions:
                batches, result.partition = getattr(result, "state_batches", []), result.partition - self._partition
                texts = [
                    f"({b.first_offset}, {b.last_offset}, {b.delivery_state}, {b.delivery_count})" for b in batches
                ]
                batches.clear()
                words += [self._script.text(result) or "NONE", *texts]
        self._script.note(request, label(*words))


def _initialized(script: Script) -> _State:
    script.create_topic("t")
    state = _State(script)
    state.initialize(1, 0)
    return state


@history
def share_coordinators_are_found(script: Script) -> None:
    script.create_topic("t")
    topic_id = urlsafe_b64encode(script.topic_id("t")).decode().rstrip("=")
    keys = [
        "g:ID:0",
        "g:ID:7",
        "g:ID:-1",
        "a:b:ID:0",
        ":ID:0",
        " :ID:0",
        "g:ID:x",
        "g:ID",
        "g:short:0",
        "g",
        "",
        "g:ID:0:",
    ]
    keys += ["g:ID:2147483648", "g:ID:+1", "g:ID==:0", "g:AAAAAAAAAAAAAAAAAAAAAA:0"]
    for version in (4, 5, 6):
        for key in keys if version == 6 else keys[:1]:
            request = FindCoordinatorRequest(key_type=2, coordinator_keys=[key.replace("ID", topic_id)])
            [found] = script.client.ask(request, version).coordinators
            script.note(f"find v{version} {key!r}", f"{error_name(found.error_code)} node {found.node_id}")


@history
def the_state_topic(script: Script) -> None:
    script.note_topic("__share_group_state")


@history
def state_from_initialization_to_deletion(script: Script) -> None:
    script.create_topic("t")
    state = _State(script)
    for _ in range(2):
        state.read()
        state.summary()
        state.write((0, 1, AVAILABLE, 1))
        state.delete()
        state.initialize(1, 5)
        state.read()
        state.summary()
        state.write((5, 9, AVAILABLE, 1), start_offset=5, delivery_complete_count=0)
        state.write((7, 7, ARCHIVED, 2), delivery_complete_count=1)
        state.read()
        state.summary()
        state.summary(0)
        state.write((8, 8, ACKNOWLEDGED, 1), version=0)
        state.summary()
        state.delete()


@history
def state_epochs_fence(script: Script) -> None:
    state = _initialized(script)
    state.write((0, 3, AVAILABLE, 1))
    for state_epoch in (0, 1, 3, 2, -1):
        state.initialize(state_epoch, 2)
        state.read()
    state.initialize(4, -1)
    state.summary()
    for state_epoch in (3, 4, 6, 5, -1):
        state.write((2, 2 + abs(state_epoch), AVAILABLE, 1), state_epoch=state_epoch, start_offset=2)
        state.read()


@history
def leader_epochs_fence(script: Script) -> None:
    state = _initialized(script)
    for leader_epoch in (3, 2, 3, -1):
        state.read(leader_epoch)
        state.summary(leader_epoch=0)
    for leader_epoch in (2, 3, 5, 4, -1):
        state.write((0, abs(leader_epoch), AVAILABLE, 1), leader_epoch=leader_epoch)
        state.summary()
    state.read(4)
    state.read(5)
    state.initialize(2, 0)
    state.summary()
    state.read(1)


@history
def overlapping_states_are_merged(script: Script) -> None:
    state = _initialized(script)
    for batches in (
        [(10, 19, AVAILABLE, 1), (20, 24, AVAILABLE, 1), (30, 39, AVAILABLE, 2)],
        [(12, 14, ACKNOWLEDGED, 1)],
        [(13, 16, AVAILABLE, 1)],
        [(14, 32, AVAILABLE, 2)],
        [(35, 45, ARCHIVED, 1)],
        [(18, 18, ARCHIVING, 2), (18, 19, ARCHIVED, 2), (19, 20, ARCHIVING, 2)],
        [(0, 3, AVAILABLE, 3), (2, 11, ARCHIVED, 3)],
    ):
        state.write(*batches)
        state.read()
    for start_offset in (13, 5, 100):
        state.write((4, 14, ARCHIVED, 4), start_offset=start_offset)
        state.read()


@history
def state_of_partitions_that_cannot_be(script: Script) -> None:
    script.create_topic("t")
    for state in (_State(script, "lost"), _State(script, "t", 1), _State(script, "t", -1), _State(script, group="")):
        state.initialize(1, 0)
        state.read()
        state.write((0, 0, AVAILABLE, 1))
        state.summary()
        state.delete()


@history
def state_requests_without_partitions(script: Script) -> None:
    script.create_topic("t")
    for request, topic in (
        (initialize.InitializeShareGroupStateRequest, initialize.InitializeStateData),
        (read.ReadShareGroupStateRequest, read.ReadStateData),
        (write.WriteShareGroupStateRequest, write.WriteStateData),
        (ReadShareGroupStateSummaryRequest, read.ReadStateData),
        (delete.DeleteShareGroupStateRequest, delete.DeleteStateData),
    ):
        script.ask(f"{request.__name__} without topics", request(script.name("g"), []), 0)
        script.ask(
            f"{request.__name__} without partitions", request(script.name("g"), [topic(script.topic_id("t"), [])]), 0
        )


@history
def the_state_of_a_deleted_topic_is_removed(script: Script) -> None:
    state = _initialized(script)
    script.delete_topic("t")
    state.read()
    state.summary()
    state.write((0, 0, AVAILABLE, 1))
    state.delete()


@history
def a_leader_continues_from_the_stored_state(script: Script) -> None:
    state = _initialized(script)
    script.produce(5, 5, 5, 5)
    batches = (4, 5, ACKNOWLEDGED, 1), (6, 7, AVAILABLE, 2), (11, 11, ARCHIVED, 5), (13, 16, AVAILABLE, 1)
    state.write(*batches, start_offset=2, delivery_complete_count=3)
    describe_offsets(script, "t-0")
    a = ShareMember(script, "a")
    a.fetch(max_records=3, share_acquire_mode=1, wait=True)
    a.finish("accept")
    a.fetch()
    a.finish("accept")
    stored_state(script)
