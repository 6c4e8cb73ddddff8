"""The headers that the writers of dead letters add. Any producer can write them, so an origin is only a claim."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import lru_cache
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.listings.wording import counted, with_noun
from logctl.client.names import legal
from logctl.client.positions import TopicPartition
from logctl.wire.records import Headers, Record


class _Writer(NamedTuple):
    """A writer of dead letters. `prefix` comes before 'topic', 'partition' and 'offset' in the names of its headers.
    `bookkeeping` matches the names of all headers that the writer adds. `timestamp` names the header with the
    original's timestamp. `is_binary`: numbers are big-endian integers instead of digits. `prepends`: the writer puts
    its headers before those of the record."""

    prefix: str
    bookkeeping: str
    timestamp: str = ""
    is_binary: bool = False
    prepends: bool = False


_SPRING_NAMES: Final = (
    r"kafka_(dlt-)?(original|exception|key-exception)-.+|kafka_deliveryAttempt|springDeserializerException(Key|Value)"
    r"|retry_topic-(attempts|backoff-timestamp|original-timestamp)"
)
_CLOUD_STREAM_NAMES: Final = (
    r"x-original-(topic|partition|offset|timestamp|timestamp-type)|x-exception-(fqcn|message|stacktrace)"
)
_QUARKUS_NAMES: Final = (
    r"(dead-letter|delayed-retry)-(topic|partition|offset|reason|cause|(exception|cause)-class-name)"
    r"|delayed-retry-(count|(original|first-processing)-timestamp)|deserialization-failure-.+"
)
_SPRING: Final = _Writer("kafka_dlt-original-", _SPRING_NAMES, "kafka_dlt-original-timestamp", is_binary=True)
_SPRING_RETRIES: Final = _Writer("kafka_original-", _SPRING_NAMES, "kafka_original-timestamp", is_binary=True)
_CLOUD_STREAM: Final = _Writer("x-original-", _CLOUD_STREAM_NAMES, "x-original-timestamp", is_binary=True)
_QUARKUS: Final = _Writer("dead-letter-", _QUARKUS_NAMES, prepends=True)
_QUARKUS_RETRIES: Final = _Writer("delayed-retry-", _QUARKUS_NAMES, "delayed-retry-original-timestamp", prepends=True)
_CONNECT: Final = _Writer("__connect.errors.", r"__connect\.errors\..+")
_STREAMS: Final = _Writer("__streams.errors.", r"__streams\.errors\..+")
_SHARE_GROUPS: Final = _Writer("__dlq.errors.", r"__dlq\.errors\..+")
_OWN: Final = _Writer("logctl.origin.", r"logctl\.origin\..+", "logctl.origin.timestamp")

_EARLY_WRITERS: Final = {
    f"{writer.prefix}topic": writer for writer in (_SPRING, _SPRING_RETRIES, _CONNECT, _STREAMS, _SHARE_GROUPS, _OWN)
}
"""The only writers in a stored plan that lacks the key `restores`, by the header that names the topic."""
_WRITERS: Final = _EARLY_WRITERS | {
    f"{writer.prefix}topic": writer for writer in (_CLOUD_STREAM, _QUARKUS, _QUARKUS_RETRIES)
}
_MOST_DIGITS: Final = 15
_RETRY_SUFFIX: Final = "-dlt"
"""Spring's retry topics name a dead-letter topic by its main topic and this suffix, unless configured otherwise."""

NO_HEADER: Final = "no header names an origin"
INVALID_NAME: Final = "the origin is not a valid topic name"
NO_CONTENT: Final = "the share group stored neither key nor value (errors.deadletterqueue.copy.record.enable)"


class RecordOrigin(NamedTuple):
    """`partition` is -1 if the headers have no usable partition."""

    topic: str
    partition: int


def _last_writer(headers: Headers, writers: Mapping[str, _Writer] = _WRITERS) -> _Writer | None:
    """Return the writer of the last failure."""
    found = [writers[name] for name, _ in headers if name in writers]
    if found and found[-1].prepends:
        return next(writer for writer in found if writer.prepends)
    return found[-1] if found else None


def _fields(writer: _Writer, headers: Headers) -> dict[str, bytes | None]:
    """Return the value that counts for each name. Quarkus' dead-letter queue puts the last failure first. Its retry
    topics do the same for each retry, so that the last header names the topic in which the record began."""
    return dict(reversed(headers) if writer is _QUARKUS else headers)


def _number(writer: _Writer, value: bytes | None, size_bytes: int) -> int:
    """Return the number in a header, or -1 if the header has no usable number."""
    if value and writer.is_binary and len(value) == size_bytes and not value.isdigit():
        number = int.from_bytes(value, signed=True)
        return number if 0 <= number < 10**_MOST_DIGITS else -1
    return int(value) if value and value.isdigit() and len(value) <= _MOST_DIGITS else -1


def origin_of(record: Record, *, is_early_plan: bool = False) -> RecordOrigin | str:
    """Return the origin of the last failure, or why the record has none. With `is_early_plan`, only the headers count
    of `_EARLY_WRITERS`."""
    writer = _last_writer(record.headers, _EARLY_WRITERS if is_early_plan else _WRITERS)
    if writer is None:
        return NO_HEADER
    fields = _fields(writer, record.headers)
    topic = (fields[f"{writer.prefix}topic"] or b"").decode(errors="replace")
    if not legal(topic):
        return INVALID_NAME
    if writer is _SHARE_GROUPS and record.key is None and record.value is None:
        return NO_CONTENT
    return RecordOrigin(topic, _number(writer, fields.get(f"{writer.prefix}partition"), 4))


