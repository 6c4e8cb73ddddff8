"""The invariants of a cluster, checked from outside at the end of every tick of every node.

The message of `InvariantViolation` begins with the name of the invariant:

- *epoch*: the quorum epoch of a node never falls, however it ends; *one leader*: an epoch has one leader;
- *check quorum*: a leader resigns when a majority no longer fetches;
- *watermark*: a node's metadata high watermark never falls while it runs, and a majority has everything below it;
- *committed*: committed records are the same bytes on every node, and give equal images at the same offset;
- *completeness*: a new leader has everything that was committed before;
- *admin*: acknowledged changes of topics and configs are in the newest committed image; *broker epochs* only grow;
- *fenced*: a fenced broker leads nothing; *ISR*: a leader is in sync, and an in-sync node is a replica;
- *elected*: a new leader of a partition was in sync or eligible, or has won a comparison of logs, unless an unclean
  election was requested; its leader epoch never falls;
- *one leader* of a partition and leader epoch; its *high watermark* never falls and is on the disk of all in-sync
  replicas, or in remote storage if a log that has lost records continues behind its remote segments;
- *in sync*: a replica that joins the in-sync set has everything below the high watermark on its disk;
- *whole*: a new leader of a partition has everything that was acknowledged or read;
- *matching*: below the high watermark all replicas of a partition hold the same bytes; those of a compacted one the
  same newest records, since each replica is compacted by itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

from logctl.engine.broker.metadata.batches import decode_batches
from logctl.engine.controller.image import Image
from logctl.engine.controller.leader_election import SOUND
from logctl.engine.controller.replay import apply
from logctl.engine.quorum.majority import majority
from logctl.engine.simulation.client_ledger import ClientLedger, InvariantViolation, ensure
from logctl.wire.records import CONTROL_COMMIT, Record, control_type, iter_batches, iter_records, read_header

if TYPE_CHECKING:
    from logctl.engine.controller.image import PartitionRegistration
    from logctl.engine.log.log import Log
    from logctl.engine.simulation.node import SimulatedNode

_PORTION_BYTES = 1 << 20


class _Seen(NamedTuple):
    """The state of a node's metadata log at the last check."""

    epoch: int = -1
    leads: bool = False
    high_watermark: int = 0
    applied_offset: int = 0


