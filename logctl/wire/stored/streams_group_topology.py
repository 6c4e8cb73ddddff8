"""StreamsGroupTopology: what the application of a Streams group computes, type 23 (__consumer_offsets)."""

from __future__ import annotations

from logctl.wire.messages.streams_group_heartbeat import Subtopology
from logctl.wire.schema import INT32, STRING, Message, array, field


class StreamsGroupTopologyKey(Message, api_key=23, versions="0"):
    group_id: str = field(STRING, "0")  # group


class StreamsGroupTopologyValue(Message, api_key=23, versions="0", flexible="0+"):
    epoch: int = field(INT32, "0+")  # raised when the topology changes
    subtopologies: list[Subtopology] = field(array(Subtopology), "0+")  # its connected parts
