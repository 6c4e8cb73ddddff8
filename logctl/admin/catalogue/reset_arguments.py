"""The targets of an offset reset, which groups and Kafka Streams applications share."""

from __future__ import annotations

from typing import Annotated

from logctl.admin.changes.arguments import Argument

ToLatest = Annotated[bool, Argument("Reset to the latest offset of each partition.")]
ToOffset = Annotated[int | None, Argument("Reset each partition to this offset.", "N")]
ShiftBy = Annotated[int | None, Argument("Shift the committed offsets by N; a negative N moves back.", "N")]
ToDatetime = Annotated[
    str | None,
    Argument("Reset to the first record at or after this time: 2026-01-31T12:00+01:00; UTC without a zone.", "TIME"),
]
ByDuration = Annotated[
    str | None,
    Argument("Reset to the offsets at the current time minus this duration, such as PT1H, P1D or 1h.", "PT1H"),
]
FromFile = Annotated[str | None, Argument("Reset to the offsets in this CSV file; '-' reads stdin.", "FILE")]
