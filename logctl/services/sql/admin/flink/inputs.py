"""The inputs of a Flink job: the connection to the cluster, and the spellings of a topic's field names."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing
from typing import Final
from urllib.parse import urlsplit

from logctl.admin.contexts.java_properties import java_properties
from logctl.admin.contexts.session import Session
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.consuming.consumer import ConsumeOptions, Consumer
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, UsageError
from logctl.security.exposure import is_loopback
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.sources import TopicReading
from logctl.services.sql.model.flink.spellings import FieldSpellings

_SAMPLED_RECORDS: Final = 1000
"""At either end of a topic."""
_SAMPLED_BYTES: Final = 16 << 20
_FETCH_BYTES: Final = 1 << 20
_LEAST_PER_PARTITION: Final = 10


def flink_connection(session: Session, gateway_url: str) -> FlinkConnection:
    """The session's addresses, TLS and login. Raises UsageError."""
    security = java_properties(session.target, session.connection_settings, session.ask)
    connection = FlinkConnection(session.connection_settings.servers_for_java(), security)
    parts = urlsplit(gateway_url)
    if connection.has_secrets and parts.scheme != "https" and not is_loopback(parts.hostname or ""):
        raise UsageError(
            "Flink needs the password or key that logctl uses to connect to Kafka, "
            f"and the Flink SQL gateway at {gateway_url} would receive it unencrypted",
            "put a TLS proxy in front of the Flink SQL gateway, or reach the gateway through a tunnel to localhost",
        )
    return connection


def topic_ranges(cluster: Cluster, topic: str, deadline: Deadline) -> dict[TopicPartition, Range]:
    """The committed records of each partition. Raises the errors of a missing or forbidden topic."""
    return ranges(cluster, Consumer(cluster, [topic], ConsumeOptions()).partitions(deadline), True, deadline)


def sampled_reading(cluster: Cluster, held: Mapping[TopicPartition, Range], deadline: Deadline) -> TopicReading:
    """With the spellings of the first and the last records. Raises UsageError for records with a schema id."""
    count = max(_LEAST_PER_PARTITION, _SAMPLED_RECORDS // max(1, len(held)))
    heads = {partition: (first, min(end, first + count)) for partition, (first, end) in held.items()}
    tails = {partition: (max(first + count, end - count), end) for partition, (first, end) in held.items()}
    samples = _sample(cluster, heads, deadline), _sample(cluster, tails, deadline)
    keys, values = (first + last for first, last in zip(*samples, strict=True))
    if any(value[:1] == b"\0" for value in values):
        raise UsageError(
            f"topic {next(iter(held))[0]} has records with a schema id, and Flink reads only plain JSON",
            "leave out --engine flink",
        )
    return TopicReading(FieldSpellings(values), FieldSpellings(keys))


def _sample(
    cluster: Cluster, spans: Mapping[TopicPartition, tuple[int, int]], deadline: Deadline
) -> tuple[list[bytes], list[bytes]]:
    """Keys and values."""
    keys: list[bytes] = []
    values: list[bytes] = []
    filled = {partition: span for partition, span in spans.items() if span[0] < span[1]}
    with closing(ChunkReader(cluster, filled, timeout_s=deadline.left_s, fetch_bytes=_FETCH_BYTES)) as reader:
        while not reader.is_finished and sum(map(len, values)) < _SAMPLED_BYTES:
            if deadline.expired:
                topic = next(iter(spans))[0]
                message = f"cannot prepare the Flink query: topic {topic} could not be sampled {deadline.limit}"
                raise DeadlineExceeded(message, "raise --timeout")
            for _, chunk in reader.poll(min(1.0, deadline.left_s)):
                keys += filter(None, chunk.keys.to_list())
                values += filter(None, chunk.values.to_list())
    return keys, values
