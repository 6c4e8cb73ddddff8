"""Writes a query's results once and without transaction markers (see client/producing/exact_writer.py).

Theory of operation
-------------------
A step cannot be computed again with the same results, so its intent holds the results themselves. A step with results
takes two transactions:

1. The first writes the pending step to the query's outbox topic: its results with their sequence numbers, its
   checkpoint and its changelog entry. It marks the committed checkpoint as having a pending step.
2. The results are appended.
3. The second commits the step's checkpoint and changelog entry. So committed offsets never precede their results.

A run that finds the mark finishes the pending step before anything else. A step is withdrawn only if the result topic
has refused it before taking any of its records, so the batch that is most likely to be refused goes first.

A query whose service may not use the outbox topic, or may not read the result topic, writes its results in the second
transaction, and reports that. So does one whose outbox topic seems to have no ACL, although the result topic has.
"""

from __future__ import annotations

import json
import math
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import accumulate, pairwise
from typing import Final, NamedTuple

from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline, now_ms
from logctl.client.marker_skips import SKIP_AT_CLOSE
from logctl.client.positions import list_offsets
from logctl.client.producing.batch_sender import TOO_LARGE, BatchRefused, EncodedBatch
from logctl.client.producing.exact_writer import CONFLICTS, REFUSALS, ExactLane, ExactWriter, new_producer
from logctl.client.producing.intents import Intent, await_written
from logctl.client.producing.lanes import encoded_batches, record_bytes
from logctl.client.producing.producer import BATCH_BYTES
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError
from logctl.common.system.clocks import boot_time_s
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.formats.encoding import topic_partition
from logctl.services.sql.model.status import OUTBOX_SUFFIX, changelog_grant, named
from logctl.services.sql.server.changelog_topic import ChangelogTopic
from logctl.services.sql.server.checkpoint import QueryCheckpoint, checkpoint_of, offsets_of
from logctl.services.sql.server.commits import TIMEOUT_S, QueryCommitter, input_partitions
from logctl.services.sql.server.problems import QueryFailed, QueryProblem
from logctl.wire import errors
from logctl.wire.access_control import AclOperation
from logctl.wire.record_list import read_records
from logctl.wire.records import NewRecord, build_batch, iter_batches, read_header
from logctl.wire.special_timestamps import LATEST

_CHECK_S: Final = 30.0
_TRIM_S: Final = 5.0


class PendingStep(NamedTuple):
    """`results`: by partition, the intent and the records that follow it. `has_begun`: earlier results of the step are
    in the result topic."""

    checkpoint: QueryCheckpoint
    entry: bytes
    results: Mapping[int, tuple[Intent, bytes]]
    has_begun: bool

    def encode(self) -> bytes:
        """Return a line of JSON, and then the changelog entry and each partition's batches."""
        head = {
            "version": 1,
            "offsets": [[*partition, *found[:2]] for partition, found in offsets_of(self.checkpoint).items()],
            "entry_bytes": len(self.entry),
            "results": [[number, *intent, len(data)] for number, (intent, data) in self.results.items()],
            "has_begun": self.has_begun,
        }
        return b"".join((json.dumps(head).encode(), b"\n", self.entry, *(data for _, data in self.results.values())))

    @classmethod
    def decode(cls, stored: bytes) -> PendingStep | None:
        """Return None for other bytes."""
        line, _, rest = stored.partition(b"\n")
        try:
            head = json.loads(line)
            offsets = {(topic, number): OffsetAndMetadata(*found) for topic, number, *found in head["offsets"]}
            sizes = [0, head["entry_bytes"], *(result[-1] for result in head["results"])]
            entry, *parts = (rest[start:end] for start, end in pairwise(accumulate(sizes)))
            results = {row[0]: (Intent(*row[1:-1]), data) for row, data in zip(head["results"], parts, strict=True)}
            checkpoint = checkpoint_of(offsets) if head["version"] == 1 and sum(sizes) == len(rest) else None
            return checkpoint and cls(checkpoint, entry, results, head["has_begun"])
        except ValueError, TypeError, LookupError:
            return None


