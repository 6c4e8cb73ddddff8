"""The type that tells exports which records a masking rule has changed."""

from __future__ import annotations

from typing import Final

from logctl.wire.records import Record

MASKED_EXPORT: Final = (
    'this export has masked records, which are marked as "masked": a load would write *** in place of their data; '
    "`logctl record copy` copies the stored data"
)


class MaskedRecord(Record):
    """A record with a mask in place of some of its stored data."""

    is_masked = True
