"""`tier verify`: compares the store with the metadata topic and with the offsets of the leaders.

Uploads and deletions may run meanwhile. A broker records each before it touches an object, and moves the log start
before it deletes a segment. So the order of the reads excludes false findings:

    1. local start offsets   a local segment is removed only after its upload is recorded
    2. the metadata
    3. the store             yields suspects
    4. the metadata again    a segment with a new event is no suspect
    5. log start offsets

The segments that the leader still has are compared with its log: the first and the last, and each that is read whole.

--timeout limits each wait, not the whole check.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from threading import Lock
from typing import Final

from logctl.admin.changes.config_values import is_true
from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.tier import store_contents as contents
from logctl.admin.tier.histories import contradicts_leader, histories, histories_text
from logctl.admin.tier.store_access import open_named_store, reported_url
from logctl.admin.tier.verify_listing import VERIFIED_TIERS, TierFinding, TierFindingKind, VerifiedTier
from logctl.admin.tier.verify_segment import ObjectFaults, check_segment
from logctl.admin.topics.tier_metadata import MetadataFollower
from logctl.client.names import unknown_topics
from logctl.client.positions import list_offsets
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed
from logctl.common.patterns import matches, matching, refuse_regexes, report_patterns
from logctl.tier import objects
from logctl.tier.catalogue import PartitionSegments
from logctl.tier.other_records import remedy
from logctl.tier.segment import Epochs, RemotePartition, RemoteSegment
from logctl.tier.store import ObjectDamaged, ObjectMissing, ObjectStore
from logctl.wire.primitives import uuid_text
from logctl.wire.special_timestamps import EARLIEST, EARLIEST_LOCAL, LATEST

_PROGRESS_S: Final = 0.2
_NOT_READ: Final = "the content of record batches and indexes; --read-all reads them"

_TopicKey = tuple[str, bytes]
"""Name and id."""


@dataclass
class _TopicCheck:
    name: str
    topic_id: bytes
    local_starts: Mapping[int, int] = field(default_factory=dict)
    segments: int = 0
    size_bytes: int = 0
    in_progress: int = 0
    suspects: list[tuple[RemoteSegment, ObjectFaults]] = field(default_factory=list)
    strays: dict[str, int] = field(default_factory=dict)
    """The sizes of the objects without a segment, by key."""
    error: LogctlError | None = None

    @property
    def folder(self) -> str:
        return objects.topic_folder(self.name, self.topic_id)


def verify_tier(
    session: Session, patterns: Sequence[str], url: str | None, settings: Mapping[str, str], *, read_all: bool
) -> View:
    store = open_named_store(url or reported_url(session), settings)
    with session.front_end.progress() as show:
        verifier = TierVerifier(session, store, show, lambda segment: read_all)
        items = verifier.verify(patterns)
    not_checked = [] if read_all else [_NOT_READ]
    if verifier.in_progress:
        not_checked.append(f"{counted(verifier.in_progress, 'segment')} with an upload or deletion in progress")
    if verifier.unreadable:
        not_checked.append(
            f"whether the logs of {join_names(verifier.unreadable)} match their segments; that needs Read"
        )
    for sentence in not_checked:
        session.front_end.note(f"not checked: {sentence}")
    if others := verifier.other_folders:
        session.front_end.note(
            f"the remote store {store.url} also has {counted(len(others), 'folder')} for topic ids that "
            f"are not in this cluster's metadata, possibly another cluster's: {join_names(others)}"
        )
    if verifier.faulty:
        session.front_end.note("with --repair, brokers that still have these segments upload the objects again")
    session.deadline.renew()
    also = {"url": store.url, "read_all": read_all, "not_checked": not_checked, "other_folders": others}
    view = VERIFIED_TIERS.view(items, verifier.failures, **also)
    is_faulty = any(item["findings"] for item in items)
    empty = "no topic has remote segments or uses tiered storage"
    return view._replace(outcome="failed" if is_faulty else "ok", empty=empty)


def _is_tiered(topic: Topic) -> bool:
    return is_true((topic.configs or {}).get("remote.storage.enable"))


class TierVerifier:
    """`reads` tells whether to read all bytes of a segment. `faulty`: the segments with missing or damaged objects.
    `unreadable`: the topics whose records the user may not read."""

    def __init__(
        self, session: Session, store: ObjectStore, show: Callable[[str], None], reads: Callable[[RemoteSegment], bool]
    ) -> None:
        self.faulty: list[tuple[RemoteSegment, ObjectFaults]] = []
        self.failures: dict[str, LogctlError] = {}
        self.other_folders: list[str] = []
        self.unreadable: list[str] = []
        self.in_progress = 0
        self._session = session
        self._store = store
        self._show = show
        self._reads = reads
        self._metadata = MetadataFollower(session.cluster, session.deadline, session.timeout_s, show)
        self._partitions: dict[_TopicKey, list[PartitionSegments]] = {}
        self._lock = Lock()
        self._done_segments = self._total_segments = self._done_bytes = self._total_bytes = 0
        self._shown_s = 0.0
        self._has_ended = False

    def verify(self, patterns: Sequence[str]) -> list[VerifiedTier]:
        def is_wanted(name: str) -> bool:
            return not patterns or matches(name, patterns)

        folders, topics = self._store.folders(), self._topics(is_wanted)
        checks = {key: _TopicCheck(*key) for key, topic in topics.items() if is_wanted(key[0]) and _is_tiered(topic)}
        for key, check in checks.items():
            check.local_starts = self._offsets(check, topics[key], EARLIEST_LOCAL)
        self._catch_up()
        stored = {key for key in map(objects.topic_of_folder, folders) if key is not None and is_wanted(key[0])}
        for key in filter(lambda key: is_wanted(key[0]), self._partitions.keys() | (stored & topics.keys())):
            checks.setdefault(key, _TopicCheck(*key))
        existing = [name for name, _ in (*topics, *checks)]
        refuse_regexes(patterns, names=(*existing, *self.failures))
        _refuse_unmatched(patterns, [name for name, _ in checks], existing, self.failures)
        report_patterns(patterns, (*existing, *self.failures), "topic", self._session.cluster.warn_operator)
        self._check_store(checks)
        self._catch_up()
        topics = self._topics(is_wanted)
        others = stored - self._partitions.keys() - topics.keys() - checks.keys()
        self.other_folders = sorted(objects.topic_folder(*key) for key in others)
        rows = [(self._row(check, topics.get(key)), check) for key, check in sorted(checks.items())]
        self.in_progress = sum(check.in_progress for check in checks.values())
        return [
            row
            for row, check in rows
            if check.local_starts or row["segments"] or row["verdict"] != "ok" or row["name"] in patterns
        ]

    def _topics(self, is_wanted: Callable[[str], bool]) -> dict[_TopicKey, Topic]:
        self._session.deadline.renew()
        snapshot = observe(self._session, SnapshotRequest(None, configs=True))
        self.failures.update((name, error) for name, error in snapshot.failures.items() if is_wanted(name))
        return {(topic.name, topic.topic_id): topic for topic in snapshot.topics.values()}

    def _catch_up(self) -> None:
        self._metadata.catch_up()
        self._partitions = {}
        for partition, known in self._metadata.catalogue.items():
            self._partitions.setdefault((partition.topic, partition.topic_id), []).append(known)

    def _offsets(self, check: _TopicCheck, topic: Topic, which: int) -> dict[int, int]:
        """By partition. Those without an answer are left out, and noted as the topic's error."""
        cluster, deadline = self._session.cluster, self._session.deadline
        led = [(topic.name, partition.number) for partition in topic.partitions if partition.leader is not None]
        problem = "a partition has no leader" if len(led) < len(topic.partitions) else ""
        found = {}
        try:
            deadline.renew()
            found = list_offsets(cluster, dict.fromkeys(led, which), False, deadline)
        except OperationFailed as error:
            problem = error.message
        if problem:
            message = f"not all offsets of topic {topic.name} were compared with its remote segments: {problem}"
            check.error = OperationFailed(message, f"run {Command('cluster health')} to check brokers and partitions")
        return {number: offset for (_, number), offset in found.items()}

    # -- the store -----------------------------------------------------------------------------------------------------

    def _check_store(self, checks: Mapping[_TopicKey, _TopicCheck]) -> None:
        partitions = [known for key in checks for known in self._partitions.get(key, ())]
        self._total_segments = sum(len(known.finished) for known in partitions)
        self._total_bytes = sum(one.size_bytes for known in partitions for one in known.finished if self._reads(one))
        try:
            for key, check in sorted(checks.items()):
                self._check_topic(check, self._partitions.get(key, ()))
        finally:
            self._has_ended = True

    def _check_topic(self, check: _TopicCheck, partitions: Sequence[PartitionSegments]) -> None:
        sizes = contents.sizes_in(self._store, check.folder)
        finished = [segment for known in partitions for segment in known.finished]
        unfinished = [one for known in partitions for one in (*known.copying.values(), *known.deleting.values())]
        stems = {objects.key_of(segment, "") for segment in (*finished, *unfinished)}
        check.in_progress = len(unfinished)
        for key, size in sizes.items():
            if (name := contents.segment_name(key)) is None or name.stem not in stems:
                check.strays[key] = size

        def examine(segment: RemoteSegment) -> ObjectFaults | LogctlError:
            try:
                return check_segment(self._store, segment, sizes, self._advance if self._reads(segment) else None)
            except objects.TransformedSegment as error:
                return OperationFailed(error.message, "verify the topic with the tools of its remote storage plugin")

        for segment, faults in zip(finished, contents.in_parallel(examine, finished), strict=True):
            self._done_segments += 1
            self._advance(0)
            if isinstance(faults, LogctlError):
                check.error = faults
                continue
            check.segments += 1
            check.size_bytes += segment.size_bytes
            if faults:
                check.suspects.append((segment, faults))

    def _advance(self, size_bytes: int) -> None:
        """Called by all threads."""
        if self._has_ended or self._session.deadline.cancelled:
            raise Cancelled("the verification of tiered storage was cancelled")
        with self._lock:
            self._done_bytes += size_bytes
            if time.monotonic() - self._shown_s >= _PROGRESS_S:
                self._shown_s = time.monotonic()
                read = f", {size_text(self._done_bytes)} of {size_text(self._total_bytes)}" if self._total_bytes else ""
                self._show(f"checked {self._done_segments:,} of {self._total_segments:,} remote segments{read}")

    # -- findings ------------------------------------------------------------------------------------------------------

    def _row(self, check: _TopicCheck, topic: Topic | None) -> VerifiedTier:
        findings = list(self._faults(check))
        if topic is not None and _is_tiered(topic) and check.local_starts:
            findings += self._uncovered(check, topic)
            findings += self._conflicts(check, topic)
        findings += self._orphans(check)
        self._warn_of_replaced(check)
        if check.error is not None:
            self.failures[check.name] = check.error
        return VerifiedTier(
            name=check.name,
            topic_id=uuid_text(check.topic_id),
            deleted=topic is None and check.name not in self.failures,
            verdict="faulty" if findings else "unknown" if check.name in self.failures else "ok",
            segments=check.segments,
            size_bytes=check.size_bytes,
            findings=findings,
        )

    def _faults(self, check: _TopicCheck) -> Iterator[TierFinding]:
        partitions = self._partitions.get((check.name, check.topic_id), ())
        finished = {segment.segment_id for known in partitions for segment in known.finished}
        for segment, faults in check.suspects:
            if segment.segment_id not in finished:
                check.in_progress += 1
                check.segments -= 1
                check.size_bytes -= segment.size_bytes
                continue
            self.faulty.append((segment, faults))
            for key, error in faults.items():
                kind: TierFindingKind = "missing" if isinstance(error, ObjectMissing) else "damaged"
                problem = error.message.replace(f" in {self._store.url} ", " ")
                number = segment.partition.partition
                yield _finding(kind, number, problem, key, segment.start_offset, segment.end_offset)

    def _orphans(self, check: _TopicCheck) -> Iterator[TierFinding]:
        changed = set(map(uuid_text, self._metadata.changed)) if check.strays else set()
        for key, size in sorted(check.strays.items()):
            name = contents.segment_name(key)
            if name is not None and name.stem[-22:] in changed:
                continue
            with suppress(ObjectMissing):  # a broker removes an upload that has ended after its segment's deletion
                self._store.size(key)
                problem = f"The object {key} ({size_text(size)}) belongs to no segment in the remote log metadata"
                yield _finding("orphaned", name.partition if name else None, problem, key)

    def _uncovered(self, check: _TopicCheck, topic: Topic) -> Iterator[TierFinding]:
        for number, start in sorted(self._offsets(check, topic, EARLIEST).items()):
            local_start = check.local_starts.get(number, start)
            if start >= local_start:
                continue
            segments = self._metadata.catalogue[RemotePartition(check.name, check.topic_id, number)].finished
            for first, end in [*sorted(self._valid_ranges(segments)), (local_start, local_start)]:
                if start < (gap_end := min(first, local_start)):
                    problem = f"Offsets {start} to {gap_end - 1} are neither on disk nor in a remote segment"
                    yield _finding("uncovered", number, problem, None, start, gap_end)
                start = max(start, end)

    def _conflicts(self, check: _TopicCheck, topic: Topic) -> Iterator[TierFinding]:
        ends = self._offsets(check, topic, LATEST)
        for known in self._partitions.get((check.name, check.topic_id), ()):
            number = known.partition.partition
            try:
                if len(found := histories(self._store, known.finished)) > 1:
                    problem = f"{histories_text(found)}. {remedy(check.name)}"
                    yield _finding("conflicting", number, problem, objects.key_of(found[1][0], objects.LOG))
                if number in ends and number in check.local_starts and check.name not in self.unreadable:
                    yield from self._conflict_with_leader(known, check.local_starts[number], ends[number])
            except AccessDenied:
                self.unreadable.append(check.name)
            except Cancelled:
                raise
            except LogctlError as error:
                check.error = error

    def _conflict_with_leader(self, known: PartitionSegments, local_start: int, end: int) -> Iterator[TierFinding]:
        """At most one finding, for the first such segment."""
        local = [one for one in known.finished if max(one.start_offset, local_start) < min(one.end_offset, end)]
        for segment in (one for one in local if one in (local[0], local[-1]) or self._reads(one)):
            offset, key = min(segment.end_offset, end) - 1, objects.key_of(segment, objects.LOG)
            if contradicts_leader(self._store, segment, offset, self._session.cluster, self._session.deadline):
                topic, _, number = known.partition
                problem = f"The object {key} has other records than the leader's log at offset {offset}"
                span = segment.start_offset, segment.end_offset
                yield _finding("conflicting", number, f"{problem}. {remedy(topic)}", key, *span)
                return

    def _valid_ranges(self, segments: Sequence[RemoteSegment]) -> list[tuple[int, int]]:
        """Without the records that a later leader has replaced."""
        ends = [segment.end_offset for segment in segments]
        if (found := self._history(segments)) is not None:
            ends = [segment.shared_end(found[0], found[1].end_offset) for segment in segments]
        return [(one.start_offset, end) for one, end in zip(segments, ends, strict=True) if one.start_offset < end]

    def _history(self, segments: Sequence[RemoteSegment]) -> tuple[Epochs, RemoteSegment] | None:
        """The leader epochs of a partition's newest segment, and that segment; None if all segments have one epoch."""
        if len({segment.last_epoch for segment in segments}) > 1:
            newest = max(segments, key=contents.recency)
            with suppress(ObjectDamaged):  # a finding of its own
                return contents.epoch_history(self._store, objects.manifest_of(self._store, newest)), newest
        return None

    def _warn_of_replaced(self, check: _TopicCheck) -> None:
        for known in self._partitions.get((check.name, check.topic_id), ()):
            found = self._history(known.finished)
            if found is not None and (replaced := contents.replaced(known.finished, *found)):
                self._session.front_end.warn(contents.replaced_text(replaced))


def _finding(
    kind: TierFindingKind,
    partition: int | None,
    problem: str,
    key: str | None,
    start_offset: int | None = None,
    end_offset: int | None = None,
) -> TierFinding:
    last = None if end_offset is None else end_offset - 1
    return TierFinding(
        kind=kind, partition=partition, first_offset=start_offset, last_offset=last, key=key, problem=problem
    )


def _refuse_unmatched(
    patterns: Sequence[str], checked: Sequence[str], existing: Sequence[str], failures: Mapping[str, LogctlError]
) -> None:
    for pattern in patterns:
        if not matching((*checked, *failures), [pattern]):
            if not matching(existing, [pattern]):
                raise unknown_topics([pattern], existing)
            raise OperationFailed(
                f"{pattern} matches no topic that uses tiered storage or has remote segments",
                f"run {Command('tier status')} to list the topics that use tiered storage",
            )
