"""What follows from a copy: who reads the copies, and the harm that a sample of the records shows."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final
from uuid import UUID

from logctl.admin.changes.consequence import Consequence, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import RecordCopy, copies_in, unreadable_warning
from logctl.admin.copying.checks import known_settings
from logctl.admin.copying.intent import has_intent
from logctl.admin.copying.ledger import LeftOut, ledger_of, read_ledger
from logctl.admin.copying.left_out import left_out_of
from logctl.admin.copying.progress import read_progress, remaining_copy
from logctl.admin.copying.rewriting import record_rewriter
from logctl.admin.copying.source import (
    batch_records,
    committed_reader,
    destinations,
    examined,
    selection_of,
    source_session,
)
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.records.key_placement import partition_count, partitioner_choice, topic_layout
from logctl.admin.records.loading.target import (
    RecordTarget,
    age_consequences,
    default_retention_ms,
    identity_of,
    unread_settings,
)
from logctl.admin.records.masked_record import MaskedRecord
from logctl.admin.records.placement_rule import KeyLayout, Placement, placement_doubt, returned_keys_doubt
from logctl.admin.records.reading import RecordReading
from logctl.admin.records.record_view import find_registry
from logctl.admin.records.search.selection import UnexaminedRecords
from logctl.admin.restoring.interim import is_compacting
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, ranges
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError
from logctl.schemas.codecs.id_headers import HeaderId, id_header
from logctl.wire.records import Record

_READ_S: Final = 1.5
"""A preview reads the source, and each compacted target, for about this time."""
_SAMPLED_RECORDS: Final = 10_000
"""A preview checks about so many of the first selected records."""
_SAMPLED_BYTES: Final = 128 << 10
_COMPARED_IDS: Final = 20
"""So many schema ids are compared between the two registries."""
_NEW_TIME: Final = "--timestamps now gives the copies the present time"


class _Sample:
    """The first selected records.

    By target, `oldest_ms` has the lowest timestamp, and `last` the timestamp and the value's hash of each key's last
    record. `offsets`: by key, where that record lies in the source. `sources`: the source partitions from which a key
    comes to a target partition. `is_outdated`: by selected key, whether the filters leave out the key's last record.
    `is_whole`: the sample has every record of the copy. `splits_keys`: the filters can select some records of a key,
    and leave out others. `has_masked`: the masking rules hide a part of a record. `identities`: of the copies."""

    def __init__(self, source: Session, copy: RecordCopy, left_out: LeftOut) -> None:
        self.count, self.is_whole, self.has_masked = 0, False, False
        self.identities: set[int] = set()
        self.oldest_ms: dict[str, int] = {}
        self.last: dict[str, dict[bytes | None, tuple[int, int]]] = {name: {} for name in copy["targets"]}
        self.offsets: dict[bytes | None, str] = {}
        self.sources: dict[tuple[bytes, TopicPartition], set[int]] = {}
        self.schemas: set[int | UUID] = set()
        self.unexamined = UnexaminedRecords()
        self.binary_finding: tuple[str, str] | None = None
        selection, budget = selection_of(source, copy), Deadline(_READ_S)
        self.is_outdated: dict[bytes, bool] = {}
        self.splits_keys = selection is not None and not selection.is_by_key
        topic, spans, masking = copy["source"], left_out.shortened(copy["spans"]), None
        if _leaves_masks(source, copy):
            masking = RecordReading(source.target, source.connection_settings).connect(source, [topic])
        for number, batch in batch_records(committed_reader(source, topic, spans, _SAMPLED_BYTES)):
            if self.count >= _SAMPLED_RECORDS or (budget.expired and (self.count or selection)):
                return
            records = [record for record in batch if not left_out.of(number).has(record.offset)]
            matching, doubts = examined(selection, copy["source"], records)
            self.binary_finding = selection.binary_finding if selection else None
            kept = [records[index] for index in matching]
            if masking and not self.has_masked:
                self.has_masked = any(isinstance(masking.prepared(topic, record), MaskedRecord) for record in kept)
            if self.splits_keys:
                self._follow_keys(records, set(matching))
            for offset, reason in doubts:
                self.unexamined.add(copy["source"], number, offset, reason)
            rewrite = record_rewriter(copy, (copy["source"], number))
            for record, place in zip(map(rewrite, kept), destinations(copy, number, kept), strict=True):
                if place:
                    self._add(place[0], record)
                    self.offsets[record.key] = f"{number}:{record.offset}"
                    if record.key:
                        self.sources.setdefault((record.key, place), set()).add(number)
                    self.schemas.update(_schemas_of(record) if copy["source_cluster"] else ())
        self.is_whole = True

    def source_keys(self) -> set[tuple[bytes, int]]:
        return {(key, number) for (key, _), numbers in self.sources.items() for number in numbers}

    def _follow_keys(self, records: Sequence[Record], matching: set[int]) -> None:
        for index, record in enumerate(records):
            if record.key is not None and (index in matching or record.key in self.is_outdated):
                self.is_outdated[record.key] = index not in matching

    def _add(self, target: str, record: Record) -> None:
        self.count += 1
        self.identities.add(identity_of(record))
        self.last[target][record.key] = record.timestamp, hash(record.value)
        if 0 <= record.timestamp <= self.oldest_ms.get(target, record.timestamp):
            self.oldest_ms[target] = record.timestamp


def record_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what a sample of the records shows. A failed check refuses only a copy that can replace values, or
    write masked data to another topic."""
    try:
        yield from _sampled_consequences(plan, session)
    except LogctlError as error:
        for copy in copies_in(plan):
            with source_session(session, copy["source_cluster"]) as source:
                if _leaves_masks(source, copy):
                    yield _unmasked(copy, is_certain=False)
        if not (names := sorted(plan.topics_losing_records)):
            raise
        message = f"the copies may replace newer values in {with_noun('topic', names)}, and that could not be checked"
        yield warning("unchecked", f"{message}: {error.message}", error.hint)


