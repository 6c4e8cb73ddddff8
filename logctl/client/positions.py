"""Where in a partition: the positions that --from and --to name, and the offsets they turn out to be.

A position is the beginning, the end, an offset, N records before the end, or a moment in time; `time_search.py`
resolves it. A partition whose leader cannot be asked (ListOffsets) is an error, because a consumer that silently
leaves one out is worse than none.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from enum import Enum
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.consuming.read_errors import STORAGE_FAULTS, may_pass, read_refusal
from logctl.client.deadline import Backoff, Deadline
from logctl.client.read_requests import entries_request
from logctl.client.routing import Cluster, leaderless
from logctl.common.errors import UsageError
from logctl.common.times import NotATime, int64, parse_time_ms
from logctl.wire import errors
from logctl.wire.special_timestamps import EARLIEST, LATEST

if TYPE_CHECKING:
    from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse

TopicPartition = tuple[str, int]
"""(topic, partition)."""

_ELECTION_S: Final = 10.0


class PositionKind(Enum):
    BEGINNING = "beginning"
    END = "end"
    OFFSET = "offset"
    BEFORE_END = "before the end"
    TIME = "time"


class Position(NamedTuple):
    """`value`: the offset, the number of records before the end, or milliseconds since 1970."""

    kind: PositionKind
    value: int = 0


BEGINNING: Final = Position(PositionKind.BEGINNING)
END: Final = Position(PositionKind.END)

_DAY_MS: Final = 86_400_000
_LAST_DAY_MS: Final = 253_402_214_400_000
"""9999-12-31, which has no next day."""
_OFFSET_DIGITS: Final = 12


def by_topic(partitions: Iterable[TopicPartition]) -> dict[str, list[int]]:
    """The partition numbers of each topic."""
    numbers: dict[str, list[int]] = {}
    for topic, number in partitions:
        numbers.setdefault(topic, []).append(number)
    return numbers


def parse_position(text: str) -> Position:
    """'beginning', 'end', '42', '-100', '2026-01-31T12:00:00Z', '10m ago', '@1700000000000'. A bare number of 13 digits
    or more is milliseconds since 1970, since no offset is that large in practice. Ten digits are an offset, which a
    big partition can have; offset:N and @N are unambiguous.

    Raises UsageError.
    """
    word = text.strip()
    if word in ("beginning", "earliest", "start"):
        return BEGINNING
    if word in ("end", "latest"):
        return END
    prefix, _, rest = word.rpartition(":")
    if prefix == "offset" and rest.isascii() and rest.isdigit():
        return Position(PositionKind.OFFSET, int64(rest, text))
    if re.fullmatch(r"-[0-9]+", word):
        return Position(PositionKind.BEFORE_END, -int64(word, text))
    if re.fullmatch(r"[0-9]+", word) and len(word) <= _OFFSET_DIGITS:
        return Position(PositionKind.OFFSET, int(word))
    try:
        return Position(PositionKind.TIME, parse_time_ms(word))
    except NotATime:
        raise UsageError(
            f"{text!r} is not a position in a partition",
            "for a position in a partition, write beginning, end, an offset, -N for the last N records, or a time "
            "like 2026-01-31T12:00:00Z, 22:00 or '10m ago'",
        ) from None


def time_stop_remark(stop: Position | None) -> str:
    """Return what a read up to a time leaves out; '' for another end."""
    if stop is None or stop.kind is not PositionKind.TIME:
        return ""
    return (
        "--to ends each partition at its first record of that time or later; to find older timestamps behind it, as "
        "of loaded or returned records, give --search 'timestamp < TIME' instead"
    )


def empty_range_warning(start: Position, stop: Position | None) -> str:
    """Return the warning for two times between which no record can lie, or else an empty text."""
    if stop is None or not (start.kind is stop.kind is PositionKind.TIME) or start.value < stop.value:
        return ""
    if start.value > stop.value:
        return "the range of times is empty, because its start is after its end; give the earlier time first"
    fault = "the range of times is empty, because it ends where it starts"
    if start.value % _DAY_MS or not 0 <= start.value < _LAST_DAY_MS:
        return f"{fault}; the end is not included, so give a later end"
    from datetime import date, timedelta

    next_day = date(1970, 1, 2) + timedelta(milliseconds=start.value)
    return f"{fault}; a date means 00:00 UTC, so for that whole day end the range with --to {next_day}"


def parse_spans(offsets: str) -> dict[int, tuple[int, int]]:
    """Return the first offset and the end by partition, from a text such as 0:100-200,3:0-50. Raises UsageError."""
    spans: dict[int, tuple[int, int]] = {}
    for word in offsets.split(","):
        found = re.fullmatch(r"([0-9]{1,9}):([0-9]{1,18})-([0-9]{1,18})", word.strip())
        if found and int(found[1]) in spans:
            hint = "give one range for each partition, and repeat the command for a further range"
            raise UsageError(f"--offsets names partition {int(found[1])} twice", hint)
        if found is None or int(found[2]) > int(found[3]):
            hint = (
                "write each offset range as PARTITION:FIRST-END (END is excluded), with FIRST at most END and one "
                "range per partition: --offsets 0:100-200,3:0-50"
            )
            raise UsageError(f"--offsets: {word!r} is not a valid range", hint)
        spans[int(found[1])] = int(found[2]), int(found[3])
    return spans


class Range(NamedTuple):
    """What a partition holds: the first offset, and the one behind the last that may be read."""

    first: int
    end: int


def ranges(
    cluster: Cluster, partitions: Iterable[TopicPartition], committed: bool, deadline: Deadline
) -> dict[TopicPartition, Range]:
    """First and end offset of each partition; with `committed` the end is the last stable offset."""
    from logctl.client.reading import together

    wanted = list(partitions)
    firsts, ends = together(
        cluster,
        lambda: list_offsets(cluster, dict.fromkeys(wanted, EARLIEST), committed, deadline),
        lambda: list_offsets(cluster, dict.fromkeys(wanted, LATEST), committed, deadline),
    )
    return {partition: Range(firsts[partition], ends[partition]) for partition in wanted}


def list_offsets(
    cluster: Cluster, timestamps: Mapping[TopicPartition, int], committed: bool, deadline: Deadline
) -> dict[TopicPartition, int]:
    """The offset of the first record at or after each timestamp (ms), or of ListOffsets' special values; -1 for none.
    Markers and aborted records count as records here; `time_search.py` passes over them.

    Moved leaders are followed, and a partition without one is given a few seconds to get it. Raises OperationFailed for
    a partition without an answer, and after those seconds for a topic that does not exist.
    """
    found: dict[TopicPartition, int] = {}
    trouble: dict[TopicPartition, int] = {}
    patience, backoff = deadline.at_most(_ELECTION_S), Backoff()
    while True:
        open_still = {partition: when for partition, when in timestamps.items() if partition not in found}
        grouped = cluster.by_leader(open_still)
        without = grouped.pop(-1, [])
        requests = {
            node: offsets_request(partitions, open_still, committed, deadline) for node, partitions in grouped.items()
        }
        gathered = cluster.scatter(requests, deadline.at_most(deadline.left_s / 2))
        for response in gathered.answers.values():
            _take(response, found, trouble)
        missing = [partition for partition in timestamps if partition not in found]
        if not missing:
            return found
        if (error := next(iter(gathered.missing.values()), None)) and cluster.is_cut_off(error):
            raise error
        backoff.pause(patience if without else deadline)
        if without and patience.expired:
            raise leaderless(without)
        if deadline.expired:
            if trouble.get(missing[0]) not in STORAGE_FAULTS:
                for error in gathered.missing.values():
                    raise error
            raise _unresolved(missing[0], trouble)
        described = cluster.refresh(deadline, {topic for topic, _ in missing}).topics
        unknown = {topic.name for topic in described if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION}
        if patience.expired and (deleted := [partition for partition in missing if partition[0] in unknown]):
            raise _unresolved(deleted[0], trouble)


def offsets_request(
    partitions: list[TopicPartition], timestamps: Mapping[TopicPartition, int], committed: bool, deadline: Deadline
) -> ListOffsetsRequest:
    from logctl.wire.messages.list_offsets import ListOffsetsPartition

    topics: dict[str, list[ListOffsetsPartition]] = {}
    for partition in partitions:
        topic, number = partition
        entry = ListOffsetsPartition(partition_index=number, timestamp=timestamps[partition])
        topics.setdefault(topic, []).append(entry)
    return entries_request(topics, committed, deadline.left_ms)


def _take(response: ListOffsetsResponse, found: dict[TopicPartition, int], trouble: dict[TopicPartition, int]) -> None:
    for topic in response.topics:
        for entry in topic.partitions:
            partition = topic.name, entry.partition_index
            if entry.error_code == errors.NONE:
                found[partition] = entry.offset
            elif may_pass(entry.error_code):
                trouble[partition] = entry.error_code
            else:
                raise read_refusal(partition, entry.error_code)


def _unresolved(partition: TopicPartition, trouble: Mapping[TopicPartition, int]) -> Exception:
    if partition in trouble:
        return read_refusal(partition, trouble[partition])
    return leaderless([partition])