class ClusterInvariants:
    """`durable`: for each voter, the end of its metadata log on disk."""

    def __init__(self, ledger: ClientLedger, voters: list[int]) -> None:
        self.ledger = ledger
        self.attempted: dict[str, int] = {}
        """Every topic whose creation was requested."""
        self.committed_end = 0
        self.newest: Image | None = None
        self.newest_offset = -1
        self.durable = dict.fromkeys(voters, 0)
        self.replicas_durable: dict[tuple[int, bytes, int], int] = {}
        """(node, topic id, partition) -> the end of that replica on disk."""
        self._epochs: dict[int, int] = {}
        self._seen: dict[int, _Seen] = {}
        self._logs: dict[int, Log] = {}
        self._alone_since_ms: dict[int, int] = {}
        self._leaders: dict[int, int] = {}
        self._batches: dict[int, bytes] = {}
        self._images: dict[int, Image] = {}
        self._offices: dict[tuple[bytes, int, int], int] = {}
        self._watermarks: dict[tuple[int, bytes, int, int], int] = {}
        self.marks: dict[tuple[bytes, int], int] = {}
        """The highest high watermark of each partition."""
        self._lost: set[tuple[int, bytes, int]] = set()
        """Replicas that have lost their log while still in the in-sync set, until they rejoin it."""
        self._ends_before_loss: dict[tuple[int, int, bytes, int], int] = {}
        """By node, broker epoch and partition: a leader may have proposed the replica just before the loss."""
        self._replayed = Image()
        self._replayed_end = 0

    def node_ended(self, node_id: int, node: SimulatedNode) -> None:
        """The process of a node has ended."""
        if node_id in self.durable:
            self.durable[node_id] = node.parts.metadata.log.flushed_end
        for replica in node.broker.replicas:
            if replica.awake:
                self.replicas_durable[node_id, replica.topic_id, replica.partition] = replica.log.flushed_end
        self._seen.pop(node_id, None)
        self._logs.pop(node_id, None)
        self._alone_since_ms.pop(node_id, None)
        self._watermarks = {key: end for key, end in self._watermarks.items() if key[0] != node_id}

    def check_tick(self, node_id: int, node: SimulatedNode) -> None:
        """Check a node at the end of its tick."""
        metadata = node.parts.metadata
        self._logs[node_id] = metadata.log
        self._check_office(node_id, metadata)
        if node_id in self.durable:
            self.durable[node_id] = metadata.log.flushed_end
        before = self._seen.get(node_id, _Seen())
        now = _Seen(metadata.epoch, metadata.is_leader, metadata.high_watermark, metadata.applied_offset)
        if now != before and not metadata.has_failed:  # after a failure it sends nothing any more
            self._seen[node_id] = now
            self._look_at_quorum(node_id, metadata, before, now)
        self._look_at_partitions(node_id, node)

    # The quorum.

    def _look_at_quorum(self, node_id: int, metadata: Any, before: _Seen, now: _Seen) -> None:
        known = self._epochs.get(node_id, 0)
        ensure(now.epoch >= known, f"epoch: the quorum epoch of node {node_id} fell from {known} to {now.epoch}")
        self._epochs[node_id] = now.epoch
        if now.leads and (not before.leads or before.epoch != now.epoch):
            self._take_office(node_id, metadata, now.epoch)
        ensure(
            now.high_watermark >= before.high_watermark,
            f"watermark: the metadata high watermark of node {node_id} fell from {before.high_watermark} to "
            f"{now.high_watermark}",
        )
        if now.high_watermark > before.high_watermark:
            self._compare(node_id, metadata.log, before.high_watermark, now.high_watermark)
        if now.high_watermark > self.committed_end:
            self._commit(node_id, now.high_watermark)
        if now.applied_offset != before.applied_offset:
            self._compare_image(node_id, metadata.image, now.applied_offset)

    def _take_office(self, node_id: int, metadata: Any, epoch: int) -> None:
        other = self._leaders.setdefault(epoch, node_id)
        ensure(other == node_id, f"one leader: nodes {other} and {node_id} both lead quorum epoch {epoch}")
        end = metadata.log.end_offset
        ensure(
            end >= self.committed_end,
            f"completeness: node {node_id} leads quorum epoch {epoch}, but its metadata log ends at offset {end}, "
            f"below the committed offset {self.committed_end}",
        )
        self._compare(node_id, metadata.log, 0, self.committed_end)

    def _compare(self, node_id: int, log: Log, start: int, end: int) -> None:
        """Check a log against the committed batches, and add those that were not known yet."""
        for offset, data in batches_of(log, max(start, log.start_offset), min(end, log.end_offset)):
            other = self._batches.setdefault(offset, data)
            ensure(
                other == data,
                f"committed: the metadata batch at offset {offset} on node {node_id} differs from the committed batch",
            )

    def _commit(self, node_id: int, end: int) -> None:
        self.committed_end = end
        self._replay(end)
        have = sorted(voter for voter, durable in self.durable.items() if durable >= end and self._agrees(voter, end))
        ensure(
            len(have) >= majority(len(self.durable)),
            f"watermark: the metadata high watermark of node {node_id} is {end}, but only voters {have} have flushed "
            "the log up to that offset",
        )

    def _agrees(self, voter: int, end: int) -> bool:
        """Whether a voter holds the committed batch just below `end`; a voter that is down is assumed to."""
        log = self._logs.get(voter)
        held = batches_of(log, end - 1, end) if log is not None and log.start_offset < end else ()
        return all(self._batches.get(offset) == data for offset, data in held)

    def _check_office(self, node_id: int, metadata: Any) -> None:
        """A leader from which a majority has not fetched for long must resign; it gets some time to notice."""
        role, timing, now_ms = metadata.raft.role, metadata.raft.timing, metadata.clock()
        recent = 0
        if metadata.is_leader:
            recent = 1 + sum(now_ms - one.fetched_ms < timing.fetch_timeout_ms * 2 for one in role.progress.values())
        if not metadata.is_leader or recent >= majority(len(self.durable)):
            self._alone_since_ms.pop(node_id, None)
            return
        since_ms = self._alone_since_ms.setdefault(node_id, now_ms)
        ensure(
            now_ms - since_ms < timing.fetch_timeout_ms * 2,
            f"check quorum: node {node_id} still leads quorum epoch {metadata.epoch}, though a majority of the voters "
            "has stopped fetching",
        )

    def _compare_image(self, node_id: int, image: Image, offset: int) -> None:
        other = self._images.setdefault(offset, image)
        ensure(
            other is image or other == image,
            f"committed: the metadata image of node {node_id} at offset {offset} differs from an earlier image at that "
            "offset",
        )
        if offset > self.newest_offset:
            before, self.newest, self.newest_offset = self.newest, image, offset
            self._check_brokers(before, image)
            self.check_acknowledged()

    def _check_brokers(self, before: Image | None, image: Image) -> None:
        for broker_id, broker in image.brokers.items():
            known = before.brokers.get(broker_id) if before is not None else None
            ensure(
                known is None or broker.epoch >= known.epoch,
                f"broker epochs: the epoch of broker {broker_id} fell to {broker.epoch}, but must never decrease",
            )
        for topic in image.topics.values():
            for number, partition in topic.partitions.items():
                name = f"{topic.name}-{number}"
                leader = image.brokers.get(partition.leader)
                ensure(
                    partition.leader < 0 or (leader is not None and not leader.fenced),
                    f"fenced: broker {partition.leader} leads {name}, but is fenced or unregistered",
                )
                in_sync = set(partition.isr)
                ensure(
                    partition.leader < 0 or partition.leader in in_sync,
                    f"ISR: broker {partition.leader} leads {name}, but is not in the ISR {partition.isr}",
                )
                ensure(
                    in_sync <= set(partition.replicas),
                    f"ISR: the ISR {partition.isr} of {name} is not a subset of the replicas {partition.replicas}",
                )

    # Partitions, as the controller decides.

    def _replay(self, end: int) -> None:
        """Replay the committed batches, and check the change that each of them makes."""
        for offset in sorted(one for one in self._batches if self._replayed_end <= one < end):
            for batch in decode_batches(self._batches[offset]):
                before, self._replayed = self._replayed, apply(self._replayed, batch.records)
                self._check_decision(before, self._replayed)
        self._replayed_end = end

    def _check_decision(self, before: Image, after: Image) -> None:
        if before.topics is after.topics:
            return
        for name, topic in after.topics.items():
            known = before.topics.get(name)
            if known is None or known.topic_id != topic.topic_id or known is topic:
                continue
            for number, now in topic.partitions.items():
                was = known.partitions.get(number)
                if was is not None and was is not now:
                    self._check_change((topic.topic_id, number), f"{name}-{number}", was, now)

    def _check_change(
        self, key: tuple[bytes, int], name: str, was: PartitionRegistration, now: PartitionRegistration
    ) -> None:
        ensure(
            now.leader_epoch >= was.leader_epoch,
            f"elected: the leader epoch of {name} fell from {was.leader_epoch} to {now.leader_epoch}",
        )
        if self.ledger.is_lossy(key):
            return
        ensure(
            now.leader in (-1, was.leader) or now.leader in _may_lead(was, now),
            f"elected: broker {now.leader} leads {name}, but only brokers {_may_lead(was, now)} were in sync or "
            "eligible",
        )
        mark = self.marks.get(key, 0)
        for one in set(now.isr) - set(was.isr) - set(was.elr):
            end = self.replicas_durable.get((one, *key), 0)
            broker = self._replayed.brokers.get(one)
            if broker is not None and (one, broker.epoch, *key) in self._ends_before_loss:
                end = self._ends_before_loss[one, broker.epoch, *key]
            else:
                self._lost.discard((one, *key))
            ensure(
                broker is not None and not broker.fenced, f"in sync: fenced broker {one} was added to the ISR of {name}"
            )
            ensure(
                end >= mark,
                f"in sync: broker {one} was added to the ISR of {name} with its log flushed up to offset {end}, below "
                f"the high watermark {mark}",
            )

    def check_acknowledged(self) -> None:
        """Compare acknowledged changes with the newest committed image, which decides those without a response."""
        image, ledger = self.newest, self.ledger
        if image is None:
            return
        for topic in list(ledger.topics.values()):
            found = image.topics.get(topic.name)
            if topic.may_be_gone and (found is None or found.topic_id != topic.topic_id):
                ledger.deleted(topic.name)
            else:
                topic.check(image, "admin")
        for name, found in image.topics.items():
            ensure(found.topic_id not in ledger.gone, f"admin: deleted topic {name} has reappeared")
            if name not in ledger.topics and not name.startswith("__"):
                ensure(name in self.attempted, f"admin: topic {name} exists, but no client created it")
                ledger.perhaps.pop(name, None)
                ledger.created(name, found.topic_id, len(found.partitions), len(found.partitions[0].replicas))

    # Partitions.

    def _look_at_partitions(self, node_id: int, node: SimulatedNode) -> None:
        for replica in node.broker.replicas:
            if not replica.awake or replica.fenced:
                continue
            key = replica.topic_id, replica.partition
            self.replicas_durable[node_id, *key] = replica.log.flushed_end
            if replica.high_watermark > replica.log.end_offset:
                name = f"{replica.topic}-{replica.partition}"
                raise InvariantViolation(
                    f"high watermark: {name} on node {node_id} has a high watermark above its log end offset"
                )
            if not replica.is_leader:
                continue
            if self._offices.get((*key, replica.leader_epoch)) != node_id:
                self._begin_to_lead(node_id, key, replica)
            end = replica.high_watermark
            if end != self._watermarks.get((node_id, *key, replica.leader_epoch), 0):
                self._move_watermark(node_id, key, replica, end)

    def _begin_to_lead(self, node_id: int, key: tuple[bytes, int], replica: Any) -> None:
        name, epoch = f"{replica.topic}-{replica.partition}", replica.leader_epoch
        other = self._offices.setdefault((*key, epoch), node_id)
        ensure(other == node_id, f"one leader: nodes {other} and {node_id} both lead epoch {epoch} of {name}")
        found = self._replayed.topic_by_id(key[0])
        is_late = found is None or found.partitions[key[1]].leader_epoch > epoch
        if is_late or self.ledger.is_lossy(key):
            return
        end, mark = replica.log.end_offset, self.marks.get(key, 0)
        ensure(
            end >= mark,
            f"whole: node {node_id} leads {name} in epoch {epoch}, but its log ends at offset {end}, below the high "
            f"watermark {mark}",
        )
        topics = (topic for topic in self.ledger.topics.values() if topic.topic_id == key[0])
        if any(topic.replica_count > 1 for topic in topics):
            self.ledger.check_log(key, replica, settled=False)

    def _move_watermark(self, node_id: int, key: tuple[bytes, int], replica: Any, end: int) -> None:
        name, epoch = f"{replica.topic}-{replica.partition}", replica.leader_epoch
        place = node_id, *key, epoch
        before, self._watermarks[place] = self._watermarks.get(place, 0), end
        ensure(
            end > before,
            f"high watermark: the high watermark of {name} fell from {before} to {end} within leader epoch {epoch}",
        )
        members = [one for one in replica.isr if (one, *key) not in self._lost]
        behind = [one for one in members if self.replicas_durable.get((one, *key), 0) < end]
        is_remote = replica.log.has_remote_part and end <= replica.log.local_start_offset
        if replica.durable and not (is_remote and self.ledger.is_lossy(key)):
            ensure(
                not behind,
                f"high watermark: {name} is committed up to offset {end}, but in-sync replicas {behind} have not "
                "flushed up to that offset",
            )
        if not self.ledger.is_lossy(key):
            self.marks[key] = max(self.marks.get(key, 0), end)

    def lost(self, node_id: int, names: list[str]) -> None:
        """These partitions have lost their logs on a node."""
        image = self.newest
        for topic in image.topics.values() if image is not None else ():
            for number in topic.partitions:
                if f"{topic.name}-{number}" in names:
                    end = self.replicas_durable.pop((node_id, topic.topic_id, number), 0)
                    if broker := self._replayed.brokers.get(node_id):
                        self._ends_before_loss.setdefault((node_id, broker.epoch, topic.topic_id, number), end)
                    self._lost.add((node_id, topic.topic_id, number))

    def match(self, nodes: list[SimulatedNode], note: Callable[[str], None]) -> None:
        """Compare the replicas of each partition byte by byte, which takes long."""
        held: dict[tuple[str, int], list[Any]] = {}
        for node in nodes:
            for replica in node.broker.replicas:
                if replica.awake and not replica.fenced:
                    held.setdefault((replica.topic, replica.partition), []).append(replica)
        for (topic, number), replicas in held.items():
            start = max(replica.log.local_start_offset for replica in replicas)
            end = min(replica.high_watermark for replica in replicas)
            compacts = replicas[0].log.config.compacts
            if compacts:  # a replica may have cleaned up to a high watermark that the others have not learned yet
                end = min(max(one.high_watermark for one in replicas), *(one.log.written_end for one in replicas))
            contents = [(_newest if compacts else _bytes)(one.log, start, end) for one in replicas]
            ensure(
                all(one == contents[0] for one in contents),
                f"matching: the replicas of {topic}-{number} differ below offset {end}",
            )
        note(f"{len(held)} partitions")


