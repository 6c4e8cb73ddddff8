"""The intent of a copy, and how the next run on its route continues it (see client/producing/exact_writer.py).

Theory of operation
-------------------
The intent names the source offsets that each announced batch spans. A run that finds an intent searches the targets for
those batches. It then reads the source from the stored positions, and leaves out the records that the written batches
span and that go to the same partition. So it must select and route records as the stopped run did. Any other copy
can go on only if the whole round was written: it takes the ledger's entries for that case from the intent.

Several source partitions share a target partition in no fixed order, so the next run cannot repeat the announced
sequence numbers. It waits for the end of the stopped run's lease, and takes the next epoch. A logctl node refuses
that epoch's first batch if the stopped run has written all the same; the run then searches and reads again.

The intent is the metadata of commits in groups without members, one group for each 4 KiB. Their offsets are -1.
"""

from __future__ import annotations

import base64
import json
import zlib
from collections.abc import Iterator, Sequence
from hashlib import sha256
from itertools import accumulate
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import RecordCopy, ranges_text, transactional_id_of
from logctl.admin.copying.ledger import SentRecords
from logctl.admin.copying.offset_sets import OffsetSet
from logctl.admin.copying.source import refuse_cancelled
from logctl.admin.groups.groups import COPY_GROUP_PREFIX
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.offsets import commit_metadata
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.exact_writer import LEASE_S
from logctl.client.producing.intents import Intent, WrittenRecords, await_written
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, OperationFailed
from logctl.wire.primitives import uuid_text

_PAGE_CHARACTERS: Final = 4000
_MOST_JSON_BYTES: Final = 16 << 20


class SourceSpan(NamedTuple):
    """`records` of the source partition `number`, from the offset `first` and below `end`."""

    number: int
    first: int
    end: int
    records: int


SentSpans = list[tuple[TopicPartition, SourceSpan]]
"""Batches that a target partition has, although the stored positions lie before their records."""


class AnnouncedLane(NamedTuple):
    place: TopicPartition
    sequence: int
    offset: int
    batches: Sequence[SourceSpan]


class CopyIntent(NamedTuple):
    """`owner`: the copy's group, or else its id. `selection`: as in `selection_digest`. `targets`: each topic's id and
    number of partitions. `time_ms`: when the lease began, by the clock of the writer's machine. `ledger`: by source
    partition, the ledger's entry once the lanes are written; empty if that would not cover `sent`."""

    owner: str
    selection: str
    targets: dict[str, tuple[str, int]]
    time_ms: int
    producer: tuple[int, int]
    lanes: Sequence[AnnouncedLane]
    sent: SentSpans
    ledger: dict[int, str]

    def text(self) -> str:
        """Return nothing for an intent without batches."""
        if not (self.lanes or self.sent):
            return ""
        return base64.b64encode(zlib.compress(json.dumps([1, *self], separators=(",", ":")).encode())).decode()

    @classmethod
    def parse(cls, text: str) -> CopyIntent:
        """Raises ValueError."""
        try:
            stored = json.loads(zlib.decompressobj().decompress(base64.b64decode(text), _MOST_JSON_BYTES))
            version, owner, selection, targets, time_ms, (producer_id, epoch), lanes, sent, ledger = stored
            if version != 1:
                raise ValueError(f"its format version is {version}")
            return cls(
                owner,
                selection,
                {name: (topic_id, count) for name, (topic_id, count) in targets.items()},
                time_ms,
                (producer_id, epoch),
                [
                    AnnouncedLane((topic, number), sequence, offset, [SourceSpan(*batch) for batch in batches])
                    for (topic, number), sequence, offset, batches in lanes
                ],
                [((topic, number), SourceSpan(*span)) for (topic, number), span in sent],
                {int(number): entry for number, entry in ledger.items()},
            )
        except (zlib.error, TypeError, AttributeError) as error:
            raise ValueError(str(error)) from None


def owner_of(copy: RecordCopy) -> str:
    return copy["group"] or copy["id"]


def selection_digest(copy: RecordCopy) -> str:
    """Return a digest that is equal for copies which send the same records to the same partitions."""
    routing = copy["to_origin"], copy["partitioner"], copy["keeps_partitions"]
    return sha256(json.dumps((copy["filters"], copy.get("searched"), routing), sort_keys=True).encode()).hexdigest()[
        :12
    ]


def intent_group(copy: RecordCopy, page: int = 0) -> str:
    """Return the group of a page. Copies that fence each other share the groups."""
    route = sha256(transactional_id_of(copy).encode()).hexdigest()[:20]
    return f"{COPY_GROUP_PREFIX}intent-{route}" + (f"-{page}" if page else "")


def pages_of(text: str) -> list[str]:
    """Return the metadata for each group. The first page begins with the number of pages."""
    pages = [text[start : start + _PAGE_CHARACTERS] for start in range(0, len(text), _PAGE_CHARACTERS)]
    return [f"{len(pages)}:{pages[0]}", *pages[1:]] if pages else [""]


def read_intent(
    session: Session, copy: RecordCopy, remembered: str = "", *, stable: bool = True
) -> tuple[CopyIntent | None, str]:
    """Return the route's intent, and the text that the cluster has of it. `remembered` is the text that this machine
    has stored, which outlasts the cluster's. Raises OperationFailed for an intent that cannot be read."""
    place = copy["source"], 0

    def page(number: int) -> str:
        found = commit_metadata(session.cluster, intent_group(copy, number), [place], session.deadline, stable=stable)
        return found.get(place, "")

    try:
        count, _, text = page(0).partition(":")
        text += "".join(map(page, range(1, int(count or 0))))
        return CopyIntent.parse(text or remembered) if text or remembered else None, text
    except ValueError as error:
        message = f"the intent of an interrupted copy in group {intent_group(copy)} cannot be read: {error}"
        raise OperationFailed(message, _forgetting(copy)) from None


