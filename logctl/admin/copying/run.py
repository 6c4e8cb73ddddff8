"""Carries out a copy.

Theory of operation
-------------------
The copy advances in rounds. A commit waits for the acknowledgement of one round's batches, and then stores the source
offsets behind them, the ledger, and the intent for the next round (`intent.py`). The batches themselves are in no
transaction. A run first fences the earlier runs with its transactional id, and only then reads all three. A copy
without transactions has no intent, so the next run repeats its last round.

At a refused record, the run stores the position of that record, and stops. Later records that have reached other target
partitions stay in the intent, so the next run leaves them out.
"""

from __future__ import annotations

from bisect import bisect_left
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
from logctl.admin.copying.intent import (
    CopyIntent,
    intent_group,
    lease_left_s,
    owner_of,
    pages_of,
    read_intent,
    selection_digest,
    stopped_run,
)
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
from logctl.client.producing.exact_writer import new_producer, next_epoch
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.rate_limit import RateLimit
from logctl.client.producing.transaction_errors import TransactionAbortable
from logctl.client.producing.transactions import TransactionalProducer, TransactionPhase
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.common.system.clocks import boot_time_s

_COMMIT_S: Final = 0.5
_ABORT_S: Final = 15.0
_REPEATS_HINT: Final = "add --allow-repeats, with which records may repeat after an interruption"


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
    """By source partition, `_committed` has the stored positions, `_announced` those behind the round that
    is being sent, and `_reached` those behind the next round."""

    _writer: CopyWriter

    def __init__(self, session: Session, source: Session, copy: RecordCopy) -> None:
        self._session, self._source, self._copy, self._deadline = session, source, copy, session.deadline
        self._progress = read_progress(copy) or CopyProgress()
        self._ends = {number: end for number, _, end in copy["spans"]}
        self._committed = {number: first for number, first, _ in copy["spans"]}
        self._total = self._left()
        self._announced: dict[int, int] = {}
        self._reached: dict[int, int] = {}
        self._earlier: CopyIntent | None = None
        self._intent_pages = 0
        self._unrouted: list[tuple[int, int]] = []
        self._unexamined: list[tuple[int, int, str]] = []
        self._expired: list[tuple[int, int, int]] = []
        self._transaction: TransactionalProducer | None = None
        self._selection: RecordSelection | None = None
        self._ledger_group = ""
        self._ledger: dict[int, SentRecords] = {}
        self._unstored: dict[int, SentRecords] = {}
        """The ledger's entries from a stopped run's intent, until the first commit replaces that intent."""
        self._left_out = LeftOut()
        self._superseded = LeftOut().with_places(copy.get("superseded", ()))
        self._copied: dict[int, list[int]] = {}
        """By partition, the offsets that the filters have selected since the last commit."""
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
        self._take_over()
        self._left_out = left_out_of(self._source, copy, self._ledger)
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
        earlier = self._total - self._left(), sum(span.records for _, span in self._writer.sent)
        try:
            refused = yield from self._copy_records()
        except BaseException:
            self._abort()
            if late := self._writer.late_sentence():
                self._session.front_end.warn(late)
            if done := self._total - self._left():
                progress = f"{done:,} of {counted(self._total, 'offset')}"
                self._session.front_end.note(
                    f"the copy has finished at least {progress}; repeat the command to continue"
                )
            raise
        self._await_markers()
        self._keep_ledger()
        if refused:
            self._progress.refused = f"{refused.partition}:{refused.offset}"
            save_progress(copy, self._progress)
            raise self._refusal(refused)
        check_topics(self._session, self._source, copy)
        self._delete_temporary_groups()
        yield from self._remains()
        return explained(copy_resource(copy), self._sentence(*earlier), {BY_STEP: True, "records": self._writer.count})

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

    def _take_over(self) -> None:
        """Make the writer, which leaves out what a stopped run has sent, and fences that run's batches."""
        session, copy = self._session, self._copy
        self._deadline.renew()
        intent, text = read_intent(session, copy, self._progress.intent) if self._transaction else (None, "")
        is_local = text in ("", self._progress.intent)
        stopped = intent and stopped_run(session, copy, intent, lease_left_s(intent, is_local=is_local))
        self._await_targets()
        # Without the cluster's text, another machine may have used further epochs.
        producer = next_epoch(intent.producer) if intent and stopped and text else None
        producer = producer or new_producer(session.cluster, self._deadline)
        self._writer = CopyWriter(session.cluster, producer, self._deadline, lambda: self._store({}))
        self._earlier, self._intent_pages = intent, len(pages_of(text)) if text else 0
        if stopped:
            self._writer.sent, self._writer.ends, self._unstored = stopped
            self._ledger |= stopped.ledger

    def _search_again(self, refusal: LogctlError) -> None:
        """Add the batches that the stopped run has written since the search. Raises `refusal` if there are none."""
        writer = self._writer
        stopped = self._earlier and stopped_run(self._session, self._copy, self._earlier, 0.0)
        if not stopped or stopped.ends == writer.ends:
            raise refusal
        writer.sent, writer.ends = list({*writer.sent, *stopped.sent}), stopped.ends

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

    def _copy_records(self) -> Generator[Event, None, RefusedRecord | None]:
        """Copy up to the ends, or up to a refused record, which is returned."""
        writer, rate, last_refused = self._writer, RateLimit(self._copy["rate"]), None
        clock, shown, left_at_first = Deadline(0), Deadline(_COMMIT_S), self._left()
        for chunk in self._chunks():
            while chunk.batches and rate.wait_s and not self._deadline.cancelled:
                self._deadline.cancellation.wait(min(rate.wait_s, _COMMIT_S))
            if writer.is_stopped or self._deadline.cancelled:
                break
            rate.charge(sum(batch.count for _, batch in chunk.batches))
            self._reached[chunk.partition] = chunk.until
            self._unrouted += [(chunk.partition, offset) for offset in chunk.unrouted]
            self._unexamined += [(chunk.partition, *doubt) for doubt in chunk.unexamined]
            self._copied.setdefault(chunk.partition, []).extend(chunk.copied)
            writer.write(chunk)
            if last_refused := chunk.refused:
                break
            if rate.wait_s:
                self._commit_all()
            elif writer.is_round_full or self._age.expired:
                self._commit()
            if (shown.expired or rate.wait_s) and (left := self._left()) < left_at_first:
                shown, left_s = Deadline(_COMMIT_S), clock.elapsed_s * left / (left_at_first - left)
                yield Progressed("offset", self._total - left, self._total, left_s=left_s, is_local=True)
        self._commit_all()
        refuse_cancelled(self._session)
        if writer.overtaken and not writer.refused:
            writer.overtaken, self._copied, self._unrouted, self._expired, self._unexamined = None, {}, [], [], []
            return (yield from self._copy_records())
        return min(writer.refused, key=lambda record: record[:2], default=last_refused)

    def _chunks(self) -> Iterator[CopyChunk]:
        ends, writer = self._ends, self._writer
        copy, source = self._copy, self._source
        settings = known_settings(self._session, copy["targets"])
        limits = {name: limit_of(known.values, "max.message.bytes") for name, known in settings.items()}
        self._selection = selection_of(source, copy)
        maker = ChunkMaker(copy, self._selection, limits, writer.pace, self._left_out, writer.sent)
        maker.source = source.target
        spans = self._left_out.shortened((number, self._committed[number], end) for number, end in ends.items())
        yield from (CopyChunk(number, first) for number, first, _ in spans if first > self._committed[number])
        reader = committed_reader(source, copy["source"], spans)

        def commit_while_waiting() -> None:
            if self._deadline.cancelled or self._age.elapsed_s > 4 * _COMMIT_S:
                self._commit_all()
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
                self._expired.append((number, (self._committed | self._announced | self._reached)[number], until))
                yield CopyChunk(number, until)

    def _commit(self) -> None:
        """Finish the present round, and begin the next round unless a refusal or a cancellation ends the run."""
        writer = self._writer
        writer.flush()
        self._deadline.renew()
        if writer.overtaken and writer.dropped:
            self._search_again(writer.overtaken)
        positions = self._announced | writer.dropped
        is_last = writer.is_stopped or self._deadline.cancelled
        self._announced, self._reached, writer.dropped = {} if is_last else self._reached, {}, {}
        if is_last:
            writer.discard_next()
        writer.announce()
        if positions or self._announced:
            self._store(positions)
        writer.dispatch()
        self._age = Deadline(_COMMIT_S)

    def _commit_all(self) -> None:
        """Send all that was read, and store the positions behind it."""
        self._commit()
        self._commit()

    def _intent_text(self, positions: dict[int, int]) -> str:
        copy, writer, reached = self._copy, self._writer, self._committed | positions
        writer.sent = [(place, span) for place, span in writer.sent if span.end > reached.get(span.number, span.end)]
        ids = self._progress.target_ids
        targets = {name: (ids.get(name, ""), target["partitions"]) for name, target in copy["targets"].items()}
        head = owner_of(copy), selection_digest(copy), targets, now_ms(), writer.producer
        written = positions | self._announced
        is_covered = not writer.dropped and all(span.end <= written.get(span.number, 0) for _, span in writer.sent)
        ledger = {number: entry.text() for number, entry in self._ledger_after(written).items()} if is_covered else {}
        return CopyIntent(*head, writer.announced(), writer.sent, ledger).text() if self._transaction else ""

    def _store(self, positions: dict[int, int]) -> None:
        """Commit these positions, and the intent for the writer's batches."""
        copy, progress, leased_s = self._copy, self._progress, boot_time_s()
        intent = self._intent_text(positions)
        offsets = {(copy["source"], number): offset for number, offset in positions.items()}
        entries, deadline = self._unstored | self._ledger_after(positions), Deadline(self._session.timeout_s)
        marks, texts = self._commit_of(entries)
        if self._transaction:
            self._transaction.begin()
            self._transaction.send_offsets(GroupMetadata(progress_group(copy)), offsets)
            self._transaction.send_offsets(GroupMetadata(self._ledger_group), marks, texts)
            for number, page in enumerate(pages := pages_of(intent)):
                place, group = (copy["source"], 0), GroupMetadata(intent_group(copy, number))
                self._transaction.send_offsets(group, {place: NO_OFFSET}, {place: page})
            self._transaction.commit()
            self._intent_pages = max(self._intent_pages, len(pages))
        else:
            coordinators, details = Coordinators(self._source.cluster), {at: (text, -1) for at, text in texts.items()}
            if marks and (error := alter_offsets(coordinators, self._ledger_group, None, marks, deadline, details)):
                raise error
            if (
                copy["group"]
                and offsets
                and (error := alter_offsets(coordinators, copy["group"], None, offsets, deadline))
            ):
                raise error
        self._ledger, self._unstored = self._ledger | entries, {}
        self._committed |= positions
        self._writer.lease(leased_s)
        progress.intent = intent
        progress.positions = {str(number): offset for number, offset in self._committed.items()}
        progress.unrouted += sum(offset < self._committed[number] for number, offset in self._unrouted)
        progress.expired += sum(end - first for number, first, end in self._expired if end <= self._committed[number])
        unexamined = UnexaminedRecords(progress.unexamined, progress.unexamined_examples)
        for number, offset, reason in self._unexamined:
            if offset < self._committed[number]:
                unexamined.add(copy["source"], number, offset, reason)
        progress.unexamined, progress.unexamined_examples = unexamined.count, unexamined.examples
        self._forget_committed()
        save_progress(copy, progress)

    def _forget_committed(self) -> None:
        done = self._committed
        self._copied = {
            number: offsets[bisect_left(offsets, done[number]) :] for number, offsets in self._copied.items()
        }
        self._unrouted = [entry for entry in self._unrouted if entry[1] >= done[entry[0]]]
        self._unexamined = [entry for entry in self._unexamined if entry[1] >= done[entry[0]]]
        self._expired = [entry for entry in self._expired if entry[2] > done[entry[0]]]

    def _abort(self) -> None:
        """End an open transaction, which would hold back the group's offsets until its timeout. This takes new
        connections, because Ctrl-C may have interrupted a request."""
        if self._transaction and self._transaction.state not in (TransactionPhase.READY, TransactionPhase.FENCED):
            with suppress(LogctlError), self._session.connection_settings.client() as client:
                self._producer(Cluster(client)).init(Deadline(_ABORT_S))

    def _await_markers(self) -> None:
        """Wait until the groups have the last commit, which the coordinator confirms before it writes markers."""
        cluster, ids = self._session.cluster, [transactional_id_of(self._copy)]

        def is_complete() -> bool:
            described = describe_transactions(cluster, ids, self._deadline).transactions
            return not any(transaction.state.startswith("Prepare") for transaction in described)

        if self._transaction and cluster.offers("DescribeTransactions"):
            wait_until(is_complete, self._deadline, 0.005, checks_at_end=False)
        self._deadline.renew()

    def _delete_temporary_groups(self) -> None:
        for page in range(self._intent_pages):  # a group that stays has no intent, and expires
            delete_group(Coordinators(self._session.cluster), intent_group(self._copy, page), self._deadline)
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

    def _sentence(self, earlier: int, earlier_sent: int) -> str:
        """`earlier`: the offsets that earlier runs have finished. `earlier_sent`: their records behind those."""
        copy = self._copy
        parts = [f"copied {counted(self._writer.count, 'record')} of topic {copy['source']} to {targets_text(copy)}"]
        if self._writer.count and copy["to_origin"] and copy["keeps_timestamps"]:
            parts.append("the records stand at the end with their old timestamps, so look with --from -N, not a time")
        if earlier or earlier_sent:
            more = f", and sent {counted(earlier_sent, 'further record')}" if earlier_sent else ""
            parts.append(f"earlier runs had finished {counted(earlier, 'offset')}{more}")
            if copy["group"]:
                parts.append("records written since the copy began wait for the next run")
        if any(copy["filters"].values()):
            searched = copy.get("searched") or "the filters"
            is_empty = not (self._writer.count or earlier or self._left_out.shared(copy["spans"]))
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
            f"the copy stopped after {counted(self._writer.count, 'record')}, at topic {name}, partition {partition}, "
            f"offset {offset}: {cause.message}",
            unreadable_advice(self._session, self._copy["given"]) if isinstance(cause, UnexaminedRecord) else hint,
        )
        error.kafka_name, error.kafka_message = cause.kafka_name, cause.kafka_message
        return error
