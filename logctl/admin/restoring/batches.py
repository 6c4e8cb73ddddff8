"""Record batches in the form in which a broker accepts them from a producer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from logctl.common.errors import OperationFailed
from logctl.wire import compression, records
from logctl.wire.errors import WireError


class PlainBatch(NamedTuple):
    """A batch with consecutive offsets and its own timestamps, so that a broker accepts it from a producer."""

    header: records.BatchHeader
    data: records.Buffer

    def new_records(self) -> list[records.NewRecord]:
        """Raises OperationFailed."""
        return [record for _, record in self.numbered_records()]

    def numbered_records(self) -> list[tuple[int, records.NewRecord]]:
        """Return each record with its offset. Raises OperationFailed."""
        try:
            found = records.unchecked_records(self.data, self.header)
            return [(one.offset, records.NewRecord(one.key, one.value, one.headers, one.timestamp)) for one in found]
        except WireError as error:
            message = f"the record batch at offset {self.header.base_offset} is malformed: {error}"
            raise OperationFailed(message) from None


def built_batch(new: Sequence[records.NewRecord], codec: int) -> PlainBatch:
    data = records.build_batch(new, compression=compression.NAMES[codec])
    return PlainBatch(records.read_header(data), data)


def is_plain(header: records.BatchHeader) -> bool:
    """Return whether a stored batch can be produced without encoding its records again."""
    has_own_times = not header.attributes & (records.LOG_APPEND_TIME | records.DELETE_HORIZON)
    return has_own_times and header.count == header.last_offset_delta + 1
