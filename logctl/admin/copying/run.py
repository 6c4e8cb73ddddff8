"""Carries out a copy.

Theory of operation
-------------------
The copy advances from commit to commit. A commit waits for the acknowledgement of every batch, and then stores the next
source offsets and the ledger: in the transaction, or else afterwards. A run first fences the earlier runs with its
transactional id, and only then reads both. No transaction is open while the run yields an event or waits for its rate.
`pace.py` limits the bytes for which a commit waits.

At a refused record, the run commits the records before that record, and stops. If later records of the source partition
have reached other target partitions, the run aborts instead, and copies that partition again up to the refused record.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import suppress
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Event, Progressed, Remains, RunningAction, explained
from logctl.admin.changes.snapshot import BY_STEP
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import (
    NAME_PREFIX,
    UNREADABLE,
    RecordCopy,
    copy_command,
    copy_resource,
    progress_group,
    skipped_advice,
    spans_text,
    targets_text,
    transactional_id_of,
    unreadable_advice,
)
from logctl.admin.copying.checks import check_group, check_topics, known_settings
from logctl.admin.copying.chunks import ChunkMaker, CopyChunk, RefusedRecord, UnexaminedRecord
from logctl.admin.copying.ledger import NO_OFFSET, RETENTION_MS, LeftOut, SentRecords, ledger_of, read_ledger
from logctl.admin.copying.left_out import left_out_of, superseded_since
from logctl.admin.copying.offset_sets import OffsetSet
from logctl.admin.copying.progress import CopyProgress, read_progress, save_progress
from logctl.admin.copying.source import committed_reader, refuse_cancelled, selection_of, source_session
from logctl.admin.copying.writer import CopyWriter
from logctl.admin.listings.wording import counted
from logctl.admin.records.search.selection import FORMAT_ADVICE, RecordSelection, UnexaminedRecords
from logctl.admin.restoring.interim import limit_of
from logctl.client.admin.groups import delete_group
from logctl.client.admin.offsets import alter_offsets, keep_offsets, stable_offsets
from logctl.client.admin.transactions import describe_transactions
from logctl.client.consuming.span_reader import Notice, Portion, PositionMoved
from logctl.client.coordinators import Coordinators, GroupMetadata
from logctl.client.deadline import Deadline, now_ms, wait_for, wait_until
from logctl.client.positions import TopicPartition, ranges
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.rate_limit import RateLimit
from logctl.client.producing.transaction_errors import TransactionAbortable
from logctl.client.producing.transactions import TransactionalProducer, TransactionPhase
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed

_COMMIT_S: Final = 0.5
_ABORT_S: Final = 15.0
_REPEATS_HINT: Final = "add --allow-repeats to copy without transactions"


def run_copy(session: Session, copy: RecordCopy) -> RunningAction:
    if UNREADABLE in session.allowed:
        copy = {**copy, "skips_unreadable": True}
    with source_session(session, copy["source_cluster"]) as source:
        try:
            return (yield from _CopyRun(session, source, copy).events())
        except TransactionAbortable as error:
            raise error.cause from None
        finally:
            session.deadline.renew()


class _CopyRun:
    """By source partition, `_committed` has the stored positions, and `_reached` those of the next commit."""

    def __init__(self, session: Session, source: Session, copy: RecordCopy) -> None:
        self._session, self._source, self._copy, self._deadline = session, source, copy, session.deadline
        self._progress = read_progress(copy) or CopyProgress()
        self._ends = {number: end for number, _, end in copy["spans"]}
        self._committed = {number: first for number, first, _ in copy["spans"]}
        self._total = self._left()
        self._reached: dict[int, int] = {}
        self._unrouted: list[tuple[int, int]] = []
        self._unexamined: list[tuple[int, int, str]] = []
        self._expired: list[tuple[int, int, int]] = []
        self._transaction: TransactionalProducer | None = None
        self._selection: RecordSelection | None = None
        self._ledger_group = ""
        self._ledger: dict[int, SentRecords] = {}
        self._left_out = LeftOut()
        self._superseded = LeftOut().with_places(copy.get("superseded", ()))
        self._copied: dict[int, list[int]] = {}
        """By partition, the offsets that the filters have selected since the last commit."""
        self._count = 0
        self._age = Deadline(_COMMIT_S)

    def events(self) -> RunningAction:
        copy = self._copy
        self._await_targets()
        self._progress.target_ids = check_topics(self._session, self._source, copy)
        if copy["group"]:
            check_group(self._source, copy["group"])
        self._fence()
        self._read_positions()
        self._read_ledger()
        if read_progress(copy) and (letters := superseded_since(self._source, copy, self._committed)):
            self._left_out, self._superseded = (
                self._left_out.with_places(letters),
                self._superseded.with_places(letters),
            )
            self._session.front_end.warn(
                f"{counted(len(letters), 'record')} will not go back, because the same original has a later dead "
                "letter, which the next redrive sends"
            )
        save_progress(copy, self._progress)
        earlier = self._total - self._left()
        try:
            refused = yield from self._copy_up_to(self._ends)
        except BaseException:
            self._abort()
            if done := self._total - self._left():
                progress = f"{done:,} of {counted(self._total, 'offset')}"
                self._session.front_end.note(f"the copy has finished {progress}; repeat the command to continue")
            raise
        self._await_markers()
        self._keep_ledger()
        if refused:
            self._progress.refused = f"{refused.partition}:{refused.offset}"
            save_progress(copy, self._progress)
            raise self._refusal(refused)
        check_topics(self._session, self._source, copy)
        self._delete_temporary_group()
        yield from self._remains()
        return explained(copy_resource(copy), self._sentence(earlier), {BY_STEP: True, "records": self._count})

    def _left(self) -> int:
        return sum(max(0, end - self._committed[number]) for number, end in self._ends.items())

    def _await_targets(self) -> None:
        """Read the targets' metadata, which a broker has only a moment after their creation."""

        def are_known() -> bool:
            return all(
                topic.partitions
                for topic in self._session.cluster.refresh(self._deadline, self._copy["targets"]).topics
            )

        self._deadline.renew()
        wait_for(are_known, f"the cluster did not list {targets_text(self._copy)}", self._deadline)

    def _producer(self, cluster: Cluster) -> TransactionalProducer:
        options = ProduceOptions(timeout_s=self._session.timeout_s)
        return TransactionalProducer(cluster, transactional_id_of(self._copy), options, now_ms)

    def _fence(self) -> None:
        """Abort the open transaction of any run of this copy, and fence that run."""
        if self._copy["repeats_because"]:
            return
        self._transaction = self._producer(self._session.cluster)
        self._deadline.renew()
        try:
            self._transaction.init(self._deadline)
        except LogctlError as error:
            right = f"get Write on the transactional ids with the prefix {NAME_PREFIX}"
            advice = right if isinstance(error, AccessDenied) else error.hint
            error.hint = ", or ".join(filter(None, (advice, _REPEATS_HINT)))
            raise

    def _read_positions(self) -> None:
        """Read where the copy continues. The operator's group outranks the file, because the operator may reset it."""
        copy, name = self._copy, self._copy["source"]
        stored = {int(number): offset for number, offset in self._progress.positions.items()}
        if self._transaction or copy["group"]:
            cluster = (self._session if self._transaction else self._source).cluster
            self._deadline.renew()
            cluster.refresh(self._deadline, [name])
            offsets = stable_offsets(
                cluster, progress_group(copy), [(name, number) for number in self._ends], self._deadline
            )
            for (_, number), (offset, _) in offsets.items():
                stored[number] = offset if copy["group"] else max(offset, stored.get(number, 0))
        self._committed = {number: max(first, stored.get(number, 0)) for number, first in self._committed.items()}
        if copy["group"]:
            self._reached = {number: offset for number, offset in self._committed.items() if number not in stored}
        for number, offset in self._committed.items():
            if copy["skip"] == f"{number}:{offset}":
                self._committed[number] = self._reached[number] = offset + 1
                if [number, offset] not in self._progress.skipped:
                    self._progress.skipped.append([number, offset])

    def _read_ledger(self) -> None:
        copy, name = self._copy, self._copy["source"]
        if "ledger" in copy:
            self._deadline.renew()
            self._ledger_group = ledger_of({**copy, "target_ids": self._progress.target_ids})
            stored = read_ledger(self._session, self._ledger_group, name, self._ends, stable=True)
            held = ranges(self._session.cluster, [(name, number) for number in stored], False, self._deadline)
            self._ledger = {number: entry.since(held[name, number].first) for number, entry in stored.items()}
        self._left_out = left_out_of(self._source, copy, self._ledger)

    def _ledger_after(self, positions: dict[int, int]) -> dict[int, SentRecords]:
        """Return the entries that change with a commit of these positions."""
        entries = {}
        for number, end in positions.items() if self._ledger_group else ():
            places = [*self._unrouted, *(doubt[:2] for doubt in self._unexamined)]
            passed = (offset for partition, offset in places if partition == number)
            unsent, first = OffsetSet.of_each(passed), self._committed[number]
            read = unsent.gaps(first, end := max(first, end))
            if self._selection:
                sent = OffsetSet.of_each(self._copied.get(number, ())).within(first, end)
            else:
                sent = unsent.union(self._superseded.of(number)).gaps(first, end)
            if sent.bounds:
                entries[number] = self._ledger.get(number, SentRecords()).after(self._copy["ledger"], read, sent)
        return entries

    def _commit_of(
        self, entries: dict[int, SentRecords]
    ) -> tuple[dict[TopicPartition, int], dict[TopicPartition, str]]:
        """Return the offsets and the metadata that store these entries."""
        texts = {(self._copy["source"], number): entry.text() for number, entry in entries.items()}
        return dict.fromkeys(texts, NO_OFFSET), texts

    def _keep_ledger(self) -> None:
        """Commit the ledger with its long retention. A cluster that refuses this keeps it as long as any offset."""
        if self._ledger:
            offsets, texts = self._commit_of(self._ledger)
            details = {place: (text, -1) for place, text in texts.items()}
            try:
                keep_offsets(self._session.cluster, self._ledger_group, offsets, details, RETENTION_MS, self._deadline)
            except LogctlError as error:
                self._session.front_end.warn(
                    f"the cluster remembers this copy only for its offsets.retention.minutes: {error.message}"
                )

    def _copy_up_to(self, ends: dict[int, int]) -> Generator[Event, None, RefusedRecord | None]:
        """Copy up to these offsets, or up to a refused record, which is returned."""
        self._await_targets()
        writer, rate = (
            CopyWriter(self._session.cluster, self._transaction, self._deadline),
            RateLimit(self._copy["rate"]),
        )
        clock, left_at_first = Deadline(0), self._left()
        for chunk in self._chunks(ends, writer):
            while chunk.batches and rate.wait_s and not self._deadline.cancelled:
                self._deadline.cancellation.wait(min(rate.wait_s, _COMMIT_S))
            if writer.refused or self._deadline.cancelled:
                break
            self._begin()
            rate.charge(sum(batch.count for _, batch in chunk.batches))
            self._reached[chunk.partition] = chunk.until
            self._unrouted += [(chunk.partition, offset) for offset in chunk.unrouted]
            self._unexamined += [(chunk.partition, *doubt) for doubt in chunk.unexamined]
            self._copied.setdefault(chunk.partition, []).extend(chunk.copied)
            writer.write(chunk)
            if (self._age.expired or rate.wait_s) and self._commit(writer):
                left = self._left()
                left_s = clock.elapsed_s * left / max(1, left_at_first - left)
                yield Progressed("offset", self._total - left, self._total, left_s=left_s, is_local=True)
        is_committed = self._commit(writer)
        refuse_cancelled(self._session)
        refused = min(writer.refused, key=lambda record: record[:2], default=None)
        if refused and (not is_committed or self._committed[refused.partition] < refused.offset):
            self._forget_uncommitted()
            self._fence()
            self._read_positions()
            return (yield from self._copy_up_to({refused.partition: refused.offset})) or refused
        return refused

    def _chunks(self, ends: dict[int, int], writer: CopyWriter) -> Iterator[CopyChunk]:
        copy, source = self._copy, self._source
        settings = known_settings(self._session, copy["targets"])
        limits = {name: limit_of(known.values, "max.message.bytes") for name, known in settings.items()}
        self._selection = selection_of(source, copy)
        maker = ChunkMaker(copy, self._selection, limits, writer.pace, self._left_out)
        maker.source = source.target
        spans = self._left_out.shortened((number, self._committed[number], end) for number, end in ends.items())
        yield from (CopyChunk(number, first) for number, first, _ in spans if first > self._committed[number])
        reader = committed_reader(source, copy["source"], spans)

        def commit_while_waiting() -> None:
            if self._deadline.cancelled or self._age.elapsed_s > 4 * _COMMIT_S:
                self._commit(writer)
            refuse_cancelled(source)

        reader.on_turn = commit_while_waiting
        for event in reader.events():
            if isinstance(event, Portion):
                yield from maker.chunks(event)
            elif isinstance(event, PositionMoved | Notice):
                self._session.cluster.warn_operator(event.sentence)
            if isinstance(event, PositionMoved):
                number = event.place[1]
                until = min(event.offset, ends[number])
                self._expired.append((number, self._reached.get(number, self._committed[number]), until))
                yield CopyChunk(number, until)

    def _begin(self) -> None:
        if self._transaction and self._transaction.state is TransactionPhase.READY:
            self._transaction.begin()

    def _commit(self, writer: CopyWriter) -> bool:
        """Store the positions. Returns False instead if the transaction has records from behind a refused record."""
        writer.flush()
        self._deadline.renew()
        if self._transaction and any(writer.written.get(number, 0) > first for number, first in writer.dropped.items()):
            return False
        if self._reached:
            self._store(self._reached | writer.dropped)
        self._count, writer.count = self._count + writer.count, 0
        self._age = Deadline(_COMMIT_S)
        return True

    def _store(self, positions: dict[int, int]) -> None:
        copy, progress = self._copy, self._progress
        offsets = {(copy["source"], number): offset for number, offset in positions.items()}
        entries, deadline = self._ledger_after(positions), Deadline(self._session.timeout_s)
        marks, texts = self._commit_of(entries)
        if self._transaction:
            self._begin()
            self._transaction.send_offsets(GroupMetadata(progress_group(copy)), offsets)
            self._transaction.send_offsets(GroupMetadata(self._ledger_group), marks, texts)
            self._transaction.commit()
        else:
            coordinators, details = Coordinators(self._source.cluster), {at: (text, -1) for at, text in texts.items()}
            if marks and (error := alter_offsets(coordinators, self._ledger_group, None, marks, deadline, details)):
                raise error
            if copy["group"] and (error := alter_offsets(coordinators, copy["group"], None, offsets, deadline)):
                raise error
        self._ledger |= entries
        self._committed |= positions
        progress.positions = {str(number): offset for number, offset in self._committed.items()}
        progress.unrouted += sum(offset < self._committed[number] for number, offset in self._unrouted)
        progress.expired += sum(end - first for number, first, end in self._expired if end <= self._committed[number])
        unexamined = UnexaminedRecords(progress.unexamined, progress.unexamined_examples)
        for number, offset, reason in self._unexamined:
            if offset < self._committed[number]:
                unexamined.add(copy["source"], number, offset, reason)
        progress.unexamined, progress.unexamined_examples = unexamined.count, unexamined.examples
        self._forget_uncommitted()
        save_progress(copy, progress)

    def _forget_uncommitted(self) -> None:
        self._reached, self._copied, self._unrouted, self._expired, self._unexamined = {}, {}, [], [], []

    def _abort(self) -> None:
        """End an open transaction, which would hold up the target's consumers until its timeout. This takes new
        connections, because Ctrl-C may have interrupted a request."""
        if self._transaction and self._transaction.state not in (TransactionPhase.READY, TransactionPhase.FENCED):
            with suppress(LogctlError), self._session.connection_settings.client() as client:
                self._producer(Cluster(client)).init(Deadline(_ABORT_S))

    def _await_markers(self) -> None:
        """Wait until the partitions have the last commit, which the coordinator confirms before it writes markers."""
        cluster, ids = self._session.cluster, [transactional_id_of(self._copy)]

        def is_complete() -> bool:
            described = describe_transactions(cluster, ids, self._deadline).transactions
            return not any(transaction.state.startswith("Prepare") for transaction in described)

        if self._transaction and cluster.offers("DescribeTransactions"):
            wait_until(is_complete, self._deadline, 0.005, checks_at_end=False)
        self._deadline.renew()

    def _delete_temporary_group(self) -> None:
        if not self._transaction or self._copy["group"]:
            return
        self._progress.positions = {str(number): offset for number, offset in self._committed.items()}
        save_progress(self._copy, self._progress)
        group = progress_group(self._copy)
        if error := delete_group(Coordinators(self._session.cluster), group, self._deadline):
            self._session.front_end.note(f"the temporary group stays until its offsets expire: {error.message}")

    def _remains(self) -> Iterator[Remains]:
        name, progress = self._copy["source"], self._progress
        if progress.expired:
            message = (
                f"{counted(progress.expired, 'offset')} of topic {name} had been deleted before the copy read them"
            )
            yield self._unmet(warning("records-not-copied", message, topic=name, offsets=progress.expired))
        if progress.skipped:
            message = f"skipped {counted(len(progress.skipped), 'refused record')} of topic {name}"
            advice = skipped_advice(self._session, self._copy, progress.skipped)
            yield Remains(warning("records-skipped", message, advice, topic=name, records=len(progress.skipped)))
        if progress.unexamined:
            message = UnexaminedRecords(progress.unexamined, progress.unexamined_examples).sentence()
            found = warning("records-not-examined", message, FORMAT_ADVICE, topic=name, records=progress.unexamined)
            yield self._unmet(found)
        if progress.unrouted:
            message = f"left out {counted(progress.unrouted, 'record')} of topic {name} without a usable origin"
            advice = "to copy such records, select them and name a target"
            yield self._unmet(warning("records-without-origin", message, advice, topic=name, records=progress.unrouted))

    def _unmet(self, consequence: Consequence) -> Remains:
        return Remains(consequence, fails=consequence.kind not in self._session.allowed)

    def _sentence(self, earlier: int) -> str:
        copy = self._copy
        parts = [f"copied {counted(self._count, 'record')} of topic {copy['source']} to {targets_text(copy)}"]
        if self._count and copy["to_origin"] and copy["keeps_timestamps"]:
            parts.append("the records stand at the end with their old timestamps, so look with --from -N, not a time")
        if earlier:
            parts.append(f"earlier runs had finished {counted(earlier, 'offset')}")
            if copy["group"]:
                parts.append("records written since the copy began wait for the next run")
        if any(copy["filters"].values()):
            searched = copy.get("searched") or "the filters"
            is_empty = not (self._count or earlier or self._left_out.shared(copy["spans"]))
            parts.append(f"no record matches {searched}" if is_empty else f"searched for {searched}")
            if self._selection is not None:
                parts += self._selection.result_notes(not is_empty)
            parts.append(f"offsets read: {spans_text(copy)}")
            if copy["group"]:
                parts.append(f"group {copy['group']} has also moved past the records that do not match")
        return "; ".join(parts)

    def _refusal(self, refused: RefusedRecord) -> LogctlError:
        (partition, offset, cause), name = refused, self._copy["source"]
        command = copy_command(self._session, self._copy["given"], skip_record=self._progress.refused)
        skip = f"to leave the record out, run `{command}`"
        hint = f"change the target's settings, and repeat the command to continue; {skip}"
        error = OperationFailed(
            f"the copy stopped after {counted(self._count, 'record')}, at topic {name}, partition {partition}, "
            f"offset {offset}: {cause.message}",
            unreadable_advice(self._session, self._copy["given"]) if isinstance(cause, UnexaminedRecord) else hint,
        )
        error.kafka_name, error.kafka_message = cause.kafka_name, cause.kafka_message
        return error
