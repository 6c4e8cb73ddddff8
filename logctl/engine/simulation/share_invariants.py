"""The invariants of share groups, checked against what members sent and received, and against the committed records.

The message of `InvariantViolation` begins with the invariant's name:

- *delivered*: the start offset of a group passes a record only if the record was accepted, rejected, delivered as often
  as the limit allows, aborted (with `read_committed`), compacted or deleted;
- *exclusive*: one leader never lends a record to two members at once; *held*: the leader accepts an acknowledgement
  until the lock expires or the session ends;
- *settled*: a record is not delivered after its acceptance or rejection was answered, nor below the start offset of the
  group or of the log;
- *count*: a delivery count stays within the limit, and exceeds that of an answered release;
- *alone*: with a limit above 2, the last delivery has one record, so a bad record cannot exhaust others (KAFKA-17541);
- *acquired*: a response has the committed records, and in the strict mode no more than were requested;
- *dead letter*: the dead-letter queue gets the rejected and the exhausted records, and no others.

Acquisitions are not written. So locks end with the *term* of their leader, and a deposed leader may lend a record that
its successor has settled. A fetch without a response may have raised the count of any record.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from itertools import combinations
from math import inf
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.simulation.client_ledger import ExpectedTopic, Partition, ensure
from logctl.engine.simulation.cluster_invariants import batches_of
from logctl.engine.simulation.transaction_invariants import TransactionLedger
from logctl.wire.records import Record, iter_records

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica

GAP: Final = 0
ACCEPT: Final = 1
RELEASE: Final = 2
REJECT: Final = 3
RENEW: Final = 4
DEAD_LETTER_TOPIC: Final = "dlq.jobs"
CHANGELOG_TOPIC: Final = "app-store-changelog"
LOCK_MS: Final = 1000
LONGEST_WAIT_MS: Final = 200
_LOCK_S: Final = LOCK_MS / 1000 / 1.02 - 0.002
"""On the fastest clock, which counts whole milliseconds."""
_LAST_EFFECT_S: Final = LONGEST_WAIT_MS / 1000 + 0.1
"""How long a running node may still act on a fetch whose connection has ended."""
_WRITTEN_BY_NODES: Final = frozenset({DEAD_LETTER_TOPIC, CHANGELOG_TOPIC})


class SimulatedShareGroup(NamedTuple):
    name: str
    reads_committed: bool
    has_dead_letters: bool
    delivery_limit: int


class LeaderTerm(NamedTuple):
    """The time in which one process leads a partition in one epoch."""

    leader_epoch: int = -1
    process_number: int = 0


@dataclass(slots=True, eq=False)
class SimulatedShareSession:
    """`confirmed_s`: when the newest request was sent that the node has accepted in this session."""

    group: SimulatedShareGroup
    member_id: str
    node_id: int
    epoch: int = 0
    confirmed_s: float = 0.0
    partitions: set[Partition] = field(default_factory=set)
    held: dict[tuple[Partition, int], LentRecord] = field(default_factory=dict)


@dataclass(slots=True, eq=False)
class ShareExchange:
    """One partition in a request and its response. The node has handled the request in a term from `first_term` to
    `last_term`, and before `ended_s`. `least_offset`: the records below were known to be gone."""

    session: SimulatedShareSession
    partition: Partition
    sent_s: float
    first_term: LeaderTerm
    least_offset: int
    last_term: LeaderTerm = field(default_factory=LeaderTerm)
    ended_s: float = inf

    def shares_term_with(self, other: ShareExchange) -> bool:
        return self.first_term == self.last_term == other.first_term == other.last_term

    def follows(self, other: ShareExchange) -> bool:
        """Whether this request was certainly handled with the state that the other one has written."""
        return self.first_term > other.last_term or (self.first_term == other.last_term and self.sent_s > other.ended_s)


@dataclass(slots=True, eq=False)
class LentRecord:
    """One delivery. `record` is None for an offset without a record. `verdict`: the type of the acknowledgement that
    was sent, and `answer` the exchange in which that succeeded."""

    fetch: ShareExchange
    offset: int
    count: int
    record: Record | None
    locked_until_s: float
    verdict: int | None = None
    answer: ShareExchange | None = None

    @property
    def held_until_s(self) -> float:
        """The member has certainly held the record until then."""
        return min(self.locked_until_s, self.fetch.session.confirmed_s)

    @property
    def is_certainly_rejected(self) -> bool:
        """A rejection after the lock's expiry succeeds without effect, if the start offset has passed the record."""
        return self.verdict == REJECT and self.answer is not None and self.answer.ended_s < self.fetch.sent_s + _LOCK_S

    def __str__(self) -> str:
        return f"delivery {self.count} to {self.fetch.session.member_id} at {self.fetch.ended_s:.4f} s"


