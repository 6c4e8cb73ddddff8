"""MirrorMaker's records as JSON, and as its formatters of Apache Kafka 4.3.1 printed them."""

from __future__ import annotations

import struct

import pytest

from logctl.admin.records.internal_topics import formatter_text, internal_reader
from logctl.admin.records.text import DecodedJson, Undecodable
from logctl.admin.records.topic_formats import TopicFormat
from logctl.services.mirror.model.mirror_maker_records import checkpoint_record, heartbeat_record
from logctl.wire.records import Record


@pytest.mark.parametrize(
    ("topic", "parts", "printed"),
    [
        (
            "a.heartbeats",
            heartbeat_record("a", "b", 5),
            "Heartbeat{sourceClusterAlias=a, targetClusterAlias=b, timestamp=5}",
        ),
        (
            "a.checkpoints.internal",
            checkpoint_record("g", "a.t", 3, 10, 7, "m"),
            "Checkpoint{consumerGroupId=g, topicPartition=a.t-3, upstreamOffset=10, downstreamOffset=7, metadata=m}",
        ),
        (
            "mm2-offset-syncs.b.internal",
            (b"\0\1t\0\0\0\3", struct.pack(">qq", 10, 7)),
            "OffsetSync{topicPartition=t-3, upstreamOffset=10, downstreamOffset=7}",
        ),
    ],
)
def test_only_a_record_with_the_exact_layout_is_decoded(topic: str, parts: tuple[bytes, ...], printed: str) -> None:
    record, topic_format = Record(0, 0, parts[0], parts[1], ()), TopicFormat(internal=internal_reader(topic))
    formatter = f"{printed.partition('{')[0]}Formatter"
    assert formatter_text(formatter, record, lambda *fields: fields) == f"{printed}\n".encode()
    assert isinstance(topic_format.decoded(record).value, DecodedJson)
    for value in (parts[1] + b"x", *(parts[1][:length] for length in range(len(parts[1])))):
        other = topic_format.decoded(record._replace(value=value))
        assert (other.key, other.value, type(other.value)) == (record.key, value, Undecodable)