def has_intent(session: Session, copy: RecordCopy) -> bool:
    """Return whether the cluster has the intent of a stopped run, whose records this copy will not send again. Call it
    after `read_ledger`, which reads the metadata."""
    if copy["repeats_because"] or OFFSETS_TOPIC not in session.cluster.topic_ids:
        return False  # a look-up of the coordinator would create that topic
    return read_intent(session, copy, stable=False)[0] is not None


class StoppedRun(NamedTuple):
    """`sent`: its batches that a copy must leave out. `ends`: the offsets up to which its targets were searched.
    `ledger`: entries that take the place of `sent`."""

    sent: SentSpans
    ends: dict[TopicPartition, int]
    ledger: dict[int, SentRecords]


def lease_left_s(intent: CopyIntent, *, is_local: bool) -> float:
    """Return how long the intent's writer, which has been fenced, may still send. `is_local`: it had this clock."""
    return min(LEASE_S, LEASE_S - (now_ms() - intent.time_ms) / 1000) if is_local else LEASE_S


def stopped_run(session: Session, copy: RecordCopy, intent: CopyIntent, left_s: float) -> StoppedRun | None:
    """Return what the intent's writer has sent, after `left_s` if it has not sent all. Returns None for a copy that is
    to send those records again. Raises Declined if the copy cannot leave them out."""
    is_own = intent.owner == owner_of(copy)
    if not (is_own or copy.get("skips_copied")):
        return None
    topics = _same_topics(session, intent)
    lanes = [lane for lane in intent.lanes if lane.place[0] in topics]
    found = _search(session, intent, lanes)
    if left_s > 0 and not all(written.is_complete for written in found.values()):
        session.front_end.note(f"waiting {left_s:.0f} s for the last writes of the interrupted run")
        session.deadline.at_least(left_s).pause(left_s)
        refuse_cancelled(session)
        found = _search(session, intent, lanes)
    sent = [entry for entry in intent.sent if entry[0][0] in topics]
    sent += (entry for lane in lanes for entry in _written(session, lane, found[lane.place]))
    ends = {place: written.end for place, written in found.items()}
    if _may_continue(copy, intent, sent, is_own=is_own):
        return StoppedRun(sent, ends, {})
    if intent.ledger and "ledger" in copy and all(written.is_complete for written in found.values()):
        ledger = {number: SentRecords.parse(text) for number, text in intent.ledger.items()}
        if not any(
            ledger[number].may_repeat(copy["ledger"], *span) for number, *span in copy["spans"] if number in ledger
        ):
            return StoppedRun([], ends, ledger)
    ranges = sorted(
        (number, *span)
        for number in {span.number for _, span in sent}
        for span in OffsetSet.of(span[1:3] for _, span in sent if span.number == number).ranges()
    )
    raise Declined(
        f"an interrupted copy with other filters, offsets or partitions has sent some of the records at "
        f"{ranges_text(ranges)} of topic {copy['source']}, and only that copy can leave them out",
        f"repeat that copy's command, or run {Command('audit resume')} on its machine; {_forgetting(copy)}",
    )


def _forgetting(copy: RecordCopy) -> str:
    return f"after {Command(t'group delete {intent_group(copy)}')}, the records of its last seconds can be sent again"


def _same_topics(session: Session, intent: CopyIntent) -> set[str]:
    """Return the intent's targets that were not deleted since."""
    session.deadline.renew()
    topics = session.cluster.refresh(session.deadline, sorted(intent.targets)).topics
    return {one.name for one in topics if one.partitions and intent.targets[one.name][0] == uuid_text(one.topic_id)}


def _search(session: Session, intent: CopyIntent, lanes: list[AnnouncedLane]) -> dict[TopicPartition, WrittenRecords]:
    intents = {
        lane.place: Intent(*intent.producer, lane.sequence, lane.offset, sum(span.records for span in lane.batches))
        for lane in lanes
    }
    session.deadline.renew()
    try:
        return await_written(session.cluster, intents, session.deadline)
    except AccessDenied as error:
        error.hint = (
            "to continue exactly where the interrupted run ended, the copy needs Read on its target; "
            "or add --allow-repeats to send that run's last records again"
        )
        raise


def _written(
    session: Session, lane: AnnouncedLane, written: WrittenRecords
) -> Iterator[tuple[TopicPartition, SourceSpan]]:
    """Yield the batches that the lane's partition has, and report what it may have twice."""
    for sentence in written.doubts(partition_text(lane.place)):
        session.front_end.warn(sentence)
    ends = accumulate(span.records for span in lane.batches)
    yield from ((lane.place, span) for span, end in zip(lane.batches, ends, strict=True) if end <= written.count)


def _may_continue(copy: RecordCopy, intent: CopyIntent, sent: SentSpans, *, is_own: bool) -> bool:
    """Return whether the copy reads the offsets of all sent batches, and would route their records alike."""
    spans = {number: (first, end) for number, first, end in copy["spans"]}
    for (topic, _), (number, first, end, _) in sent:
        target, (own_first, own_end) = copy["targets"].get(topic), spans.get(number, (end, first))
        is_alike = (
            intent.selection == selection_digest(copy) and target and target["partitions"] == intent.targets[topic][1]
        )
        if not is_alike or not (is_own or (own_first <= first and end <= own_end)):
            return False
    return True
