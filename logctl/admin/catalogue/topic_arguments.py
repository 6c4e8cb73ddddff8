"""Arguments with which reads select topics and partitions."""

from __future__ import annotations

from typing import Annotated

from logctl.admin.changes.arguments import Argument

TopicPatterns = Annotated[
    tuple[str, ...], Argument("Select topics by name or shell pattern ('order*'). Default: all topics.", "TOPIC")
]
TopicRegex = Annotated[
    str | None,
    Argument("Select topics by name or regular expression, as in Apache Kafka's tools.", "REGEX,...", "--topic"),
]
ExcludeInternal = Annotated[bool, Argument("Leave out internal topics, such as __consumer_offsets.")]
PartitionNumbers = Annotated[
    tuple[int, ...], Argument("Select only the partition with this number.", option="--partition", aliases=("-p",))
]
