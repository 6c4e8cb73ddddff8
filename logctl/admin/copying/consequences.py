"""What follows from a copy: who reads the copies, and the harm that a sample of the records shows."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Final
from uuid import UUID

from logctl.admin.changes.consequence import Consequence, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.service_kinds import KINDS
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import RecordCopy, copies_in
from logctl.admin.copying.checks import known_settings
from logctl.admin.copying.source import batch_records, committed_reader, destinations, record_test, source_session
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.records.key_placement import placement_warning
from logctl.admin.restoring.interim import is_compacting, is_expiring, limit_of
from logctl.client.admin.configs import broker_settings
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import ranges
from logctl.common.errors import AccessDenied, LogctlError
from logctl.schemas.codecs.id_headers import HeaderId, id_header
from logctl.wire.records import Record

_READ_S: Final = 1.5
_SAMPLED_RECORDS: Final = 10_000
_SAMPLED_BYTES: Final = 128 << 10
_COMPARED_IDS: Final = 20
_DEFAULT_RETENTION_MS: Final = 7 * 86_400_000
_RETENTION_UNITS_MS: Final = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}


class _Sample:
    """The first selected records. By target, `oldest_ms` has the lowest timestamp, and `last` the timestamp and the
    value's hash of each key's last record. `is_whole`: the sample has every record of the copy."""

    def __init__(self, source: Session, copy: RecordCopy) -> None:
        self.count, self.is_whole = 0, False
        self.oldest_ms: dict[str, int] = {}
        self.last: dict[str, dict[bytes | None, tuple[int, int]]] = {name: {} for name in copy["targets"]}
        self.schemas: set[int | UUID] = set()
        keep, budget = record_test(source, copy["source"], copy["filters"]), Deadline(_READ_S)
        for number, records in batch_records(committed_reader(source, copy["source"], copy["spans"], _SAMPLED_BYTES)):
            if self.count >= _SAMPLED_RECORDS or (budget.expired and (self.count or keep)):
                return
            kept = list(filter(keep, records))
            for record, place in zip(kept, destinations(copy, number, kept), strict=True):
                if place:
                    self._add(place[0], record)
                    self.schemas.update(_schemas_of(record) if copy["source_cluster"] else ())
        self.is_whole = True

    def _add(self, target: str, record: Record) -> None:
        self.count += 1
        self.last[target][record.key] = record.timestamp, hash(record.value)
        if 0 <= record.timestamp <= self.oldest_ms.get(target, record.timestamp):
            self.oldest_ms[target] = record.timestamp


def record_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    for copy in copies_in(plan):
        settings = known_settings(session, copy["target_ids"])
        with source_session(session, copy["source_cluster"]) as source:
            sample = _Sample(source, copy)
            if copy["source_cluster_id"] != session.cluster.cluster_id:
                yield from _foreign_schemas(session, source, sample.schemas)
                session.deadline.renew()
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
                message = (
                    f"copies may expire at once or replace newer values: the settings of topic {name} cannot be read"
                )
                yield warning("target-unchecked", message, "the check needs DescribeConfigs on the topic", topic=name)
            elif copy["keeps_timestamps"]:
                yield from _by_age(name, {"retention.ms": str(_default_retention_ms(session))}, sample)


def _in_target(
    session: Session, copy: RecordCopy, name: str, values: Mapping[str, str], sample: _Sample
) -> Iterator[Consequence]:
    if copy["keeps_timestamps"]:
        yield from _by_age(name, values, sample)
    if is_compacting(values) and None in sample.last[name]:
        message = f"topic {name} is compacted, so the copy will stop at the first record without a key"
        yield warning("copies-refused", message, "--key '*' leaves such records out", topic=name)
    if copy["targets"][name]["is_empty"]:
        return
    if is_compacting(values):
        yield from _replaced_values(session, copy, name, sample)
    if not copy["keeps_partitions"]:
        session.cluster.refresh(session.deadline, [name])
        if message := placement_warning(session.cluster, name, copy["partitioner"], "--partitioner "):
            yield warning("keys-misplaced", message, topic=name)


def _default_retention_ms(session: Session) -> int:
    """Return the retention of a new topic; Kafka's default if the brokers do not report theirs."""
    with suppress(LogctlError):
        configs = next(iter(broker_settings(session.cluster, session.deadline, _RETENTION_UNITS_MS).values()))
        values = {config.name: config.value for config in configs}
        for name, unit_ms in _RETENTION_UNITS_MS.items():
            if value := values.get(name):
                return int(value) * unit_ms
    return _DEFAULT_RETENTION_MS


def _by_age(name: str, values: Mapping[str, str], sample: _Sample) -> Iterator[Consequence]:
    if values.get("message.timestamp.type") == "LogAppendTime":
        message = f"topic {name} has message.timestamp.type=LogAppendTime, so its copies get the time of the copy"
        yield note("timestamps-replaced", message, topic=name)
        return
    age_ms, advice = (
        now_ms() - sample.oldest_ms.get(name, now_ms()),
        "--timestamps now gives the copies the present time",
    )
    age = f"the oldest record is {duration_text(age_ms)} old"
    if is_expiring(values) and age_ms > (retention_ms := limit_of(values, "retention.ms")):
        message = f"copies can expire at once: {age}, and topic {name} keeps records for {duration_text(retention_ms)}"
        yield warning("copies-expire", message, advice, topic=name, age_ms=age_ms)
    if age_ms > limit_of(values, "message.timestamp.before.max.ms"):
        message = f"topic {name} will refuse copies: {age}, which exceeds message.timestamp.before.max.ms"
        yield warning("copies-refused", message, advice, topic=name)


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
        yield warning("newer-values-replaced", message, topic=name, keys=len(keys))
    elif not is_whole:
        message = f"old values may replace newer values in the compacted topic {name}; not all keys could be compared"
        yield warning("newer-values-replaced", message, topic=name, keys=None)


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
    suspects, fault = sorted(schemas, key=str)[:_COMPARED_IDS], "and the two clusters' registries could not be compared"
    with suppress(LogctlError):
        theirs, ours = _schema_texts(source, suspects), _schema_texts(session, suspects)
        if theirs is not None and ours is not None:
            suspects = [schema for schema in theirs if ours.get(schema) != theirs[schema]]
            fault = "for which the target's registry has another schema or none"
    if suspects:
        message = f"the records have {with_noun('schema id', suspects)} of the source's registry, {fault}"
        advice = "consumers must use the source's registry, or get its schemas by `logctl schema export` and `import`"
        yield warning("foreign-schema-ids", message, advice, ids=list(map(str, suspects)))


def _schema_texts(session: Session, schemas: list[int | UUID]) -> dict[int | UUID, str] | None:
    """Return the schemas that the cluster's registry has, or None if no registry is known."""
    from logctl.schemas.registry_client import SchemaRegistryClient

    if (service := find_service(session, KINDS["registry"])) is None:
        return None
    registry = SchemaRegistryClient(service, Deadline(session.deadline.timeout_s))
    ids = {schema: registry.id_of_guid(str(schema)) if isinstance(schema, UUID) else schema for schema in schemas}
    return {schema: found.text for schema, number in ids.items() if number and (found := registry.schema(number))}


@notes_only
def reader_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    from logctl.admin.groups.unread_records import GroupPositions

    if not (names := [name for copy in copies_in(plan) for name in copy["target_ids"]]):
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