def _may_lead(was: PartitionRegistration, now: PartitionRegistration) -> list[int]:
    """The replicas that may become leader: in-sync and eligible ones, those that complete a reassignment, and after a
    time without a leader the winner of a comparison of logs, which *in sync* and *whole* check."""
    if was.leader < 0:
        return sorted(was.replicas)
    found = {*was.isr, *was.elr}
    if (was.adding or was.removing) and now.leader_recovery_state == SOUND:
        found |= set(now.isr)
    return sorted(found)


def _bytes(log: Log, start: int, end: int) -> bytes:
    return b"".join(data for _, data in batches_of(log, start, end))


def _newest(log: Log, start: int, end: int) -> dict[bytes | None, Record]:
    """The last record of each key outside of open and aborted transactions, which compaction never removes unless it
    is a tombstone."""
    found: list[Record] = []
    undecided: dict[int, list[Record]] = {}
    for _, data in batches_of(log, start, end):
        header = read_header(data)
        if header.is_control:
            ended = undecided.pop(header.producer_id, [])
            found += ended if header.count and control_type(data)[0] == CONTROL_COMMIT else []
        else:
            records = undecided.setdefault(header.producer_id, []) if header.is_transactional else found
            records += iter_records(data)
    newest = {record.key: record for record in sorted(found) if record.offset >= start}
    return {key: record for key, record in newest.items() if record.value is not None}


def batches_of(log: Log, start: int, end: int) -> Iterator[tuple[int, bytes]]:
    """(base offset, bytes) of the batches from `start` to `end`."""
    position = start
    while position < end:
        found = log.read(position, _PORTION_BYTES, end, True)
        if found.file is None or not found.length:
            return
        data = memoryview(found.file.pread(found.length, found.position))
        for batch in iter_batches(data):
            header = read_header(batch)
            yield header.base_offset, bytes(batch)
            position = header.last_offset + 1