@dataclass(slots=True)
class _SharePartition:
    """`unanswered`: fetches that are pending or lost. `dead_letters`: the offsets that the queue has."""

    start_offset: int = 0
    deliveries: dict[int, list[LentRecord]] = field(default_factory=dict)
    unanswered: list[ShareExchange] = field(default_factory=list)
    dead_letters: set[int] = field(default_factory=set)


class ShareLedger(TransactionLedger):
    """Times are true times. `now_s` is set at every tick of a node."""

    def __init__(self) -> None:
        super().__init__()
        self.now_s = 0.0
        self.groups: dict[str, SimulatedShareGroup] = {}
        self._shares: defaultdict[tuple[str, Partition], _SharePartition] = defaultdict(_SharePartition)
        self._terms: defaultdict[Partition, dict[int, LeaderTerm]] = defaultdict(dict)
        """By node, the newest term in which the node has led the partition."""
        self._lost_fetches: defaultdict[int, list[ShareExchange]] = defaultdict(list)
        """By node, until the node's next tick."""
        self._committed_s: dict[tuple[Partition, int], float] = {}
        self._compacted_topics: set[bytes] = set()
        self._dead_letter_end = 0
        self._topic_names: dict[bytes, str] = {}

    def certain(self) -> list[ExpectedTopic]:
        """Clients leave alone the topics that nodes write."""
        return [topic for topic in super().certain() if topic.name not in _WRITTEN_BY_NODES]

    def deliveries(self) -> list[LentRecord]:
        return [lent for share in self._shares.values() for history in share.deliveries.values() for lent in history]

    def end_offsets(self) -> dict[Partition, int]:
        return {partition: end for partition, end in self.shown_end.items() if end}

    def backlog(self, end_offsets: dict[Partition, int]) -> str:
        """Which group has not passed the records below these offsets; empty when all have."""
        topic_ids = {topic.topic_id for topic in self.certain()}
        for group in self.groups:
            for partition, end in end_offsets.items():
                start = max(self._shares[group, partition].start_offset, self.start_offset(partition))
                if partition[0] in topic_ids and start < end:
                    return f"share group {group} is stuck at {self._name((partition, start))}"
        return ""

    # Noted from nodes.

    def note_tick(self, node_id: int, now_s: float) -> None:
        self.now_s = now_s
        for fetch in self._lost_fetches.pop(node_id, ()):
            fetch.ended_s = now_s + _LAST_EFFECT_S

    def note_leader(self, node_id: int, process_number: int, replica: Replica) -> None:
        self._terms[replica.topic_id, replica.partition][node_id] = LeaderTerm(replica.leader_epoch, process_number)

    def observe(self, replica: Replica, cleaner_offset: int) -> None:
        partition = replica.topic_id, replica.partition
        if replica.topic == DEAD_LETTER_TOPIC:
            self._note_dead_letters(replica)
            return
        end = self.shown_end.get(partition, 0)
        super().observe(replica, cleaner_offset)
        for offset in range(end, self.shown_end.get(partition, 0)):
            self._committed_s[partition, offset] = self.now_s
        if replica.log.config.compacts:
            self._compacted_topics.add(replica.topic_id)

    def check_log(self, partition: Partition, replica: Any, *, settled: bool = True) -> None:
        if replica.topic != DEAD_LETTER_TOPIC:
            super().check_log(partition, replica, settled=settled)

    def _note_dead_letters(self, replica: Replica) -> None:
        """A dead letter names its topic, whose name may have been reused. So the letter is attributed to every topic
        of that name in which the record may have been given up."""
        for _, data in batches_of(replica.log, self._dead_letter_end, replica.high_watermark):
            for letter in iter_records(data):
                self._dead_letter_end = letter.offset + 1
                headers = {name.removeprefix("__dlq.errors."): (text or b"").decode() for name, text in letter.headers}
                group, offset = self.groups[headers["group"]], int(headers["offset"])
                topic_ids = [key for key, name in self._topic_names.items() if name == headers["topic"]]
                partitions = [(topic_id, int(headers["partition"])) for topic_id in topic_ids]
                sources = [partition for partition in partitions if self._may_be_given_up(group, partition, offset)]
                ensure(
                    group.has_dead_letters and bool(sources),
                    f"dead letter: offset {offset} of {headers['topic']}-{headers['partition']} is in the dead-letter "
                    f"queue, but group {group.name} has neither rejected nor exhausted that record",
                )
                for partition in sources:
                    self._shares[group.name, partition].dead_letters.add(offset)

    def created(self, name: str, topic_id: bytes, partitions: int, replica_count: int = 1) -> None:
        super().created(name, topic_id, partitions, replica_count)
        self._topic_names[topic_id] = name

    # Noted by members.

    def sending_exchange(
        self, session: SimulatedShareSession, partition: Partition, now_s: float, *, fetches: bool
    ) -> ShareExchange:
        """A request about the partition is about to be sent."""
        share, terms = self._shares[session.group.name, partition], self._terms[partition]
        term = terms.get(session.node_id, LeaderTerm())
        is_newest = term == max(terms.values(), default=None)
        least_offset = max(share.start_offset, self.cut_at_least.get(partition, 0)) if is_newest else 0
        exchange = ShareExchange(session, partition, now_s, term, least_offset)
        if fetches:
            share.unanswered.append(exchange)
        return exchange

    def acknowledging(self, lent: LentRecord, verdict: int, now_s: float) -> None:
        """An acknowledgement other than a renewal is about to be sent."""
        lent.verdict, lent.locked_until_s = verdict, min(lent.locked_until_s, now_s)

    def exchange_lost(self, exchange: ShareExchange) -> None:
        self._lost_fetches[exchange.session.node_id].append(exchange)

    def exchange_answered(self, exchange: ShareExchange, now_s: float) -> None:
        share, session = self._share_of(exchange), exchange.session
        exchange.ended_s = now_s
        exchange.last_term = self._terms[exchange.partition].get(session.node_id, LeaderTerm())
        if exchange in share.unanswered:
            share.unanswered.remove(exchange)

    def lent(self, fetch: ShareExchange, offset: int, count: int, record: Record | None) -> LentRecord:
        """A response has acquired this offset."""
        lent, group = LentRecord(fetch, offset, count, record, fetch.sent_s + _LOCK_S), fetch.session.group
        where = self._where(group, fetch.partition, offset)
        ensure(1 <= count <= group.delivery_limit, f"count: {where} had {lent}; the limit is {group.delivery_limit}")
        ensure(
            offset >= fetch.least_offset,
            f"settled: {where} had {lent}, though the records below offset {fetch.least_offset} were gone",
        )
        committed = self._committed[fetch.partition].records.get(offset, record)
        ensure(record in (None, committed), f"acquired: {where} arrived as {record}, but is {committed}")
        self._share_of(fetch).deliveries.setdefault(offset, []).append(lent)
        self._check_history(lent)
        return lent

    def acknowledgement_answered(self, lent: LentRecord, exchange: ShareExchange) -> None:
        """A renewal that comes late succeeds without effect, if the start offset has passed the record."""
        if lent.verdict is not None:
            lent.answer = exchange
        elif exchange.ended_s < lent.locked_until_s:
            lent.locked_until_s = exchange.sent_s + _LOCK_S
        self._check_history(lent)

    def not_held(self, locks: dict[LentRecord, float], exchange: ShareExchange) -> None:
        """The leader has answered INVALID_RECORD_STATE for these records, whose locks last until the given times."""
        start_offset = self.start_offset(exchange.partition)
        is_plausible = any(
            until_s <= exchange.ended_s or lent.offset < start_offset or not lent.fetch.shares_term_with(exchange)
            for lent, until_s in locks.items()
        )
        ensure(
            is_plausible,
            f"held: {exchange.session.member_id} could not acknowledge the offsets {[lent.offset for lent in locks]} "
            f"of {self.name_of(exchange.partition)}, though no lock had expired",
        )

    def start_offset_described(self, group: SimulatedShareGroup, partition: Partition, start_offset: int) -> None:
        """The coordinator has reported the start offset of a group."""
        share, committed = self._shares[group.name, partition], self._committed.get(partition)
        if committed is None or start_offset <= share.start_offset:
            return
        for offset in range(max(share.start_offset, committed.start_offset), start_offset):
            if offset in committed.records:
                self._check_passed(group, partition, committed.records[offset])
        share.start_offset = start_offset

    # Checks.

    def check_histories(self) -> None:
        """Check all records once more: later requests have shown how long sessions lasted."""
        for share in self._shares.values():
            for history in share.deliveries.values():
                self._check_history(history[0])

    def _check_history(self, lent: LentRecord) -> None:
        history = self._share_of(lent.fetch).deliveries[lent.offset]
        for first, second in combinations(history, 2):
            where = self._where(lent.fetch.session.group, lent.fetch.partition, lent.offset)
            overlap = first.held_until_s > second.fetch.ended_s and second.held_until_s > first.fetch.ended_s
            ensure(
                not (overlap and first.fetch.shares_term_with(second.fetch)),
                f"exclusive: {where} had {second}, while the lock of {first} lasted",
            )
            _check_after_answer(where, first, second)
            _check_after_answer(where, second, first)

    def _check_passed(self, group: SimulatedShareGroup, partition: Partition, record: Record) -> None:
        share, offset = self._shares[group.name, partition], record.offset
        history = share.deliveries.get(offset, [])
        verdicts = {lent.verdict for lent in history}
        is_hidden = offset in self._committed[partition].hidden
        if ACCEPT in verdicts or (is_hidden and group.reads_committed):
            return
        if not any(lent.is_certainly_rejected for lent in history) and self._may_be_compacted(partition, record):
            return
        where = self._where(group, partition, offset)
        story = ", ".join(map(str, history)) or "no delivery"
        ensure(
            self._may_be_given_up(group, partition, offset),
            f"delivered: the start offset has passed {where} after {story}, and without an acknowledgement",
        )
        ensure(
            not group.has_dead_letters or offset in share.dead_letters,
            f"dead letter: {where} was given up after {story}, but is not in the dead-letter queue",
        )

    def _may_be_given_up(self, group: SimulatedShareGroup, partition: Partition, offset: int) -> bool:
        """Whether the record may have been rejected, or have reached the delivery limit."""
        share = self._shares[group.name, partition]
        history = share.deliveries.get(offset, [])
        counts = [
            (0, self._committed_s.get((partition, offset), inf)),
            *((lent.count, lent.fetch.sent_s) for lent in history),
        ]
        return any(lent.verdict == REJECT for lent in history) or any(
            count + sum(fetch.ended_s >= since_s for fetch in share.unanswered) >= group.delivery_limit
            for count, since_s in counts
        )

    def _may_be_compacted(self, partition: Partition, record: Record) -> bool:
        committed = self._committed[partition]
        if partition[0] not in self._compacted_topics:
            return False
        later = (committed.records.get(offset) for offset in range(record.offset + 1, committed.end_offset))
        is_removable = record.value is None or record.offset in committed.hidden
        return is_removable or any(other is not None and other.key == record.key for other in later)

    def _share_of(self, exchange: ShareExchange) -> _SharePartition:
        return self._shares[exchange.session.group.name, exchange.partition]

    def _where(self, group: SimulatedShareGroup, partition: Partition, offset: int) -> str:
        return f"{self._name((partition, offset))} in group {group.name}"


def _check_after_answer(where: str, earlier: LentRecord, later: LentRecord) -> None:
    if earlier.answer is None or not later.fetch.follows(earlier.answer):
        return
    answered = f"was answered at {earlier.answer.ended_s:.4f} s"
    ensure(earlier.verdict == RELEASE, f"settled: {where} had {later}, but the acknowledgement of {earlier} {answered}")
    ensure(later.count > earlier.count, f"count: {where} had {later}, but the release of {earlier} {answered}")