class ResultWriter(ExactWriter[EncodedBatch]):
    """Belongs to one committer, and must be replaced with it. `problem`: why results are written in transactions."""

    def __init__(self, cluster: Cluster, query: QueryDefinition, committer: QueryCommitter, lifetime: Deadline) -> None:
        super().__init__(cluster, TIMEOUT_S)
        self.problem: QueryProblem | None = None
        self._query, self._committer, self._lifetime = query, committer, lifetime
        self._outbox = ChangelogTopic(cluster, query, lifetime, query.id + OUTBOX_SUFFIX)
        self._lanes: dict[int, ExactLane[EncodedBatch]] = {}
        self._check_age = self._trim_age = self._idle_age = Deadline(0.0)
        self._has_begun, self._needs_trim = False, True
        self._limit_bytes = math.inf

    def check_if_due(self) -> None:
        """Read the service's rights and the result topic's size limit, and create the outbox topic."""
        if self._check_age.expired:
            self._check_age = Deadline(_CHECK_S)
            self._outbox.check()
            self.problem = self._obstacle()
            sink, name = self._query.sink.topic, "max.message.bytes"
            settings, _ = topic_configs(self._cluster, [sink], Deadline(TIMEOUT_S), [name])
            self._limit_bytes = next((int(one.value) for one in settings.get(sink, ()) if one.value), math.inf)

    def trim_if_due(self) -> None:
        """Delete the finished steps in the outbox topic of a query that has no further results."""
        if self._needs_trim and self._idle_age.expired and self._outbox.topic_id:
            input_partitions(self._cluster, self._query, Deadline(TIMEOUT_S))  # the commit would wait for a deleted one
            self._needs_trim, self._trim_age = False, Deadline(0.0)
            with self._trimming():
                self._committer.mark_pending(None)

    @contextmanager
    def _trimming(self) -> Iterator[None]:
        """Delete the outbox topic's present records every few seconds, after a commit that makes them needless. The
        commit also shows that none of them is a successor's."""
        held = self._outbox.offsets() if self._trim_age.expired else None
        yield
        if held is not None:
            self._trim_age = Deadline(_TRIM_S)
            if held.first < held.end:
                self._outbox.delete_before(held.end)

    def _obstacle(self) -> QueryProblem | None:
        effect, sink = f"the query's results have transaction markers, so {SKIP_AT_CLOSE}", self._query.sink.topic
        if self._outbox.topic_id is None:
            advice = self._outbox.problem.advice if self._outbox.problem else "create that topic"
            return QueryProblem(f"{effect}: the service cannot use topic {self._outbox.name}", advice)
        allowed = topic_operations(self._cluster, [sink, self._outbox.name], Deadline(TIMEOUT_S))
        principal = self._cluster.client.principal or "PRINCIPAL"
        if _lacks(allowed[sink], AclOperation.READ):
            grant = Command(t"acl grant --principal {principal} --operation read --topic {sink}")
            return QueryProblem(
                f"{effect}: the service needs Read on topic {sink}", f"an administrator runs {named(grant)}"
            )
        if _lacks(allowed[sink], AclOperation.ALTER) and not _lacks(allowed[self._outbox.name], AclOperation.ALTER):
            reason = (
                f"topic {self._outbox.name} allows the service more than topic {sink} does, so it may be open to all"
            )
            advice = f"give its prefix only the service's rights, with {named(changelog_grant(principal))}"
            return QueryProblem(f"{effect}: {reason}", advice)
        return None

    def commit(
        self, checkpoint: QueryCheckpoint, records: Sequence[NewRecord], entry: bytes, changelog: Sequence[NewRecord]
    ) -> None:
        """Write a step's results, and commit the step. `changelog`: the records of its `entry`."""
        if not records or self.problem:
            self._committer.commit(checkpoint, records, changelog)
            return
        sink, count, time_ms = self._query.sink, self._committer.check_results(checkpoint), now_ms()
        chosen = {key: topic_partition(sink, key, count) for key in {record.key for record in records}}
        partitions = {key: checkpoint.step % count if number is None else number for key, number in chosen.items()}
        results: dict[int, list[NewRecord]] = {number: [] for number in partitions.values()}
        for record in records:
            results[partitions[record.key]].append(
                record._replace(timestamp=time_ms) if record.timestamp < 0 else record
            )
        self._has_begun = False
        self._write(checkpoint, entry, results)
        self._committer.commit(checkpoint, (), changelog)

    def finish(self, committed: QueryCheckpoint | None) -> QueryCheckpoint | None:
        """Write the missing results of the checkpoint's pending step, if it has one, and commit that step. Returns the
        committed checkpoint. Raises QueryFailed if the outbox topic has lost the step."""
        if committed is None or committed.pending is None:
            return committed
        self._committer.check_sink(committed)
        self._outbox.check(creates=False)
        stored = self._outbox.last_entry(committed.pending, committed.step + 1)
        step = PendingStep.decode(stored) if stored else None
        if step is None or step.checkpoint.previous != committed.token:
            raise QueryFailed(
                f"topic {self._outbox.name} has lost the query's last results, of which some may be missing"
            )
        self._has_begun = step.has_begun
        self._write(step.checkpoint, step.entry, self._missing(step), step)
        changelog = ChangelogTopic(self._cluster, self._query, self._lifetime)
        changelog.check(creates=False)
        is_kept = step.entry and step.checkpoint.changelog and step.checkpoint.changelog.topic_id == changelog.topic_id
        self._committer.commit(
            step.checkpoint, (), changelog.records(step.checkpoint.step, step.entry) if is_kept else ()
        )
        return step.checkpoint

    def _missing(self, step: PendingStep) -> dict[int, list[NewRecord]]:
        """Return the step's results that the topic lacks, and have the lanes continue their intents."""
        sink, missing = self._query.sink.topic, {}
        intents = {(sink, number): intent for number, (intent, _) in step.results.items()}
        for (_, number), written in await_written(self._cluster, intents, Deadline(TIMEOUT_S)).items():
            for sentence in written.doubts(partition_text((sink, number))):
                self._cluster.warn_operator(sentence)
            intent, data = step.results[number]
            lane = self._lanes[number] = ExactLane((sink, number), self._cluster.topic_ids[sink])
            lane.continue_intent(intent._replace(sequence=intent.sequence + written.count))
            self._has_begun |= written.count > 0
            if not written.is_complete:
                missing[number] = _records(data)[written.count :]
        return missing

    def _write(
        self,
        checkpoint: QueryCheckpoint,
        entry: bytes,
        results: Mapping[int, Sequence[NewRecord]],
        earlier: PendingStep | None = None,
    ) -> None:
        """Commit a pending step, and append its results. `earlier`: the step as an earlier run has left it."""
        if not results:
            return
        lanes = self._lanes_of(results)
        step = self._announce(checkpoint, entry, results)
        first = max(lanes.values(), key=_risk)
        refused = self._send({first: 1}) or self._send({lane: len(lane.queue) for lane in lanes.values()})
        if refused is None:
            return
        self.reset()
        if refused.code in CONFLICTS and earlier is not None:
            missing, number = self._missing(step), refused.lane.partition[1]
            if len(missing.get(number, ())) == len(results[number]):  # the partition has lost the producer's records
                del self._lanes[number]
            self._write(checkpoint, entry, missing)
            return
        if refused.code in REFUSALS and not (self._has_begun or refused.lane.in_doubt):
            self._committer.mark_pending(None)
        place = refused.lane.partition
        raise refusal(partition_text(place), refused.code, refused.message, name=place[0])

    def _announce(
        self, checkpoint: QueryCheckpoint, entry: bytes, results: Mapping[int, Sequence[NewRecord]]
    ) -> PendingStep:
        """Queue the results in their lanes, and commit the pending step. Raises for a record that is known to be too
        large."""
        pending = {}
        for number, records in results.items():
            lane, batches = self._lanes[number], list(encoded_batches(records, BATCH_BYTES))
            pending[number] = (
                Intent(*lane.identity, lane.sequence, lane.offset, len(records)),
                b"".join(one.data for one in batches),
            )
            for batch in batches:
                self.enqueue(lane, batch)
        large = (batch for lane in self._lanes.values() for batch in lane.queue if batch.size_bytes > self._limit_bytes)
        if any(len(build_batch([max(_records(batch.data), key=record_bytes)])) > self._limit_bytes for batch in large):
            raise refusal(f"topic {self._query.sink.topic}", errors.MESSAGE_TOO_LARGE, name=self._query.sink.topic)
        step, leased_s = PendingStep(checkpoint, entry, pending, self._has_begun), boot_time_s()
        with self._trimming():
            parts = self._outbox.records(checkpoint.step, step.encode())
            self._committer.mark_pending(self._outbox.topic_id, self._outbox.name, parts)
        self.lease(leased_s)
        self._needs_trim, self._idle_age = True, Deadline(_TRIM_S)
        return step

    def _lanes_of(self, results: Mapping[int, object]) -> dict[int, ExactLane[EncodedBatch]]:
        sink, deadline = self._query.sink.topic, Deadline(TIMEOUT_S)
        if new := {(sink, number): LATEST for number in results.keys() - self._lanes.keys()}:
            producer = new_producer(self._cluster, deadline)
            for place, end in list_offsets(self._cluster, new, False, deadline).items():
                lane = self._lanes[place[1]] = ExactLane(place, self._cluster.topic_ids[sink])
                lane.continue_intent(Intent(*producer, 0, end, 0))
        return {number: self._lanes[number] for number in results}

    def _send(self, counts: Mapping[ExactLane[EncodedBatch], int]) -> BatchRefused[EncodedBatch] | None:
        """Send so many batches of each lane, and return the first refusal."""
        for lane, count in counts.items():
            lane.announced = count
        try:
            for result in self.results_until(
                lambda: not any(lane.announced for lane in counts), Deadline(TIMEOUT_S), self._renew
            ):
                if not isinstance(result, BatchRefused):
                    self._has_begun = True
                elif result.code in TOO_LARGE and result.lane.queue[0].count > 1 and not result.lane.in_doubt:
                    records = _records(result.lane.queue[0].data)
                    halves = records[: len(records) // 2], records[len(records) // 2 :]
                    self.replace_first(result.lane, [EncodedBatch(build_batch(half), len(half)) for half in halves])
                else:
                    return result
            if self.late:
                self._renew()
        except LogctlError:
            if late := self.late_sentence():
                self._cluster.warn_operator(late)
            raise
        return None

    def _renew(self) -> None:
        leased_s = boot_time_s()
        self._committer.mark_pending(self._outbox.topic_id)
        self.lease(leased_s)


def _lacks(operations: int, operation: AclOperation) -> bool:
    """A negative value means that the broker does not report the authorized operations."""
    return operations >= 0 and not operations >> operation & 1


def _records(batches: bytes | bytearray) -> list[NewRecord]:
    found = (record for batch in iter_batches(batches) for record in read_records(batch))
    return [NewRecord(record.key, record.value, record.headers, record.timestamp) for record in found]


def _risk(lane: ExactLane[EncodedBatch]) -> tuple[int, int]:
    """Return a value that is highest for the lane with a time in the future, or else with the largest records."""
    time_ms = max(read_header(batch.data).max_timestamp for batch in lane.queue)
    return max(time_ms - now_ms() - 60_000, 0), max(batch.size_bytes // batch.count for batch in lane.queue)
