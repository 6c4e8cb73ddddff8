"""The clients of the simulation of share groups (`shares.py`)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import count, groupby
from typing import Any, Final, Protocol

from logctl.engine.controller.names import SHARE_STATE_TOPIC
from logctl.engine.simulation.administrator import AdministeredCluster, configs_request
from logctl.engine.simulation.client_ledger import ExpectedTopic, Partition, ensure
from logctl.engine.simulation.clients import BASE_TOPIC, SentBatch, SimulatedProducer
from logctl.engine.simulation.scripted_client import GROUP, CoordinatorOf, Script, ScriptedClient, ScriptedRequest
from logctl.engine.simulation.share_invariants import (
    ACCEPT,
    DEAD_LETTER_TOPIC,
    GAP,
    LOCK_MS,
    LONGEST_WAIT_MS,
    REJECT,
    RELEASE,
    RENEW,
    LentRecord,
    ShareExchange,
    ShareLedger,
    SimulatedShareGroup,
    SimulatedShareSession,
)
from logctl.engine.simulation.storage_clients import RECREATED_TOPICS, StorageOperator, keyed_record
from logctl.engine.simulation.storage_invariants import number_of
from logctl.engine.simulation.transaction_clients import TopicKeeper
from logctl.tier.names import TOPIC_SWITCH
from logctl.wire import errors
from logctl.wire.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequestGroup,
)
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from logctl.wire.messages.share_acknowledge import (
    AcknowledgementBatch,
    AcknowledgePartition,
    AcknowledgeTopic,
    ShareAcknowledgeRequest,
)
from logctl.wire.messages.share_fetch import FetchPartition, FetchTopic, ForgottenTopic, ShareFetchRequest
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from logctl.wire.records import build_batch, iter_batches, iter_records, read_header

HEARTBEAT_MS: Final = 500
SESSION_TIMEOUT_MS: Final = 3000
_GROUP_RESOURCE: Final = 32
_JOIN: Final = 0
_CLOSE: Final = -1
_STRICT_LIMIT: Final = 1
_POISON: Final = 29
"""A record whose number is a multiple of this is always released."""
_NOT_A_MEMBER: Final = frozenset({errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH, errors.GROUP_ID_NOT_FOUND})
_NO_SESSION: Final = frozenset({errors.SHARE_SESSION_NOT_FOUND, errors.INVALID_SHARE_SESSION_EPOCH})

Verdicts = dict[Partition, dict[LentRecord, int]]
"""The types of acknowledgement for the records of each partition, in the order of offsets."""


class ShareContext(AdministeredCluster, Protocol):
    """What these clients need of a simulation."""

    recovering: bool
    is_tiered: bool

    @property
    def ledger(self) -> ShareLedger: ...
    def commit_in_progress(self) -> None:
        """An acknowledgement has just been answered: a good moment for a fault."""


class ShareTopicKeeper(TopicKeeper):
    """Configures the groups and creates the dead-letter queue first, so a node that has a topic has these too."""

    world: ShareContext
    delete_probability = 0.01

    def __init__(self, world: ShareContext, name: str) -> None:
        super().__init__(world, name)
        self._are_groups_configured = False
        self._has_small_state_segments = False

    def act(self) -> None:
        if self.session.pending:
            return
        if DEAD_LETTER_TOPIC not in self.world.ledger.topics:
            self.create(DEAD_LETTER_TOPIC, 1)
        elif not self._are_groups_configured:
            resources = [self._group_configs(group) for group in self.world.ledger.groups.values()]
            self.session.ask(IncrementalAlterConfigsRequest(resources=resources), 1, self._groups_configured)
        elif not self._has_small_state_segments and self.random.random() < 0.2:
            request = configs_request(ExpectedTopic(SHARE_STATE_TOPIC, b"", 0), {"internal.segment.bytes": "3000"})
            self.session.ask(request, 1, self._state_topic_configured)
        else:
            super().act()

    def _group_configs(self, group: SimulatedShareGroup) -> AlterConfigsResource:
        configs = {
            "share.auto.offset.reset": "earliest",
            "share.isolation.level": "read_committed" if group.reads_committed else "read_uncommitted",
            "share.delivery.count.limit": str(group.delivery_limit),
        }
        if group.has_dead_letters:
            configs["errors.deadletterqueue.topic.name"] = DEAD_LETTER_TOPIC
            configs["errors.deadletterqueue.copy.record.enable"] = self.random.choice(("true", "false"))
        changes = [AlterableConfig(name, 0, value) for name, value in configs.items()]
        return AlterConfigsResource(_GROUP_RESOURCE, group.name, changes)

    def _groups_configured(self, response: Any) -> None:
        results = [self._has_succeeded(result, "configured", result.resource_name) for result in response.responses]
        self._are_groups_configured = all(results)

    def _state_topic_configured(self, response: Any) -> None:
        """The request fails until a node has created the topic."""
        self._has_small_state_segments = not response.responses[0].error_code

    def configs(self) -> dict[str, str]:
        """The base topic keeps its records: the deletion of a record would hide that a group has skipped it."""
        topics = self.world.ledger.topics
        if DEAD_LETTER_TOPIC not in topics:
            return {"errors.deadletterqueue.group.enable": "true", "cleanup.policy": "delete", "retention.ms": "-1"}
        configs = super().configs() | ({} if BASE_TOPIC in topics else {"retention.ms": "-1"})
        if self.world.is_tiered and self.random.random() < 0.7:
            configs |= {TOPIC_SWITCH: "true", "cleanup.policy": "delete", "local.retention.bytes": "1"}
        return configs


class BurstProducer(SimulatedProducer):
    """Now and then writes a batch that fills most of a group's window."""

    def new_batch(self, partition: Partition, producer_id: int, epoch: int, sequence: int) -> SentBatch:
        size = self.random.choices((1, 3, 8, 70), (10, 10, 4, 1))[0]
        numbers = [self.world.next_value() for _ in range(size)]
        records = [keyed_record(self.world, self.random, number) for number in numbers]
        records = [record._replace(value=record.value and record.value[:8]) for record in records]
        data = build_batch(records, compression=self.random.choice(("none", "none", "gzip")))
        return SentBatch(numbers, sequence, bytes(data), self.world.time())


