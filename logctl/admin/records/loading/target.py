"""What the topic that gets records says about them: its settings, and the records that it holds already.

Loads and copies share these checks. Records are compared by Python's hashes, so no check keeps their bytes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.admin.records.key_placement import held_ranges, newest_records
from logctl.admin.records.placement_rule import KeySample
from logctl.client.admin.configs import TopicSettings, broker_settings, topic_settings
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import Range, TopicPartition, list_offsets, ranges
from logctl.common.errors import Cancelled, LogctlError
from logctl.wire import errors
from logctl.wire.records import NewRecord, Record

_SAMPLE_S: Final = 5.0
_SAMPLED_OFFSETS: Final = 25
_COMPARED_OFFSETS: Final = 100_000
"""A search for repeated records reads so many offsets from their oldest timestamp on, and as many before the end."""
_DEFAULT_RETENTION_MS: Final = 7 * 86_400_000
_RETENTION_UNITS_MS: Final = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}


class KeyValue(NamedTuple):
    """The last record of a key. `content`: the hash of its value."""

    timestamp_ms: int
    content: int


def identity_of(record: Record | NewRecord) -> int:
    """Return a hash that is equal for a record and its unchanged copy."""
    return hash((record.timestamp, record.key, record.value, tuple(record.headers)))


class RecordTarget:
    """A topic that may not exist yet. Each property is read once, when it is first needed."""

    def __init__(self, session: Session, topic: str) -> None:
        self._session, self._cluster, self.topic = session, session.cluster, topic

    def _deadline(self) -> Deadline:
        self._session.deadline.renew()
        return self._session.deadline

    @cached_property
    def exists(self) -> bool:
        [found] = self._cluster.refresh(self._deadline(), (self.topic,)).topics
        return bool(found.error_code != errors.UNKNOWN_TOPIC_OR_PARTITION)

    @cached_property
    def settings(self) -> Mapping[str, str] | None:
        """The settings, or the retention of a new topic; None if the user may not read them."""
        if not self.exists:
            return {"retention.ms": str(default_retention_ms(self._session))}
        with suppress(LogctlError):
            found = topic_settings(self._cluster, [self.topic], self._deadline()).get(self.topic)
            if isinstance(found, TopicSettings):
                return found.values
        return None

    @cached_property
    def has_records(self) -> bool:
        held = held_ranges(self._cluster, self.topic, self._deadline()) if self.exists else {}
        return any(first < end for first, end in held.values())

    @cached_property
    def sample(self) -> list[tuple[int, Record]] | None:
        """Some of the newest records, each after its partition; None if they cannot be read."""
        return newest_records(self._cluster, self.topic, Deadline(_SAMPLE_S), _SAMPLED_OFFSETS) if self.exists else []

    def sampled_keys(self) -> KeySample:
        return {(record.key, partition) for partition, record in self.sample or () if record.key and record.value}

    def repeated(self, identities: Collection[int], oldest_ms: int, count: int) -> int:
        """Return how many of these records the topic holds. `count`: the records of the whole input, whose earlier
        load would lie before the end. Raises the errors of reading."""
        spans, found = self._since(oldest_ms), set[int]()
        window = -(-_COMPARED_OFFSETS // max(1, len(spans)))
        heads = {place: Range(first, min(end, first + window)) for place, (first, end) in spans.items()}
        tails = {place: Range(max(heads[place].end, end - window - count), end) for place, (_, end) in spans.items()}
        for part in (heads, tails):
            for records in self._read(part) if not found else ():
                found.update(identity for identity in map(identity_of, records) if identity in identities)
        return len(found)

    def last_values(self, keys: Collection[int] | None, since_ms: int, most: int) -> dict[int, KeyValue] | None:
        """Return the last record of each key with one of these hashes, or of every key, from a time on. Return None for
        more than `most` keys. Raises the errors of reading."""
        last: dict[int, KeyValue] = {}
        for records in self._read(self._since(since_ms)):
            for record in records:
                if keys is None or hash(record.key) in keys:
                    last[hash(record.key)] = KeyValue(record.timestamp, hash(record.value))
            if len(last) > most:
                return None
        return last

    def _since(self, time_ms: int) -> dict[TopicPartition, Range]:
        """Return the committed offsets from each partition's first record of this time or later."""
        cluster, deadline = self._cluster, self._deadline()
        places = list(held_ranges(cluster, self.topic, deadline))
        firsts = list_offsets(cluster, dict.fromkeys(places, max(0, time_ms)), True, deadline)
        held = ranges(cluster, [place for place in places if firsts[place] >= 0], True, deadline)
        return {place: Range(firsts[place], end) for place, (_, end) in held.items()}

    def _read(self, spans: Mapping[TopicPartition, Range]) -> Iterator[list[Record]]:
        spans = {place: span for place, span in spans.items() if span.first < span.end}
        reader = SpanReader(self._cluster, fetch_options(committed=True), self._session.timeout_s)
        reader.add(spans)
        done, total = 0, sum(end - first for first, end in spans.values())
        with self._session.front_end.progress() as show:
            for portion in (event for event in reader.events() if isinstance(event, Portion)):
                if self._session.deadline.cancelled:
                    raise Cancelled("the comparison with the topic's records was cancelled")
                yield from (records for records, _ in reader.records(portion))
                done += portion.until - portion.since
                show(f"comparing with topic {self.topic}: {done:,} of {counted(total, 'offset')} read")
        self._deadline()


def default_retention_ms(session: Session) -> int:
    """Return the retention of a new topic; Kafka's default if the brokers do not report theirs."""
    with suppress(LogctlError):
        configs = next(iter(broker_settings(session.cluster, session.deadline, _RETENTION_UNITS_MS).values()))
        values = {config.name: config.value for config in configs}
        for name, unit_ms in _RETENTION_UNITS_MS.items():
            if value := values.get(name):
                return int(value) * unit_ms
    return _DEFAULT_RETENTION_MS


def age_consequences(name: str, values: Mapping[str, str], oldest_ms: int, advice: str) -> Iterator[Consequence]:
    """Yield what a topic with these settings does to a record with this timestamp."""
    if values.get("message.timestamp.type") == "LogAppendTime":
        message = f"topic {name} has message.timestamp.type=LogAppendTime, so the records get the present time"
        yield note("timestamps-replaced", message, topic=name)
        return
    age_ms = now_ms() - oldest_ms
    age, retention_ms = f"the oldest record is {duration_text(age_ms)} old", values.get("retention.ms", "")
    if "delete" in values.get("cleanup.policy", "delete") and retention_ms.isdecimal() and age_ms > int(retention_ms):
        message = (
            f"records can expire at once: {age}, and topic {name} keeps records for {duration_text(int(retention_ms))}"
        )
        yield warning("copies-expire", message, advice, topic=name, age_ms=age_ms)
    if (limit_ms := values.get("message.timestamp.before.max.ms", "")).isdecimal() and age_ms > int(limit_ms):
        message = f"topic {name} would refuse records: {age}, which exceeds message.timestamp.before.max.ms"
        yield warning("records-refused", message, advice, topic=name)


def unread_settings(name: str, *, is_empty: bool) -> Consequence:
    """Return the warning about a target whose settings cannot be read. An empty target has no values to lose."""
    reason, advice = f"the settings of topic {name} cannot be read", "the check needs DescribeConfigs on the topic"
    if is_empty:
        return warning("retention-unchecked", f"the records may expire at once: {reason}", advice, topic=name)
    message = f"the records may expire at once or replace newer values: {reason}"
    return warning("target-unchecked", message, advice, topic=name)
