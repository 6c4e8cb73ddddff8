"""The action of `tier restore`. It compares the records of all partitions before it writes to any."""

from __future__ import annotations

import time
from collections.abc import Generator, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Event, Outcomes, Progressed, RunningAction, explained
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.batches import PlainBatch
from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.interim import KEPT_SETTINGS, limit_of
from logctl.admin.restoring.other_producers import refuse_new_records
from logctl.admin.restoring.read_back import SettingsWatch, check_offsets
from logctl.admin.restoring.target import TargetRecords, awaited_topic, end_offsets, other_records, restored_resource
from logctl.admin.restoring.writer import PartitionAppender
from logctl.admin.tier.restore_batches import SEGMENTS_DAMAGED, SKIP_HINT, RestoredBatches
from logctl.admin.tier.restore_selection import PartitionSelection, select_records
from logctl.admin.tier.restore_target import RestoreCheckpoint, RestorePosition
from logctl.admin.tier.store_access import open_named_store
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import ranges
from logctl.client.producing.exact_writer import relocating_producer
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, Declined, LogctlError, OperationFailed, StalePlan
from logctl.tier.objects import topic_folder, topic_of_folder

_PROGRESS_S: Final = 0.2
_CHECKPOINT_BYTES: Final = 16 << 20
_REPEAT_HINT: Final = "repeat the command: the restore continues after the records already restored"


class CopyArguments(TypedDict):
    name: str
    url: str
    store_settings: dict[str, str]
    folder: str
    partitions: dict[str, dict[str, Any]]  # by number: newest and offsets
    skip_damaged: bool
    lost_offsets: int
    unknown_ends: int
    has_faults: bool


def lacking_settings(configs: Mapping[str, str], selections: Sequence[PartitionSelection]) -> list[str]:
    """Return the settings that a topic needs in place of its own to keep the selected records unchanged."""
    times_ms = [part.copies[0].segment.max_timestamp_ms for one in selections for part in one.ranges]
    age_ms = max((now_ms() - time_ms for time_ms in times_ms if time_ms >= 0), default=0)
    least = {"retention.ms": age_ms, "retention.bytes": max((one.size_bytes for one in selections), default=0)}
    return [
        f"{name}={value}" + (f" (or above {least[name]})" if name in least else "")
        for name, value in KEPT_SETTINGS.items()
        if configs.get(name) != value
        and not (name in least and name in configs and limit_of(configs, name) > least[name])
    ]


def check_target(topic: Topic, folder: str, selections: Sequence[PartitionSelection]) -> None:
    """Raises Declined for an existing topic that cannot take the records."""
    hint = "restore into a new topic with --as NAME"
    if topic.internal:
        raise Declined(f"cannot restore into topic {topic.name}, which is an internal topic", hint)
    if folder == topic_folder(topic.name, topic.topic_id):
        raise Declined(f"cannot restore into topic {topic.name}, which is the source of the segments to restore", hint)
    if len(topic.partitions) < (partitions := selections[-1].number + 1):
        has = counted(len(topic.partitions), "partition")
        raise Declined(f"topic {topic.name} exists with {has}, but the restore needs {partitions} partitions", hint)
    if lacking := lacking_settings(topic.configs or {}, selections):
        raise Declined(
            f"topic {topic.name} must have {', '.join(lacking)} to keep restored records unchanged",
            f"{hint}, or restore into an empty topic that you create with {', '.join(lacking)}",
        )


def refuse_faults(selections: Sequence[PartitionSelection]) -> None:
    if faults := [fault for selection in selections for fault in selection.faults]:
        more = f"; and {counted(len(faults) - 5, 'more fault')}" if len(faults) > 5 else ""
        raise OperationFailed("; ".join(faults[:5]) + more, SKIP_HINT)


class _Resumption(NamedTuple):
    """Where writing begins: behind `written` records of the range at `position`."""

    position: RestorePosition
    written: int = 0