def original_of(record: Record) -> tuple[RecordOrigin, int] | None:
    """Return the origin and the offset of the record that has failed; None if the headers lack either."""
    origin, writer = origin_of(record), _last_writer(record.headers)
    if writer is None or isinstance(origin, str):
        return None
    offset = _number(writer, _fields(writer, record.headers).get(f"{writer.prefix}offset"), 8)
    return (origin, offset) if min(origin.partition, offset) >= 0 else None


def stated_time_ms(record: Record) -> int:
    """Return the original's timestamp as the last writer's headers give it, or -1."""
    writer = _last_writer(record.headers)
    if writer is None or not writer.timestamp:
        return -1
    return _number(writer, _fields(writer, record.headers).get(writer.timestamp), 8)


def restored(record: Record) -> Record:
    """Return a dead letter without the headers of its last writer, and with the original's timestamp if a header has
    it. An earlier writer's headers go too if they name the same topic. Otherwise they stay, because the original was
    then a dead letter or a retry itself."""
    origin = earlier = origin_of(record)
    while isinstance(origin, RecordOrigin) and isinstance(earlier, RecordOrigin) and earlier.topic == origin.topic:
        record = _without_last_writer(record)
        earlier = origin_of(record)
    return record


def _without_last_writer(record: Record) -> Record:
    writer, headers = _last_writer(record.headers), record.headers
    assert writer
    timestamp = stated_time_ms(record)
    first = 0
    if writer is _OWN:  # each copy has appended its own origin, and only the last copy is reversed
        first = max(index for index, (name, _) in enumerate(headers) if name == f"{_OWN.prefix}topic")
    kept = (header for header in headers[first:] if not _is_bookkeeping(writer.bookkeeping, header[0]))
    return record._replace(
        headers=(*headers[:first], *kept), timestamp=record.timestamp if timestamp < 0 else timestamp
    )


@lru_cache(1024)
def _is_bookkeeping(pattern: str, name: str) -> bool:
    return re.fullmatch(pattern, name) is not None


def origin_headers(place: TopicPartition, record: Record) -> Headers:
    """Return the headers with which a copy of this record can be sent back."""
    fields = {"topic": place[0], "partition": place[1], "offset": record.offset, "timestamp": record.timestamp}
    return tuple((_OWN.prefix + name, str(value).encode()) for name, value in fields.items())


class MissingParts:
    """Counts, by origin, the dead letters whose headers do not have all that a redrive needs."""

    def __init__(self) -> None:
        self._shared, self._retried, self._undated = Counter[str](), Counter[str](), Counter[str]()
        self._originals: dict[str, tuple[RecordOrigin, int]] = {}

    def add(self, record: Record) -> None:
        origin, writer = origin_of(record), _last_writer(record.headers)
        if isinstance(origin, str):
            return
        if writer is _SPRING_RETRIES:
            self._retried[origin.topic] += 1
        elif writer is _QUARKUS:
            self._undated[origin.topic] += 1
        elif writer is _SHARE_GROUPS:
            self._shared[origin.topic] += 1
            if original := original_of(record):
                self._originals.setdefault(origin.topic, original)

    def warnings(self, targets: Collection[str], command: Callable[[RecordOrigin, int], str]) -> Iterator[Consequence]:
        """Yield what the copies in these targets will lack. `command` returns the command that copies an original."""
        if count := sum(self._shared[name] for name in targets):
            examples = [self._originals[name] for name in sorted(targets) if name in self._originals]
            advice = f"; to copy an original instead, run for example `{command(*examples[0])}`" if examples else ""
            yield (
                warning(
                    "original-parts-missing",
                    f"the original's headers and timestamp are missing in {counted(count, 'record')}, "
                    f"because a share group stores only key and value{advice}",
                )
            )
        if count := sum(self._undated[name] for name in targets):
            yield (
                warning(
                    "original-parts-missing",
                    f"the original's timestamp is missing in {counted(count, 'record')}, "
                    "because Quarkus stores the time of the failure",
                )
            )

    def doubts(self, source: str, targets: Collection[str], exists: Callable[[str], bool]) -> Iterator[Consequence]:
        """Yield a warning if Spring's retry topics name other origins than the main topic of the dead-letter topic."""
        main = source.removesuffix(_RETRY_SUFFIX)
        others = sorted(name for name in targets if self._retried[name] and name != main)
        if others and main not in ("", source) and exists(main):
            count = counted(sum(self._retried[name] for name in others), "record")
            yield (
                warning(
                    "origin-doubtful",
                    f"{count} will go to {with_noun('topic', others)}, but may have failed in topic {main}: Spring's "
                    "retry topics keep the first origin, also in headers that a listener has forwarded; such records "
                    "need "
                    f"the target {main} and --drop-header 'kafka_*' --drop-header 'retry_topic-*' in place of "
                    "--to-origin",
                )
            )
