"""Arguments of the commands about topics and partitions."""

from __future__ import annotations

from typing import Annotated, Literal

from logctl.admin.changes.arguments import Argument

TopicPatterns = Annotated[
    tuple[str, ...], Argument("Select topics by name or shell pattern ('order*'). Default: all topics.", "TOPIC")
]
PartitionPatterns = Annotated[
    tuple[str, ...],
    Argument(
        "Select topics by name or shell pattern ('order*'), or some of their partitions (orders:0,1). "
        "Default: all topics.",
        "TOPIC",
    ),
]
TopicRegex = Annotated[
    str | None,
    Argument("Select topics by name or regular expression, as in Apache Kafka's tools.", "REGEX,...", "--topic"),
]
MatchingTopics = Annotated[
    tuple[str, ...], Argument("Select the topics that match this shell pattern, except internal topics.", "PATTERN")
]
ExcludeInternal = Annotated[bool, Argument("Leave out internal topics, such as __consumer_offsets.")]
PartitionNumbers = Annotated[
    tuple[int, ...], Argument("Select only the partition with this number.", option="--partition", aliases=("-p",))
]
NewPartitions = Annotated[
    str | None, Argument("Broker ids for the new partitions: ':' between replicas, ',' between partitions.", "1:2,2:3")
]
StartGroups = Annotated[
    Literal["empty", "all", "none"] | None,
    Argument(
        "The topic's groups that start at offset 0 in new partitions. Default: all; empty: those without members."
    ),
]
DataFormat = Literal["string", "short", "int", "long", "float", "double", "msgpack", "cbor"]
