"""The requests of share groups for scripted histories: a member's, an administrator's and a partition leader's.

A partition is written "t-0". An acknowledgement is written "0-4 accept" or "5-7 accept,release,gap", and has the
partition in front if that is not t-0. A range of acquired records is written "0-4x2": the second delivery.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import groupby
from typing import Any

from support.histories.script import Script, error_name, label

from logctl.wire import errors
from logctl.wire.messages import alter_share_group_offsets as alter
from logctl.wire.messages import delete_share_group_offsets as delete
from logctl.wire.messages import describe_share_group_offsets as describe
from logctl.wire.messages import read_share_group_state as read
from logctl.wire.messages import share_acknowledge as acknowledge
from logctl.wire.messages import share_fetch as fetch
from logctl.wire.messages.share_group_describe import ShareGroupDescribeRequest
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from logctl.wire.records import iter_batches, iter_records, read_header

TYPES = {"gap": 0, "accept": 1, "release": 2, "reject": 3, "renew": 4, "unknown": 5, "negative": -1}
STATES = ("available", "acquired", "acknowledged", "archiving", "archived")
SHORT_WAIT_MS, LONG_WAIT_MS = 40, 20_000
"""A fetch that may find nothing waits briefly: Apache Kafka unlocks a partition only after its previous response."""
EARLIEST = {"share.auto.offset.reset": "earliest"}


def split_partition(partition: str) -> tuple[str, int]:
    topic, _, index = partition.replace("--", "-~").rpartition("-")
    return topic, int(index.replace("~", "-"))


def ranges(values: Mapping[int, object]) -> list[tuple[int, int, Any]]:
    """Return the first offset, last offset and value of each run of adjacent offsets with the same value."""
    runs = groupby(enumerate(sorted(values)), lambda pair: (pair[1] - pair[0], values[pair[1]]))
    return [(offsets[0], offsets[-1], key[1]) for key, run in runs for offsets in [[offset for _, offset in run]]]


def span(first: int, last: int) -> str:
    return str(first) if first == last else f"{first}-{last}"


def _acknowledgements(texts: Iterable[str]) -> dict[str, list[acknowledge.AcknowledgementBatch]]:
    batches: dict[str, list[acknowledge.AcknowledgementBatch]] = {}
    for text in texts:
        *partition, offsets, types = text.split()
        first, _, last = offsets.partition("-")
        codes = [TYPES[name] for name in types.split(",") if name != "nothing"]
        batch = acknowledge.AcknowledgementBatch(int(first), int(last or first), codes)
        batches.setdefault(partition[0] if partition else "t-0", []).append(batch)
    return batches


def _by_topic(partitions: Iterable[str]) -> dict[str, list[int]]:
    indexes: dict[str, list[int]] = {}
    for topic, index in map(split_partition, partitions):
        indexes.setdefault(topic, []).append(index)
    return indexes


class ShareMember:
    """A member with a connection of its own. It counts its epochs as a client does, unless a request names one."""

    def __init__(self, script: Script, member_id: str, group: str = "g") -> None:
        self.script, self.member_id, self.group = script, member_id, group
        self.client = script.connect()
        self.epoch = self.session_epoch = 0
        self.assigned: set[str] = set()
        self.acquired: dict[int, int] = {}
        """The delivery counts of the last fetch, by offset."""
        self._lock_ms = 30_000

    # The group.

    def heartbeat(self, topics: Sequence[str] | None = None, **fields: Any) -> Any:
        script = self.script
        names = None if topics is None else [*map(script.name, topics)]
        usual = {"group_id": script.name(self.group), "member_id": self.member_id, "member_epoch": self.epoch}
        response = self.client.ask(ShareGroupHeartbeatRequest(**usual | fields, subscribed_topic_names=names), 1)
        if not response.error_code:
            self.epoch = max(response.member_epoch, 0)
        words = ""
        if response.assignment is not None:
            topic_partitions = response.assignment.topic_partitions
            self.assigned = {
                f"{script.text(topic.topic_id)}-{index}" for topic in topic_partitions for index in topic.partitions
            }
            words = f"assigned={script.text([*self.assigned])}"
            response.assignment = None
        request = label(self.member_id, "heartbeat", "" if topics is None else script.text([*topics]), **fields)
        script.note(request, label(script.text(response), words))
        return response

    def join(self, *topics: str, partitions: int = 1) -> ShareMember:
        """Join, and wait for the partitions: they are assigned once their state is initialized."""
        self.heartbeat(topics or ["t"], member_epoch=0)
        self.await_partitions(partitions)
        return self

    def await_partitions(self, count: int) -> None:
        with self.script.unrecorded():
            self.script.until(self.heartbeat, lambda _: len(self.assigned) == count)
        self.script.note(f"{self.member_id} is assigned", [*self.assigned])

    def leave(self) -> None:
        self.heartbeat(member_epoch=-1)

    # The session.

    def open(self, *partitions: str) -> ShareMember:
        """Open a session on partitions without available records, once the leader has read their state."""
        with self.script.unrecorded():
            self.fetch(*partitions, max_wait_ms=0)
        self.script.peer.settle()
        self.fetch(*partitions, share_session_epoch=0)
        return self

    def close(self, *acknowledgements: str) -> None:
        self.acknowledge(*acknowledgements, share_session_epoch=-1)
        self.script.peer.settle()

    def stop(self) -> None:
        """Close the session, leave the group and disconnect. The next request uses a new connection."""
        self.close()
        self.leave()
        self.client.close()
        self.script.peer.settle()
        self.client = self.script.connect()

    def fetch(self, *partitions: str, **options: Any) -> dict[int, int]:
        """Fetch, and return the delivery counts by offset. `wait=True` says that records are expected."""
        return self.receive_fetch(self.send_fetch(*partitions, **options))

    def send_fetch(
        self, *partitions: str, acks: Sequence[str] = (), forget: Sequence[str] = (), wait: bool = False, **fields: Any
    ) -> tuple[str, int]:
        """Send a fetch. A new session is on t-0, unless the request names partitions."""
        script = self.script
        request = label(self.member_id, "fetch", *partitions, *acks, *(f"forget {name}" for name in forget), **fields)
        version = fields.pop("version", 2)
        usual = {"max_wait_ms": LONG_WAIT_MS if wait else SHORT_WAIT_MS, "min_bytes": 1, "max_records": 500}
        fields = self._identity() | usual | {"batch_size": fields.get("max_records", 500)} | fields
        batches = _acknowledgements(acks)
        wanted = partitions or (["t-0"] if fields["share_session_epoch"] == 0 else [])
        topics = [
            fetch.FetchTopic(
                script.topic_id(topic),
                [fetch.FetchPartition(index, 0, batches.get(f"{topic}-{index}", [])) for index in indexes],
            )
            for topic, indexes in _by_topic(dict.fromkeys([*wanted, *batches])).items()
        ]
        forgotten = [
            fetch.ForgottenTopic(script.topic_id(topic), indexes) for topic, indexes in _by_topic(forget).items()
        ]
        self.client.send(fetch.ShareFetchRequest(**fields, topics=topics, forgotten_topics_data=forgotten), version)
        return request, fields["share_session_epoch"]

    def receive_fetch(self, sent: tuple[str, int]) -> dict[int, int]:
        response = self.client.receive()[1]
        self.acquired = {}
        self._note(*sent, response)
        return self.acquired

    def acknowledge(self, *acknowledgements: str, **fields: Any) -> Any:
        request = label(self.member_id, "acknowledge", *acknowledgements, **fields)
        version = fields.pop("version", 2)
        batches = _acknowledgements(acknowledgements)
        topics = [
            acknowledge.AcknowledgeTopic(
                self.script.topic_id(topic),
                [acknowledge.AcknowledgePartition(index, batches[f"{topic}-{index}"]) for index in indexes],
            )
            for topic, indexes in _by_topic(batches).items()
        ]
        renews = version > 1 and any("renew" in text for text in acknowledgements)
        fields = self._identity() | {"is_renew_ack": renews} | fields
        response = self.client.ask(acknowledge.ShareAcknowledgeRequest(**fields, topics=topics), version)
        self._note(request, fields["share_session_epoch"], response)
        return response

    def finish(self, how: str) -> None:
        """Acknowledge all records of the last fetch."""
        self.acknowledge(*(f"{span(first, last)} {how}" for first, last, _ in ranges(self.acquired)))

    def _identity(self) -> dict[str, Any]:
        group_id = self.script.name(self.group)
        return {"group_id": group_id, "member_id": self.member_id, "share_session_epoch": self.session_epoch}

    def _note(self, request: str, session_epoch: int, response: Any) -> None:
        """Write down a response. The duration of locks appears when it changes."""
        words = [error_name(response.error_code)] if response.error_code else []
        if not response.error_code:
            self.session_epoch = session_epoch + 1
            if response.acquisition_lock_timeout_ms != self._lock_ms:
                self._lock_ms = response.acquisition_lock_timeout_ms
                words.append(f"lock_ms={self._lock_ms}")
        words += sorted(
            label(f"{self.script.text(topic.topic_id)}-{partition.partition_index}", *self._outcome(partition))
            for topic in response.responses
            for partition in topic.partitions
        )
        self.script.note(request, "; ".join(words))

    def _outcome(self, partition: Any) -> list[str]:
        """Return the errors and the acquired ranges of a partition, and the acquired offsets without a record."""
        words = [error_name(partition.error_code)] if partition.error_code else []
        if isinstance(partition, acknowledge.PartitionData):
            return words
        if partition.acknowledge_error_code:
            words.append(f"acknowledge={error_name(partition.acknowledge_error_code)}")
        counts = {}
        for acquired in partition.acquired_records:
            words.append(f"{span(acquired.first_offset, acquired.last_offset)}x{acquired.delivery_count}")
            counts |= dict.fromkeys(range(acquired.first_offset, acquired.last_offset + 1), acquired.delivery_count)
        self.acquired |= counts
        batches = [batch for batch in iter_batches(partition.records or b"") if not read_header(batch).is_control]
        gaps = counts.keys() - {record.offset for batch in batches for record in iter_records(batch)}
        return words + [f"gap {span(first, last)}" for first, last, _ in ranges(dict.fromkeys(gaps))]


def started_group(script: Script, members: str = "a", configs: Mapping[str, str] | None = None) -> list[ShareMember]:
    """Return members of the group g, one for each letter, with sessions on the new and empty partition t-0."""
    with script.unrecorded():
        if "t" not in script.topic_ids:
            script.create_topic("t")
        if configs:
            assert script.alter_configs("g", configs) == errors.NONE
            script.apply_metadata()
        group = [ShareMember(script, member_id).join() for member_id in members]
        group[0].open()
        for member in group[1:]:
            member.fetch(max_wait_ms=0)
    return group


def describe_group(script: Script, *groups: str, **fields: Any) -> Any:
    request = ShareGroupDescribeRequest([*map(script.name, groups or ["g"])], **fields)
    return script.ask(label("describe share group", *groups, **fields), request, 1).groups


def describe_offsets(script: Script, *partitions: str, group: str = "g", version: int = 1) -> None:
    topics = [
        describe.DescribeShareGroupOffsetsRequestTopic(script.name(topic), indexes)
        for topic, indexes in _by_topic(partitions).items()
    ]
    groups = [describe.DescribeShareGroupOffsetsRequestGroup(script.name(group), topics or None)]
    request = describe.DescribeShareGroupOffsetsRequest(groups)
    script.ask(label(f"describe offsets v{version}", group, *partitions), request, version)


def describe_lag(script: Script) -> None:
    """Write down the lag of t-0 alone, where the stored start offset depends on the order of writes."""
    request = describe.DescribeShareGroupOffsetsRequest(
        [describe.DescribeShareGroupOffsetsRequestGroup(script.name("g"), None)]
    )
    script.note("lag", script.client.ask(request, 1).groups[0].topics[0].partitions[0].lag)


def alter_offsets(script: Script, offsets: Mapping[str, int], group: str = "g") -> None:
    topics = [
        alter.AlterShareGroupOffsetsRequestTopic(
            script.name(topic),
            [alter.AlterShareGroupOffsetsRequestPartition(index, offsets[f"{topic}-{index}"]) for index in indexes],
        )
        for topic, indexes in _by_topic(offsets).items()
    ]
    request = alter.AlterShareGroupOffsetsRequest(script.name(group), topics)
    script.ask(label("alter offsets", group, **offsets), request, 0)


def delete_offsets(script: Script, *topics: str, group: str = "g") -> None:
    wanted = [delete.DeleteShareGroupOffsetsRequestTopic(script.name(topic)) for topic in topics]
    script.ask(
        label("delete offsets", group, *topics), delete.DeleteShareGroupOffsetsRequest(script.name(group), wanted), 0
    )


def stored_state(script: Script, topic: str = "t", group: str = "g") -> str:
    """Write down and return what a new leader would continue with: the first unfinished offset and later states."""
    topics = [read.ReadStateData(script.topic_id(topic), [read.PartitionData(0, 0)])]
    [result] = script.client.ask(read.ReadShareGroupStateRequest(script.name(group), topics), 0).results[0].partitions
    start = result.start_offset
    states = {
        offset: f"{STATES[batch.delivery_state]}x{batch.delivery_count}"
        for batch in result.state_batches
        for offset in range(max(batch.first_offset, start), batch.last_offset + 1)
    }
    while states.get(start, "").startswith(("acknowledged", "archived")):
        del states[start]
        start += 1
    text = label(f"start={start}", *(f"{span(first, last)}:{state}" for first, last, state in ranges(states)))
    text = error_name(result.error_code) if result.error_code else text
    script.note(f"stored state of {topic}-0", text)
    return text


def await_state(script: Script, part: str) -> None:
    """Wait until the stored state shows these words, and the leader has the answer."""
    script.until(lambda: stored_state(script), lambda text: f" {part} " in f" {text} ")
    script.peer.settle()
