"""Names a difference between a partition and its copy. Its sentences hold offsets, and never the data of records."""

from __future__ import annotations

from hashlib import blake2b
from itertools import islice
from typing import Final, Literal, NamedTuple

from logctl.services.mirror.admin.verify.logs import ComparedLog
from logctl.wire.records import Record

DifferenceKind = Literal[
    "missing", "extra", "doubled", "changed", "reordered", "offset_map", "key_missing", "key_extra"
]

_NEARBY_RECORDS: Final = 10_000
_FIELDS: Final = ("key", "value", "headers", "timestamp")
_SENTENCES: Final[dict[DifferenceKind, str]] = {
    "missing": "the record at source offset {source} is missing on the target",
    "extra": "the record at target offset {target} is not in the source topic",
    "doubled": "the record at target offset {target} repeats the record at target offset {other}",
    "changed": "the record at source offset {source} and its copy at target offset {target} differ in {fields}",
    "reordered": "the record at source offset {source} was copied out of order, to target offset {other}",
    "offset_map": "the mirror's offset translation is wrong at source offset {source} and target offset {target}",
    "key_missing": (
        "the target topic lacks the newest record of a key (source offset {source}, copied to target offset {target})"
    ),
    "key_extra": (
        "the target topic still has a record key that is gone from the source topic (the key's newest record was at "
        "source offset {source}, and was copied to target offset {target})"
    ),
}


class RecordDifference(NamedTuple):
    """The offsets are where the two logs part. `fields`: what has changed. `other_offset`: on the target, the first
    copy of a doubled record, or the place of a reordered record."""

    kind: DifferenceKind
    source_offset: int
    target_offset: int
    fields: tuple[str, ...] = ()
    other_offset: int | None = None

    @property
    def sentence(self) -> str:
        return _SENTENCES[self.kind].format(
            source=self.source_offset, target=self.target_offset, other=self.other_offset, fields=", ".join(self.fields)
        )


def explain(
    found: RecordDifference, source: ComparedLog, target: ComparedLog, source_end: int, target_end: int
) -> RecordDifference:
    """Refine a difference by the content of the records near it, without the offset map, which may be wrong."""
    found = found._replace(
        source_offset=min(found.source_offset, source_end), target_offset=min(found.target_offset, target_end)
    )
    if found.kind not in ("missing", "extra", "changed"):
        return found
    originals, _ = _digests(source, found.source_offset, source_end)
    copies, copy_offsets = _digests(target, found.target_offset, target_end)
    if originals and originals == copies:
        return found._replace(kind="offset_map")
    comes_later = bool(originals) and originals[0] in copies[1:]
    comes_early = bool(copies) and copies[0] in originals[1:]
    if comes_later and comes_early and originals[0] != copies[0]:
        return found._replace(kind="reordered", other_offset=copy_offsets[copies.index(originals[0])])
    if found.kind == "missing" or (found.kind == "changed" and comes_early):
        return found._replace(kind="missing")
    earlier, earlier_offsets = _digests(target, max(0, found.target_offset - _NEARBY_RECORDS), found.target_offset)
    if copies and copies[0] in earlier:
        return found._replace(kind="doubled", other_offset=earlier_offsets[earlier.index(copies[0])])
    if found.kind == "extra" or comes_later:
        return found._replace(kind="extra")
    return found._replace(fields=_changed_fields(found, source, target))


def _digests(log: ComparedLog, start: int, end: int) -> tuple[list[bytes], list[int]]:
    """The digests and the offsets of the first records from `start` on."""
    digests, offsets = [], []
    for record in islice(log.read(start, end).records(), _NEARBY_RECORDS):
        digests.append(_digest(record))
        offsets.append(record.offset)
    return digests, offsets


def _digest(record: Record) -> bytes:
    digest = blake2b(repr((record.timestamp, record.key, record.headers, record.value is None)).encode())
    digest.update(record.value or b"")
    return digest.digest()[:16]


def _changed_fields(found: RecordDifference, source: ComparedLog, target: ComparedLog) -> tuple[str, ...]:
    original = next(source.read(found.source_offset, found.source_offset + 1).records(), None)
    copy = next(target.read(found.target_offset, found.target_offset + 1).records(), None)
    if original is None or copy is None:
        return ("content",)  # removed since the comparison
    return tuple(field for field in _FIELDS if getattr(original, field) != getattr(copy, field))
