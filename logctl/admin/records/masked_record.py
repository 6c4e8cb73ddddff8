"""Records that a masking rule has changed, as the shell prints them."""

from __future__ import annotations

from typing import Any, Final

from logctl.admin.records.text import BatchWriter, MaskedPayload
from logctl.wire.records import Record

MASKED_EXPORT: Final = (
    'this export has masked records, which are marked as "masked", and have *** in place of their data; `record '
    "produce` refuses them"
)


class MaskedRecord(Record):
    """A record with a mask in place of some of its stored data."""

    is_masked = True


class HiddenWhole(MaskedPayload):
    """The mask of a key or value in which the rules for single fields could not look for their fields.
    `is_plain_text`: the stored data is known to have no fields."""

    is_plain_text = False


def reversibly(write: BatchWriter) -> BatchWriter:
    """Return the writer that prints masked data with a schema as --decode does. The text that filters and the dashboard
    see has Avro's bytes as text or hexadecimal, from which --encode would make other bytes."""
    return lambda topic, partition, records: write(topic, partition, list(map(reversible, records)))


def reversible(record: Record) -> Record:
    """Return the record with its masked data as --decode prints it."""
    parts: dict[str, Any] = {
        part: MaskedPayload(data.reversible() or data)
        for part in ("key", "value")
        if isinstance(data := getattr(record, part), MaskedPayload) and data.reversible is not None
    }
    if not parts:
        return record
    changed = record._replace(**parts)
    vars(changed).update(vars(record))  # a share group's delivery count
    return changed