class ShareOperator(StorageOperator):
    """Deletes records near the end of a log, where members hold them."""

    def _deletion_offset(self, end_offset: int) -> int:
        return max(0, end_offset - self.random.choice((0, 3, 20, 200)))


class StartOffsetWatcher(ScriptedClient):
    """Describes the start offsets of all groups, again and again."""

    world: ShareContext

    def script(self) -> Script[None]:
        ledger = self.world.ledger
        while True:
            for group in ledger.groups.values():
                yield from self.sleep(0.1)
                request = DescribeShareGroupOffsetsRequest([DescribeShareGroupOffsetsRequestGroup(group.name, None)])
                call = ScriptedRequest(CoordinatorOf(GROUP, group.name), request, 1, _code_of_description)
                code, response = yield from self.attempt(call)
                self.progress += not code
                for topic in () if code else response.groups[0].topics:
                    for answer in (answer for answer in topic.partitions if not answer.error_code):
                        partition = topic.topic_id, answer.partition_index
                        ledger.start_offset_described(group, partition, answer.start_offset)


class SimulatedShareMember(ScriptedClient):
    """A series of members. Each has a session with the leaders of its partitions, settles or renews its records in any
    order, hangs beyond its locks and its membership, and in the end closes its sessions or dies."""

    world: ShareContext

    def __init__(self, world: ShareContext, name: str, group: SimulatedShareGroup) -> None:
        super().__init__(world, name)
        self._group = group
        self._member_id = name
        self._epoch = _JOIN
        self._heartbeat_s = 0.0
        self._assigned: list[Partition] = []
        self._ever_assigned: set[Partition] = set()
        self._is_greedy = False
        """Keeps fetching what was assigned earlier, which leaders allow, so that members compete for records."""
        self._sessions: dict[int, SimulatedShareSession] = {}
        self._exchanges: dict[Partition, ShareExchange] = {}
        """Of the pending request."""
        self._acquire_mode = 0

    def disconnected(self) -> None:
        super().disconnected()
        for exchange in self._exchanges.values():
            self.world.ledger.exchange_lost(exchange)
        self._exchanges = {}
        self._sessions.clear()

    def script(self) -> Script[None]:
        for number in count(1):
            self._member_id, self._epoch, self._assigned = f"{self.name}/{number}", _JOIN, []
            self._acquire_mode = self.random.choice((0, _STRICT_LIMIT))
            self._is_greedy = self.random.random() < 0.6
            while self.world.recovering or self.random.random() > 0.025:
                yield from self._work()
            yield from self._end()

    def _work(self) -> Script[None]:
        yield None
        if self.world.time() >= self._heartbeat_s and BASE_TOPIC in self.world.ledger.topics:
            yield from self._heartbeat()
        topic_ids = {topic.topic_id for topic in self.world.ledger.topics.values()}
        partitions = sorted(self._ever_assigned if self._is_greedy else self._assigned)
        leaders = {
            partition: self.session.leader_of(partition) for partition in partitions if partition[0] in topic_ids
        }
        node_ids = {*leaders.values(), *(node_id for node_id, session in self._sessions.items() if session.held)}
        for node_id in sorted(node_ids - {-1}):
            if self.session.connected and self.session.reaches(node_id):
                wanted = {partition for partition, leader in leaders.items() if leader == node_id}
                yield from self._poll(node_id, wanted)
        if not self.world.recovering and self.random.random() < 0.03:
            self.note("hangs")
            yield from self.sleep(self.random.choice((0.9 * LOCK_MS, 1.2 * LOCK_MS, 1.2 * SESSION_TIMEOUT_MS)) / 1000)

    def _end(self) -> Script[None]:
        """Close the sessions and leave; or disconnect; or stop using the sessions, whose connections stay open."""
        how = self.random.choice(("closes", "closes", "dies", "is abandoned"))
        self.note(how, self._member_id)
        if how == "closes":
            while self._sessions:
                _, session = self._sessions.popitem()
                session.epoch = _CLOSE
                verdicts = self._choose_verdicts(session, may_renew=False)
                yield from self._exchange(session, self._acknowledge_request(session, verdicts), verdicts)
            request = ShareGroupHeartbeatRequest(self._group.name, self._member_id, _CLOSE)
            yield from self.attempt(ScriptedRequest(CoordinatorOf(GROUP, self._group.name), request, 1))
        elif how == "dies":
            self.session.close()
        self._sessions.clear()
        yield None

    def _heartbeat(self) -> Script[None]:
        """Every request has the subscription, so that the assignment of a lost response is sent again."""
        self._heartbeat_s = self.world.time() + HEARTBEAT_MS / 1000
        topics = [BASE_TOPIC, *RECREATED_TOPICS]
        request = ShareGroupHeartbeatRequest(self._group.name, self._member_id, self._epoch, None, topics)
        code, response = yield from self.attempt(ScriptedRequest(CoordinatorOf(GROUP, self._group.name), request, 1))
        if code in _NOT_A_MEMBER:
            self._epoch, self._assigned = _JOIN, []
        elif not code:
            self._epoch = response.member_epoch
            self.progress += 1
            if response.assignment is not None:
                assignment = response.assignment.topic_partitions
                self._assigned = [(topic.topic_id, number) for topic in assignment for number in topic.partitions]
                self._ever_assigned.update(self._assigned)

    # Requests to a leader.

    def _poll(self, node_id: int, wanted: set[Partition]) -> Script[None]:
        session = self._sessions.setdefault(node_id, SimulatedShareSession(self._group, self._member_id, node_id))
        verdicts = self._choose_verdicts(session, may_renew=self.random.random() < 0.15)
        if verdicts and self.random.random() < 0.3:
            yield from self._exchange(session, self._acknowledge_request(session, verdicts), verdicts)
        else:
            yield from self._exchange(session, self._fetch_request(session, verdicts, wanted), verdicts)

    def _choose_verdicts(self, session: SimulatedShareSession, *, may_renew: bool) -> Verdicts:
        """Most records get a verdict; the others stay held."""
        verdicts: Verdicts = {}
        is_uniform = self.world.recovering or self.random.random() < 0.5
        for (partition, _), lent in sorted(session.held.items(), key=lambda item: item[0]):
            if lent.record is None:
                verdict: int | None = GAP
            elif number_of(lent.record) % _POISON == 0:
                verdict = RELEASE
            elif is_uniform:
                verdict = ACCEPT
            else:
                choices = (ACCEPT, RELEASE, REJECT, RENEW if may_renew else None, None)
                verdict = self.random.choices(choices, (12, 3, 1, 3, 1))[0]
            if verdict is not None:
                verdicts.setdefault(partition, {})[lent] = verdict
        return verdicts

    def _acknowledge_request(self, session: SimulatedShareSession, verdicts: Verdicts) -> ShareAcknowledgeRequest:
        topics = [
            AcknowledgeTopic(topic_id, [AcknowledgePartition(n, _batches(verdicts[topic_id, n])) for n in numbers])
            for topic_id, numbers in _by_topic(verdicts)
        ]
        return ShareAcknowledgeRequest(self._group.name, self._member_id, session.epoch, _renews(verdicts), topics)

    def _fetch_request(
        self, session: SimulatedShareSession, verdicts: Verdicts, wanted: set[Partition]
    ) -> ShareFetchRequest:
        """Names the partitions that are new or have acknowledgements. A request that renews locks fetches nothing."""
        named, forgotten = (wanted - session.partitions) | verdicts.keys(), session.partitions - wanted
        forgotten -= named
        session.partitions = wanted | named
        request = ShareFetchRequest(self._group.name, self._member_id, session.epoch, max_bytes=0)
        request.is_renew_ack, request.share_acquire_mode = _renews(verdicts), self._acquire_mode
        request.forgotten_topics_data = [ForgottenTopic(*topic) for topic in _by_topic(forgotten)]
        request.topics = [
            FetchTopic(topic_id, [FetchPartition(n, 0, _batches(verdicts.get((topic_id, n), {}))) for n in numbers])
            for topic_id, numbers in _by_topic(named)
        ]
        if not request.is_renew_ack:
            choose = self.random.choice
            request.max_wait_ms, request.min_bytes = choose((0, 10, LONGEST_WAIT_MS)), choose((1, 1, 1, 2000))
            request.max_bytes, request.max_records = choose((1, 2000, 50_000, 50_000)), choose((1, 7, 40, 500, 500))
            if self.world.recovering:
                request.min_bytes, request.max_bytes, request.max_records = 1, 50_000, 500
            request.batch_size = choose((request.max_records, 5))
        return request

    def _exchange(
        self, session: SimulatedShareSession, request: ShareFetchRequest | ShareAcknowledgeRequest, verdicts: Verdicts
    ) -> Script[None]:
        ledger, sent_s = self.world.ledger, self.world.time()
        fetches = isinstance(request, ShareFetchRequest) and not request.is_renew_ack
        exchanges = self._exchanges = {
            partition: ledger.sending_exchange(session, partition, sent_s, fetches=fetches)
            for partition in sorted(session.partitions | verdicts.keys())
        }
        locks = {lent: lent.locked_until_s for chosen in verdicts.values() for lent in chosen}
        for partition, chosen in verdicts.items():
            self.note("acknowledges", f"{ledger.name_of(partition)} {_describe_batches(_batches(chosen))}")
            for lent in (lent for lent, verdict in chosen.items() if verdict != RENEW):
                ledger.acknowledging(session.held.pop((partition, lent.offset)), chosen[lent], sent_s)
        needs_version_2 = request.is_renew_ack or self._acquire_mode == _STRICT_LIMIT
        version = 2 if needs_version_2 else self.random.choice((1, 2))
        code, response = yield from self.attempt(ScriptedRequest(session.node_id, request, version))
        self._exchanges = {}
        if response is None:
            return
        for exchange in exchanges.values():
            ledger.exchange_answered(exchange, self.world.time())
        if code:
            ensure(code in _NO_SESSION, f"fault: a valid request of {self.name} got {errors.describe(code).name}")
            self._sessions.pop(session.node_id, None)
            return
        session.epoch, session.confirmed_s = session.epoch + 1, sent_s
        answers = {(t.topic_id, answer.partition_index): answer for t in response.responses for answer in t.partitions}
        for partition, chosen in verdicts.items():
            self._take_outcome(exchanges[partition], {lent: locks[lent] for lent in chosen}, answers[partition])
        if isinstance(request, ShareFetchRequest):
            taken = sum(self._take_records(exchanges[partition], answer) for partition, answer in answers.items())
            ensure(
                self._acquire_mode != _STRICT_LIMIT or taken <= request.max_records,
                f"acquired: {self.name} got {taken} records, but requested at most {request.max_records}",
            )

    # Responses.

    def _take_outcome(self, exchange: ShareExchange, locks: dict[LentRecord, float], answer: Any) -> None:
        """Note the result of the acknowledgements for one partition."""
        ledger, code = self.world.ledger, getattr(answer, "acknowledge_error_code", answer.error_code)
        if not code:
            for lent in locks:
                ledger.acknowledgement_answered(lent, exchange)
            if self.random.random() < 0.1:
                self.world.commit_in_progress()
            return
        self.note("not settled", f"{ledger.name_of(exchange.partition)} {errors.describe(code).name}")
        self.session.wrong_node(code)
        for lent in locks:
            exchange.session.held.pop((exchange.partition, lent.offset), None)
        if code == errors.INVALID_RECORD_STATE:
            ledger.not_held(locks, exchange)

    def _take_records(self, fetch: ShareExchange, answer: Any) -> int:
        """Hold the acquired offsets of one partition, and return the number of records among them."""
        ledger, partition = self.world.ledger, fetch.partition
        if answer.error_code:
            self.note("not fetched", f"{ledger.name_of(partition)} {errors.describe(answer.error_code).name}")
            self.session.wrong_node(answer.error_code)
        counts = {
            offset: acquired.delivery_count
            for acquired in answer.acquired_records
            for offset in range(acquired.first_offset, acquired.last_offset + 1)
        }
        if not counts:
            return 0
        ranges = " ".join(f"{r.first_offset}..{r.last_offset}x{r.delivery_count}" for r in answer.acquired_records)
        self.note("acquired", f"{ledger.name_of(partition)} {ranges} from node {fetch.session.node_id}")
        limit = self._group.delivery_limit
        ensure(
            limit == 2 or list(counts.values()).count(limit) <= 1,
            f"alone: {self.name} got several records of {ledger.name_of(partition)} for the last time: {ranges}",
        )
        records = {}
        for batch in iter_batches(answer.records):
            header = read_header(batch)
            for record in () if header.is_control else iter_records(batch):
                if record.offset in counts:
                    records[record.offset] = record
                    if header.is_transactional and self._group.reads_committed:
                        ledger.consumed(partition, record, kept=True)
        for offset, delivery_count in counts.items():
            fetch.session.held[partition, offset] = ledger.lent(fetch, offset, delivery_count, records.get(offset))
        return len(records)