def _sampled_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    for copy in map(remaining_copy, copies_in(plan)):
        settings = known_settings(session, copy["target_ids"])
        with source_session(session, copy["source_cluster"]) as source:
            numbers = [number for number, _, _ in copy["spans"]]
            has_ledger = "ledger" in copy and copy["target_ids"] and numbers
            ledger = read_ledger(session, ledger_of(copy), copy["source"], numbers) if has_ledger else {}
            sample = _Sample(source, copy, left_out_of(source, copy, ledger))
            if sample.has_masked or (_leaves_masks(source, copy) and not sample.is_whole):
                yield _unmasked(copy, is_certain=sample.has_masked)
            if not (ledger or read_progress(copy) or (has_ledger and has_intent(session, copy))):
                yield from _present_records(session, copy, sample)
            yield from _merged_keys(copy, sample, partition_count(source.cluster, copy["source"]))
            yield from _misplaced_keys(session, source, copy, sample)
            yield from _outdated_keys(source, copy["source"], sample)
            if copy["source_cluster_id"] != session.cluster.cluster_id:
                yield from _foreign_schemas(session, source, sample.schemas)
                session.deadline.renew()
        if sample.binary_finding:
            yield warning("records-binary", *sample.binary_finding)
        if sample.unexamined.count:
            finding = f"{'at least ' * (not sample.is_whole)}{sample.unexamined.sentence()}"
            yield unreadable_warning(session, copy["given"], copy["source"], finding, records=sample.unexamined.count)
        if not sample.is_whole:
            yield unknown(
                f"only the first {counted(sample.count, 'record')} were checked for their age, keys and schema ids"
            )
        elif any(copy["filters"].values()):
            yield note(
                "records-selected", f"the filters select {counted(sample.count, 'record')}", records=sample.count
            )
        for name in copy["targets"]:
            if name in settings:
                yield from _in_target(session, copy, name, settings[name].values, sample)
            elif name in copy["target_ids"]:
                yield unread_settings(name, is_empty=copy["targets"][name]["is_empty"])
            else:
                values = {"retention.ms": str(default_retention_ms(session))} | copy["new_settings"]
                yield from _in_target(session, copy, name, values, sample)


def _leaves_masks(source: Session, copy: RecordCopy) -> bool:
    """Return whether the source has masking rules, and the copies go to a topic that has not had the records."""
    is_own = copy["to_origin"] or (
        copy["source_id"] in copy["target_ids"].values() and copy["source"] in copy["targets"]
    )
    return not is_own and bool(record_settings(source.target, source.connection_settings).masks)


def _unmasked(copy: RecordCopy, *, is_certain: bool) -> Consequence:
    message = (
        f"the copies {'would' if is_certain else 'may'} have the data that the masking rules hide in topic "
        f"{copy['source']}, because a copy has the stored bytes"
    )
    advice = "for a copy with masks, export the records, and load them with --allow masked-values"
    return warning("copies-unmasked", message, advice, topic=copy["source"])