class _RestoreRun:
    def __init__(self, cluster: Cluster, arguments: CopyArguments, deadline: Deadline) -> None:
        self._cluster = cluster
        self._deadline = deadline
        self._topic = str(arguments["name"])
        self._folder = str(arguments["folder"])
        self._planned = {int(number): dict(planned) for number, planned in arguments["partitions"].items()}
        self._skips_damage = bool(arguments["skip_damaged"])
        self._lost_offsets, self._unknown_ends = int(arguments["lost_offsets"]), int(arguments["unknown_ends"])
        self._has_faults = bool(arguments["has_faults"])
        self._sources: list[RestoredBatches] = []
        if topic_of_folder(self._folder) is None or not self._planned:
            raise ValueError("the restore plan names no topic folder in the remote store, or no partitions to restore")
        self._store = open_named_store(arguments["url"], arguments["store_settings"])
        self._topic_id = bytes(16)
        self._skipped: dict[str, None] = {}
        self._done_partitions = self._done_bytes = self._total_bytes = 0
        self._began_s = self._shown_s = time.monotonic()
        self._began_bytes = 0
        self._watch: SettingsWatch | None = None

    def events(self) -> RunningAction:
        resource = restored_resource(self._topic)
        guard = RestoreGuard(self._cluster, self._topic, self._deadline)
        try:
            sentence = yield from self._restore(guard)
        except KeyboardInterrupt, GeneratorExit:
            guard.interrupted(is_unfinished=True)
            raise
        except LogctlError as error:
            failure = Cancelled("the restore from remote storage was cancelled") if self._deadline.cancelled else error
            failure.hint = failure.hint or _REPEAT_HINT
            if self._watch:
                self._watch.explain(failure)
            return {resource: guard.stopped(failure)}
        finally:
            self._deadline.renew()
        return explained(resource, sentence, {BY_STEP: True})

    def _restore(self, guard: RestoreGuard) -> Generator[Event, None, str]:
        guard.resume()
        selections = self._selections()
        self._total_bytes = sum(selection.size_bytes for selection in selections)
        ends = end_offsets(self._cluster, self._target(selections), self._deadline)
        for number in ends.keys() - self._planned.keys():
            if ends[number]:
                detail = "the store has no records for this partition, so the partition must be empty"
                raise other_records((self._topic, number), detail)
        stable = ranges(self._cluster, [(self._topic, number) for number in ends], True, self._deadline)
        ends = {number: min(end, stable[self._topic, number].end) for number, end in ends.items()}
        resumptions = {}
        for selection in selections:
            resumptions[selection.number] = yield from self._compare(selection, ends[selection.number])
        total = found = sum(resumption.position.records + resumption.written for resumption in resumptions.values())
        guard.close()
        topic = self._target(selections)
        self._watch = SettingsWatch(self._cluster, topic, self._deadline)
        self._began_s, self._began_bytes = time.monotonic(), self._done_bytes
        for selection in selections:
            number = selection.number
            appender = yield from self._write(guard, selection, resumptions[number], ends[number])
            total, ends[number] = total + appender.count, appender.end_offset
            self._done_partitions += 1
        written = {number: (0, end) for number, end in ends.items()}
        check_offsets(self._cluster, topic, written, self._deadline, may_expire=False)
        self._watch.check()
        self._watch = None
        if len(awaited_topic(self._cluster, self._topic, self._deadline).partitions) != len(ends):
            raise OperationFailed(
                f"another client changed topic {self._topic} during the restore: its partitions are unexpected",
                "use --as NAME to restore the records into a topic that no producer writes to",
            )
        refuse_new_records(self._cluster, {(self._topic, number): end for number, end in ends.items()}, self._deadline)
        guard.open()
        return self._sentence(selections, total, found)

    def _selections(self) -> list[PartitionSelection]:
        newest = {number: str(planned["newest"]) for number, planned in self._planned.items()}
        selections = select_records(self._store, self._folder, lambda *_: self._stop_if_cancelled(), newest)
        found = {one.number: {"newest": one.newest, "offsets": one.extent} for one in selections}
        if found != self._planned:
            message = f"the segments in the remote store's folder {self._folder} have changed since the preview"
            raise StalePlan(message, "repeat the command")
        if not self._skips_damage:
            refuse_faults(selections)
        return selections

    def _target(self, selections: Sequence[PartitionSelection]) -> Topic:
        topic = awaited_topic(self._cluster, self._topic, self._deadline)
        check_target(topic, self._folder, selections)
        self._topic_id = topic.topic_id
        return topic

    def _batches(self, selection: PartitionSelection) -> RestoredBatches:
        source = RestoredBatches(self._store, selection, self._skip if self._skips_damage else None, self._count)
        self._sources.append(source)
        return source

    def _compare(self, selection: PartitionSelection, end_offset: int) -> Generator[Event, None, _Resumption]:
        place, position = (self._topic, selection.number), RestoreCheckpoint(self._topic_id, selection).load()
        if position.target_offset > end_offset:
            position = RestorePosition()
        self._done_bytes += sum(part.size_bytes for part in selection.ranges[: position.ranges])
        target = TargetRecords(self._cluster, place, (position.target_offset, end_offset), self._deadline)
        source = self._batches(selection)
        for part in selection.ranges[position.ranges :]:
            done_bytes, written = self._done_bytes, 0
            for batch in () if target.is_exhausted else source.of(part):
                target.expect(batch)
                written += batch.header.count
                yield from self._progress()
                if target.is_exhausted:
                    break
            position = position._replace(producer=target.producer or position.producer)
            if target.is_exhausted:
                self._done_bytes = done_bytes
                return _Resumption(position, written)
            position = RestorePosition(
                position.ranges + 1, target.offset, position.producer, position.records + written
            )
        if not target.is_exhausted:
            detail = f"the partition ends at offset {end_offset}; the records to restore end at {target.offset}"
            raise other_records(place, detail)
        return _Resumption(position)

    def _write(
        self, guard: RestoreGuard, selection: PartitionSelection, resumption: _Resumption, end_offset: int
    ) -> Generator[Event, None, PartitionAppender]:
        """Write the rest of a partition. No checkpoint lies behind skipped records, so that each run reports them."""
        position, written = resumption
        checkpoint, source = RestoreCheckpoint(self._topic_id, selection), self._batches(selection)
        self._deadline.renew()
        producer = position.producer or relocating_producer(self._cluster, self._deadline)
        if not self._skipped or not position.ranges:
            checkpoint.save(position._replace(producer=producer))
        appender, saved_bytes = guard.appender(selection.number, producer, end_offset), self._done_bytes
        appender.fit_batches_to(self._watch.values if self._watch else {})
        for count, part in enumerate(selection.ranges[position.ranges :], position.ranges + 1):
            for batch in _behind(source.of(part), written if count == position.ranges + 1 else 0):
                appender.append(batch)
                yield from self._progress()
            if self._done_bytes - saved_bytes >= _CHECKPOINT_BYTES or count == len(selection.ranges):
                appender.flush()
                saved_bytes = self._done_bytes
                if not self._skipped:
                    records = position.records + written + appender.count
                    checkpoint.save(RestorePosition(count, appender.end_offset, producer, records))
        return appender

    def _skip(self, sentence: str) -> None:
        self._skipped[sentence] = None
        self._cluster.warn_operator(sentence)

    def _count(self, size_bytes: int) -> None:
        self._stop_if_cancelled()
        self._done_bytes += size_bytes

    def _stop_if_cancelled(self) -> None:
        if self._deadline.cancelled:
            raise Cancelled("cancelled")

    def _progress(self) -> Iterator[Event]:
        if (now_s := time.monotonic()) - self._shown_s < _PROGRESS_S:
            return
        if self._watch:
            self._watch.check_if_due()
        self._shown_s, done = now_s, min(self._done_bytes, self._total_bytes)
        copied = done - self._began_bytes
        left_s = (self._total_bytes - done) * (now_s - self._began_s) / copied if copied > 0 else None
        yield Progressed(
            "partition", self._done_partitions, len(self._planned), done, self._total_bytes, left_s, is_local=True
        )

    def _sentence(self, selections: Sequence[PartitionSelection], total: int, found: int) -> str:
        offsets = sum(part.end_offset - part.start_offset for one in selections for part in one.ranges)
        damaged = sum(end - start for _, start, end in {run for source in self._sources for run in source.skipped})
        sentence = f"restored {counted(total, 'record')} to topic {self._topic}"
        if found:
            sentence += f", of which an earlier run had written {found}"
        if (unused := offsets - total - damaged) > 0:
            sentence += f"; {counted(unused, 'offset')} in the remote store had no committed record to restore"
        lost = [counted(self._lost_offsets + damaged, "offset")] if self._lost_offsets + damaged else []
        if self._unknown_ends:
            number = "an unknown number" if lost else "an unknown number of offsets"
            lost.append(f"{number} at the end of {counted(self._unknown_ends, 'partition')}")
        if lost:
            skipped = f"the restore skipped {' and '.join(lost)}"
            return f"{sentence}; the topic is incomplete (missing or damaged remote segments): {skipped}"
        if self._has_faults or self._skipped or any(selection.faults for selection in selections):
            return f"{sentence}; the topic may be incomplete: see the warnings about damaged objects"
        return sentence


def _behind(batches: Iterator[PlainBatch], count: int) -> Iterator[PlainBatch]:
    """Without the batches that hold the first `count` records."""
    for batch in batches:
        if count > 0:
            count -= batch.header.count
        else:
            yield batch


@action("restore.copy", explains_errors=True)
def restore(session: Session, arguments: CopyArguments, dry: bool) -> Outcomes | RunningAction:
    if SEGMENTS_DAMAGED in session.allowed:
        arguments = {**arguments, "skip_damaged": True}
    run = _RestoreRun(session.cluster, arguments, session.deadline)
    return {} if dry else run.events()


RESTORE_KIND: Final = ResourceKind("restore", actions=(restore,))
