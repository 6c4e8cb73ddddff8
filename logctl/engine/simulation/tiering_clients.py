"""The clients of the simulation of tiered storage (`tiering.py`)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, Protocol

from logctl.engine.simulation.administrator import AdministeredCluster, configs_request
from logctl.engine.simulation.client_ledger import ExpectedTopic, Partition, ensure
from logctl.engine.simulation.clients import SimulatedClient
from logctl.engine.simulation.reassigner import Change
from logctl.engine.simulation.storage_clients import KeyedProducer, StorageOperator, TopicRecreator
from logctl.engine.simulation.tiering_invariants import SEGMENT_BYTES
from logctl.tier.names import TOPIC_SWITCH
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic

if TYPE_CHECKING:
    from logctl.engine.simulation.tiering_invariants import TieringLedger

_COPY_DISABLE: Final = "remote.log.copy.disable"


class TieringContext(AdministeredCluster, Protocol):
    """What these clients need of a simulation."""

    has_unclean_elections: bool

    @property
    def ledger(self) -> TieringLedger: ...


class TieredTopicKeeper(TopicRecreator):
    """Creates tiered topics that keep little locally, and now and then deletes one."""

    world: TieringContext
    delete_probability = 0.01

    def configs(self) -> dict[str, str]:
        choose = self.random.choice
        local_ms, local_bytes = choose((("-2", "1"), ("-2", "1"), ("-2", "4000"), ("700", "-2")))
        total_ms, total_bytes = choose((("-1", "-1"), ("-1", "-1"), ("6000", "-1"), ("-1", "9000")))
        return {
            TOPIC_SWITCH: choose(("true", "true", "true", "true", "false")),
            "remote.log.delete.on.disable": "true",
            "cleanup.policy": "delete",
            "internal.segment.bytes": str(SEGMENT_BYTES),
            "index.interval.bytes": choose(("100", "4096")),
            "local.retention.ms": local_ms,
            "local.retention.bytes": local_bytes,
            "retention.ms": total_ms,
            "retention.bytes": total_bytes,
            "file.delete.delay.ms": choose(("0", "1000")),
            "unclean.leader.election.enable": str(self.world.has_unclean_elections).lower(),
        }

    def replica_count(self) -> int:
        return self.random.choice((1, *[self.world.max_replicas] * 3))


class BulkProducer(KeyedProducer):
    """Sends several batches in a turn, so that segments are closed often."""

    def act(self) -> None:
        for _ in range(self.random.choice((1, 2, 4))):
            super().act()


class TieringOperator(StorageOperator):
    """Also disables and enables tiering or its uploads. Each seed has a mix of its own."""

    world: TieringContext
    change_probability = 0.25

    def __init__(self, world: TieringContext, name: str, node_ids: list[int]) -> None:
        super().__init__(world, name, node_ids)
        changes: list[Change] = [self._delete_records, self._move, self._disable, self._pause_uploads]
        self._changes = {change: self.random.choice((0, 0, 1, 2)) for change in changes}
        self._changes |= {self._enable: 4, self._elect: 3, self._reassign: 3 if len(node_ids) > 1 else 0}

    def _reassign(self, topic: ExpectedTopic, number: int) -> None:
        """A replica without its log would wait for the new replicas, which have nothing either."""
        if (topic.topic_id, number) not in self.world.ledger.without_log:
            super()._reassign(topic, number)

    def _disable(self, topic: ExpectedTopic, number: int) -> None:
        """Often tiering is enabled again while the segments are being deleted."""
        self._configure(topic, {TOPIC_SWITCH: "false"})
        if self.random.random() < 0.3:
            self._enable(topic, number)

    def _enable(self, topic: ExpectedTopic, number: int) -> None:
        self._configure(topic, {TOPIC_SWITCH: "true", _COPY_DISABLE: "false", "local.retention.bytes": "1"})

    def _pause_uploads(self, topic: ExpectedTopic, number: int) -> None:
        self._configure(topic, {_COPY_DISABLE: "true", "local.retention.bytes": "-2", "local.retention.ms": "-2"})

    def _configure(self, topic: ExpectedTopic, configs: dict[str, str]) -> None:
        on_response = self._on_response(
            "configured", f"{topic.name} {configs}", lambda response: [response.responses[0].error_code]
        )
        self.session.ask(configs_request(topic, configs), 1, on_response)


class HistoryReader(SimulatedClient):
    """Reads every partition from its start offset again and again, and searches by timestamp. When `finishing` it reads
    each once more to its end."""

    world: TieringContext

    def __init__(self, world: TieringContext, name: str) -> None:
        super().__init__(world, name)
        self._positions: dict[Partition, int] = {}
        self._unread: set[bytes] | None = None

    @property
    def has_read_all(self) -> bool:
        """The first call begins the last pass."""
        certain = {topic.topic_id for topic in self.world.ledger.certain()}
        if self._unread is None:
            self._unread, self._positions = certain, {}
        return not self._unread & certain

    def act(self) -> None:
        topics = self.world.ledger.certain()
        if self._unread is not None:
            topics = [topic for topic in topics if topic.topic_id in self._unread]
        if not topics or self.session.pending:
            return
        topic = self.random.choice(topics)
        if not self.session.reaches_leader((topic.topic_id, 0)):
            return
        if self._unread is None and self.random.random() < 0.2:
            self._look_up(topic)
        else:
            self._fetch((topic.topic_id, 0))

    def _fetch(self, partition: Partition) -> None:
        positions = self._positions
        offset = positions.get(partition, 0)
        max_bytes = self.random.choice((1, 2000, 50_000)) if self._unread is None else 50_000
        wanted = FetchPartition(partition[1], fetch_offset=offset, partition_max_bytes=max_bytes)
        topics = [FetchTopic(topic_id=partition[0], partitions=[wanted])]

        def answered(response: Any) -> None:
            if response.error_code or positions is not self._positions:
                return
            answer = response.responses[0].partitions[0]
            if answer.error_code == errors.OFFSET_OUT_OF_RANGE:
                positions[partition] = self.world.ledger.leader_starts.get(partition, 0)
                if positions[partition] == offset:  # a follower has answered; it would refuse a consumer's ListOffsets
                    self.session.wrong_node(errors.NOT_LEADER_OR_FOLLOWER)
            elif not self._is_refused(partition, offset, answer.error_code):
                self._take(partition, offset, answer)
            if positions.get(partition, 0) > offset and self.session.reaches_leader(partition):
                self._fetch(partition)

        request = FetchRequest(max_wait_ms=self.random.choice((0, 200)), min_bytes=1, topics=topics)
        self.session.ask_leader(partition, request, 17, answered)

    def _take(self, partition: Partition, offset: int, answer: Any) -> None:
        end = self._positions[partition] = self.world.ledger.fetched(partition, offset, answer.records or b"")
        self.progress += 1
        if end > offset:
            self.note("read", f"{self.world.ledger.name_of(partition)} {offset}..{end - 1}")
        elif end >= answer.high_watermark and self._unread is not None:
            self._unread.discard(partition[0])
        elif end >= answer.high_watermark and self.random.random() < 0.3:
            del self._positions[partition]

    def _is_refused(self, partition: Partition, offset: int, code: int) -> bool:
        ledger = self.world.ledger
        self.session.wrong_node(code)
        is_kept = any(topic.topic_id == partition[0] for topic in ledger.certain())
        is_kept = is_kept and offset >= max(ledger.start_offset(partition), ledger.cut_at_most.get(partition, 0))
        ensure(
            code != errors.CORRUPT_MESSAGE or not is_kept or offset < ledger.harmed_end(partition),
            f"readable: a fetch at offset {offset} of {ledger.name_of(partition)} failed with CORRUPT_MESSAGE",
        )
        return bool(code)

    def _look_up(self, topic: ExpectedTopic) -> None:
        ledger, partition = self.world.ledger, (topic.topic_id, 0)
        timestamp_ms, end = self.world.now_ms() - self.random.randrange(15_000), ledger.shown_end.get(partition, 0)

        def answered(response: Any) -> None:
            answer = response.topics[0].partitions[0]
            if not self._is_refused(partition, -1, answer.error_code) and not topic.may_be_gone:
                # A deposed leader may lack the newest records.
                ledger.looked_up(partition, timestamp_ms, answer.offset, end if topic.replica_count == 1 else 0)

        topics = [ListOffsetsTopic(topic.name, [ListOffsetsPartition(0, -1, timestamp_ms)])]
        self.session.ask_leader(partition, ListOffsetsRequest(replica_id=-1, topics=topics), 7, answered)