def _present_records(session: Session, copy: RecordCopy, sample: _Sample) -> Iterator[Consequence]:
    """Yield the harm of copies that a named target holds already, where no ledger or group shows what was sent."""
    if copy["to_origin"] or copy["group"] or copy["given"].get("skip_copied") is False or not copy["keeps_timestamps"]:
        return
    [(name, target)] = copy["targets"].items()
    is_own = name == copy["source"] and copy["source_cluster_id"] == session.cluster.cluster_id
    if is_own or target["is_empty"] or name not in sample.oldest_ms:
        return
    with suppress(AccessDenied):
        offsets = sum(end - first for _, first, end in copy["spans"])
        if count := RecordTarget(session, name).repeated(sample.identities, sample.oldest_ms[name], offsets):
            message = (
                f"topic {name} already holds at least {counted(count, 'record')} of the copy, with the same timestamp, "
                "key, value and headers"
            )
            advice = "copy a range without them; with --group, each run copies only the new records"
            yield warning("records-repeated", message, advice, topic=name, records=count)


def _in_target(
    session: Session, copy: RecordCopy, name: str, values: Mapping[str, str], sample: _Sample
) -> Iterator[Consequence]:
    if copy["keeps_timestamps"]:
        yield from age_consequences(name, values, sample.oldest_ms.get(name, now_ms()), _NEW_TIME)
    if is_compacting(values) and None in sample.last[name]:
        message = f"topic {name} is compacted, so the copy would stop at the first record without a key"
        yield warning("records-refused", message, "--key '*' leaves such records out", topic=name)
    if is_compacting(values) and not copy["targets"][name]["is_empty"]:
        yield from _replaced_values(session, copy, name, sample)


def _merged_keys(copy: RecordCopy, sample: _Sample, partitions: int) -> Iterator[Consequence]:
    """Warn of keys whose records come from several source partitions to one target partition. In a partial sample,
    keys that fit no partitioner are a sign of that."""
    count = len({key for (key, _), numbers in sample.sources.items() if len(numbers) > 1})
    may_merge = not (sample.is_whole or copy["keeps_partitions"]) and len(copy["spans"]) > 1
    if count or (may_merge and not KeyLayout(sample.source_keys(), partitions).fits_count(partitions)):
        amount = f"has {'at least ' * (not sample.is_whole)}{counted(count, 'key')}" if count else "may have keys"
        message = (
            f"topic {copy['source']} {amount} in several partitions, whose records meet in one target partition "
            "in any order: an older value can become a key's last value"
        )
        advice = "if partitions were added, copy first with --to and then with --from the time of that change"
        if count:
            yield warning("key-order-lost", message, advice, topic=copy["source"], keys=count)
        else:
            yield warning("key-order-doubtful", message, advice, topic=copy["source"], keys=None)


def _outdated_keys(source: Session, topic: str, sample: _Sample) -> Iterator[Consequence]:
    """Warn if the filters select a value of a compacted topic, but not the later record that replaces or deletes it."""
    count = sum(sample.is_outdated.values())
    if not sample.splits_keys or (sample.is_whole and not count):
        return
    settings = known_settings(source, [topic]).get(topic)
    if settings is None or not is_compacting(settings.values):
        return
    amount = f"{'at least ' * (not sample.is_whole)}{counted(count, 'key')}" if count else "keys"
    verb = "leave out" if count else "may leave out"
    message = (
        f"the filters {verb} the tombstone or the newer value of {amount} in the compacted topic {topic}, so "
        "deleted or outdated values become the last values of the copy"
    )
    advice = "--key copies all records of a key"
    if count:
        yield warning("outdated-values", message, advice, topic=topic, keys=count)
    else:
        yield warning("values-maybe-outdated", message, advice, topic=topic, keys=None)


def _misplaced_keys(session: Session, source: Session, copy: RecordCopy, sample: _Sample) -> Iterator[Consequence]:
    """Warn if copies may be separated from the other records of their keys. That is harm only if the target's keys
    show a partitioner, which the copy does not follow."""
    placement = Placement(copy["partitioner"], copy["keeps_partitions"])
    if not sample.sources:
        return
    choice = partitioner_choice(session, copy["given"].get("partitioner"))
    if placement.keeps_partitions:
        of_source = KeyLayout(sample.source_keys(), partition_count(source.cluster, copy["source"]))
    else:
        of_source = topic_layout(source.cluster, copy["source"])
    for name, target in copy["targets"].items():
        count = target["partitions"]
        held = KeyLayout((), count) if target["is_empty"] else topic_layout(session.cluster, name, count)
        if copy["to_origin"] and placement.keeps_partitions:
            returned = {(key, number) for key, (topic, number) in sample.sources if topic == name}
            message = returned_keys_doubt(name, returned, held, placement.partitioner)
        else:
            message = placement_doubt(name, placement, choice, held, of_source, "--partitioner ")
        if message and held.evident and (placement.keeps_partitions or placement.partitioner not in held.evident):
            yield warning("keys-misplaced", message, topic=name)
        elif message:
            yield warning("keys-maybe-misplaced", message, topic=name)
    session.deadline.renew()
    source.deadline.renew()


