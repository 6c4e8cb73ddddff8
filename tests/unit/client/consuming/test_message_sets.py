"""Record formats 0 and 1, as kafka-python writes them."""

from __future__ import annotations

import random
import zlib
from contextlib import suppress

import pytest
from kafka.record.legacy_records import LegacyRecordBatchBuilder

from logctl.admin.records.verify import PartitionCheck
from logctl.client.consuming.message_sets import iter_converted
from logctl.wire.errors import WireError
from logctl.wire.records import Record, iter_batches, iter_records

RECORDS = [(100, b"a", b"x" * 200), (101, None, b""), (105, b"b", None)]


def message_set(magic: int, codec: int) -> bytearray:
    builder = LegacyRecordBatchBuilder(magic, codec, 1 << 20)
    for offset, key, value in RECORDS:
        builder.append(offset - 100 if magic and codec else offset, offset * 10, key, value)
    data = bytearray(builder.build())
    if codec:
        data[:8] = (105).to_bytes(8)
    return data


def checked(data: bytearray) -> PartitionCheck:
    check = PartitionCheck(100, compacted=True)
    for entry in iter_batches(data):
        check.feed(entry)
    return check


@pytest.mark.parametrize(("magic", "codec"), [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2), (1, 3)])
def test_messages_are_read_and_verified(magic: int, codec: int) -> None:
    data = message_set(magic, codec)
    read = [record for batch in iter_converted(bytes(data)) for record in iter_records(batch)]
    assert read == [Record(offset, offset * 10 if magic else -1, key, value, ()) for offset, key, value in RECORDS]
    assert (checked(data).records, checked(data).wrong) == (3, 0)
    data[-1] ^= 1
    assert checked(data).wrong == 1


def test_damage_under_a_right_checksum_raises_nothing_but_wire_errors() -> None:
    chance = random.Random(1)
    for _ in range(2000):
        message = bytearray(next(iter_batches(message_set(chance.randrange(2), chance.randrange(3)))))
        message[chance.randrange(min(60, len(message)))] = chance.randrange(256)
        message[12:16] = zlib.crc32(message[16:]).to_bytes(4)
        with suppress(WireError):
            list(iter_converted(bytes(message)))