def _by_topic(partitions: Iterable[Partition]) -> Iterator[tuple[bytes, list[int]]]:
    for topic_id, of_topic in groupby(sorted(partitions), lambda partition: partition[0]):
        yield topic_id, [number for _, number in of_topic]


def _renews(verdicts: Verdicts) -> bool:
    return any(RENEW in chosen.values() for chosen in verdicts.values())


def _batches(chosen: dict[LentRecord, int]) -> list[AcknowledgementBatch]:
    """A batch for each run of offsets, with a single type where all are equal."""
    batches = []
    for _, run in groupby(enumerate(chosen), lambda item: item[1].offset - item[0]):
        records = [lent for _, lent in run]
        types = [chosen[lent] for lent in records]
        types = types[:1] if len(set(types)) == 1 else types
        batches.append(AcknowledgementBatch(records[0].offset, records[-1].offset, types))
    return batches


def _describe_batches(batches: list[AcknowledgementBatch]) -> str:
    """A letter for each type: gap, accept, release (l), reject (j), renew (n)."""
    return " ".join(
        f"{batch.first_offset}..{batch.last_offset}:{''.join('galjn'[kind] for kind in batch.acknowledge_types)}"
        for batch in batches
    )


def _code_of_description(response: Any) -> int:
    return int(response.groups[0].error_code)