def _replaced_values(session: Session, copy: RecordCopy, name: str, sample: _Sample) -> Iterator[Consequence]:
    """Compare the copies with the last values of a compacted target. A dead letter may have the time of its failure,
    so any other value of its key counts as newer."""
    copies, budget = sample.last[name], Deadline(_READ_S)
    is_newer, is_whole = dict[bytes, bool](), False
    with suppress(AccessDenied):
        session.cluster.refresh(session.deadline, [name])
        places = [(name, number) for number in range(copy["targets"][name]["partitions"])]
        stable = ranges(session.cluster, places, True, session.deadline)
        for _, records in batch_records(
            committed_reader(session, name, [(place[1], *held) for place, held in stable.items()])
        ):
            for record in records:
                if record.key is not None and (own := copies.get(record.key)):
                    is_later = copy["to_origin"] or record.timestamp >= own[0]
                    is_newer[record.key] = is_later and hash(record.value) != own[1]
            if budget.expired:
                break
        else:
            is_whole = sample.is_whole
    if keys := [key for key in is_newer if is_newer[key]]:
        amount = f"{'at least ' * (not is_whole)}{counted(len(keys), 'key')}"
        message = f"old values will replace newer values in the compacted topic {name}, for {amount}"
        advice = (
            f"the old values are at {join_names([sample.offsets[key] for key in keys], 10)} of topic {copy['source']}; "
            "leave their keys out with --search 'not key = KEY', or with 'not key:$.FIELD = VALUE' if keys have fields"
        )
        yield warning("newer-values-replaced", message, advice, topic=name, keys=len(keys))
    elif not is_whole:
        message = f"old values may replace newer values in the compacted topic {name}; not all keys could be compared"
        yield warning("unchecked", message, "copy a smaller range, or into an empty topic", topic=name)


def _schemas_of(record: Record) -> Iterator[int | UUID]:
    """Yield the schema ids of a record. The id 0 is left out, because small 64-bit numbers begin with five zeros."""
    for part, data in (("key", record.key), ("value", record.value)):
        prefix = data[:5] if data and not data[0] else None
        if header := id_header(record.headers, part) or prefix:
            with suppress(ValueError):
                yield from filter(None, [HeaderId.parse(header).schema])


def _foreign_schemas(session: Session, source: Session, schemas: set[int | UUID]) -> Iterator[Consequence]:
    """Warn unless the target's registry has the same schemas under these ids."""
    if not schemas:
        return
    suspects, is_compared = sorted(schemas, key=str)[:_COMPARED_IDS], False
    with suppress(LogctlError):
        theirs, ours = _schema_texts(source, suspects), _schema_texts(session, suspects)
        if theirs is not None and ours is not None:
            suspects = [schema for schema in theirs if ours.get(schema) != theirs[schema]]
            is_compared = True
    if suspects:
        message = f"the records have schema {with_noun('id', suspects)} of the source's registry"
        advice = (
            "consumers must use the source's registry, or get its schemas by "
            f"{Command('schema export', on=source.target)} and {Command('schema import', on=session.target)}; if the "
            "ids are taken, export with `record consume --decode`, and load with `record produce --json --encode`"
        )
        ids = list(map(str, suspects))
        if is_compared:
            message += ", for which the target's registry has another schema or none"
            yield warning("foreign-schema-ids", message, advice, ids=ids)
        else:
            message += ", and the two clusters' registries could not be compared"
            yield warning("schema-ids-uncompared", message, advice, ids=ids)


def _schema_texts(session: Session, schemas: list[int | UUID]) -> dict[int | UUID, str] | None:
    """Return the schemas that the cluster's registry has, or None if no registry is known."""
    from logctl.schemas.registry_client import SchemaRegistryClient

    if (service := find_registry(session)) is None:
        return None
    registry = SchemaRegistryClient(service, Deadline(session.deadline.timeout_s))
    ids = {schema: registry.id_of_guid(str(schema)) if isinstance(schema, UUID) else schema for schema in schemas}
    return {schema: found.text for schema, number in ids.items() if number and (found := registry.schema(number))}


@notes_only
def reader_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    from logctl.admin.groups.unread_records import GroupPositions

    if not (names := [name for copy in map(remaining_copy, copies_in(plan)) for name in copy["target_ids"]]):
        return
    positions = GroupPositions(session, names)
    for name in names:
        members = positions.members_by_group(name)
        groups = [f"{group} ({counted(count, 'member')})" for group, count in members.items()]
        message = f"{with_noun('group', groups, 10)} will read the copies in topic {name}, after its present records"
        if groups or not positions.doubt:
            yield note(
                "copies-read", message if groups else f"no group reads topic {name}", topic=name, groups=list(members)
            )
    if positions.doubt:
        yield unknown(f"the copies may have readers that are not listed: {positions.doubt}")
