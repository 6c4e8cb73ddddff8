"""What a mirror stores about groups in its control topic.

    group/TOPIC/BLOCK/GROUP   by partition, a GroupRecord as an array; BLOCK is the partition number divided by 32
    groups                    when all groups of the source were last read

A record is written only when it changes, and always before the commit that it announces.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.client.admin.share_positions import SharePosition
from logctl.client.positions import TopicPartition
from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading
from logctl.services.mirror.model.offset_map import Accuracy, Translation

_PREFIX: Final = "group/"
_LAST_READ_KEY: Final = "groups"
_SHARE: Final = StoredFields(SharePosition, "start offset finished")
_BLOCK: Final = 32
"""So many partitions fit a record, each with the 4 KiB of metadata that brokers accept by default."""

GroupPartition = tuple[str, TopicPartition]
"""A group, and a partition as the source names it."""


class GroupRecord(NamedTuple):
    """`source_offset`: None if the source no longer has the offset. `generation`: of the offset map when the offset was
    read, or -1 if the map was that of an earlier topic. `written`: the offsets on the target that count as the
    mirror's, newest last. `inverted`: the translation by the map of the opposite mirror, which is stored on the source.
    `carried`: the last source offset whose translation was on the target, or was about to be committed there.
    `kind`: the type of a share or streams group, else empty. `share`: of a share group. `is_foreign`: the share
    group's position on the target is not the mirror's, even if the source's offset was carried earlier.
    `own_commit`: in a failback, the offset that the group had committed on the lost target, if that offset lies behind
    records which the reversed mirror has not copied.
    """

    source_offset: int | None
    metadata: str = ""
    read_ms: int = 0
    generation: int = 0
    written: tuple[int, ...] = ()
    inverted: Translation | None = None
    carried: int | None = None
    kind: str = ""
    share: SharePosition | None = None
    is_foreign: bool = False
    own_commit: int | None = None

    def has_carried(self, offset: int) -> bool:
        """Whether the translation of this offset, as the source stores it, has reached the target."""
        if self.share is not None and offset == self.share.start:
            offset = self.share.offset
        return self.carried == offset


def group_records(control: MirrorControl) -> dict[GroupPartition, GroupRecord]:
    records = {}
    with reading(control.name, "group"):
        for key, value in control.with_prefix(_PREFIX).items():
            topic, _, group = key.split("/", 2)
            for number, fields in decode(value)["offsets"].items():
                records[group, (topic, int(number))] = _record(fields)
    return records


def last_read_ms(control: MirrorControl) -> int:
    """When all groups of the source were last read; 0 if never."""
    with reading(control.name, _LAST_READ_KEY):
        return int(decode(control.records[_LAST_READ_KEY])["read_ms"]) if _LAST_READ_KEY in control.records else 0


def last_read_entry(read_ms: int) -> ControlEntry:
    return _LAST_READ_KEY, encode({"read_ms": read_ms})


def changed_entries(
    stored: Mapping[GroupPartition, GroupRecord], wanted: Mapping[GroupPartition, GroupRecord | None]
) -> list[ControlEntry]:
    """The entries that apply `wanted`, in which None removes a record."""
    blocks: dict[str, dict[int, object]] = {
        _key(place): {} for place, record in wanted.items() if record != stored.get(place)
    }
    for place, record in {**stored, **wanted}.items() if blocks else ():
        if record is not None and (block := blocks.get(_key(place))) is not None:
            block[place[1][1]] = _array(record)
    return [(key, encode({"offsets": block}) if block else None) for key, block in blocks.items()]


def _array(record: GroupRecord) -> list[object]:
    """Return the record as it is stored. The fields from `kind` on are left out unless the record needs them."""
    inverted = record.inverted and (record.inverted.offset, record.inverted.accuracy.value)
    share = record.share and _SHARE.values(record.share)
    own_commit = () if record.own_commit is None else (record.own_commit,)
    later = (record.kind, share, record.is_foreign, *own_commit) if record.kind or own_commit else ()
    return [
        record.source_offset,
        record.metadata,
        record.read_ms,
        record.generation,
        record.written,
        inverted,
        record.carried,
        *later,
    ]


def _record(array: list[Any]) -> GroupRecord:
    source_offset, metadata, read_ms, generation, written, inverted, carried, *later = array
    kind, share, *rest = later or ("", None)
    return GroupRecord(
        source_offset=source_offset,
        metadata=metadata,
        read_ms=read_ms,
        generation=generation,
        written=tuple(written),
        inverted=None if inverted is None else Translation(offset=int(inverted[0]), accuracy=Accuracy(inverted[1])),
        carried=carried,
        kind=kind,
        share=None if share is None else _SHARE.read(share),
        is_foreign=any(rest[:1]),
        own_commit=int(rest[1]) if rest[1:] else None,
    )


def _key(place: GroupPartition) -> str:
    group, (topic, number) = place
    return f"{_PREFIX}{topic}/{number // _BLOCK}/{group}"
