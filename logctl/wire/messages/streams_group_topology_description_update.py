"""StreamsGroupTopologyDescriptionUpdate (key 93): a Streams client describes its topology (KIP-1331).

Sent to the group's coordinator when the answer to a heartbeat asks for it.
"""

from __future__ import annotations

from logctl.wire.schema import INT8, INT16, INT32, STRING, Message, RequestMessage, Struct, array, field


class TopologyDescriptionNode(Struct):
    name: str = field(STRING, "0+")  # node of the processing graph
    node_type: int = field(INT8, "0+")  # 1 source, 2 processor, 3 sink
    source_topics: list[str] = field(array(STRING), "0+")  # topics that a source reads
    # topic that a sink writes to; null when it is chosen for each record
    sink_topic: str | None = field(STRING, "0+", nullable="0+", default=None)
    stores: list[str] = field(array(STRING), "0+")  # state stores that a processor uses
    successors: list[str] = field(array(STRING), "0+")  # nodes that come after it


class TopologyDescriptionSubtopology(Struct):
    subtopology_id: str = field(STRING, "0+")  # subtopology, connected part of the application's processing graph
    nodes: list[TopologyDescriptionNode] = field(array(TopologyDescriptionNode), "0+")  # its nodes


class TopologyDescriptionGlobalStore(Struct):
    source: TopologyDescriptionNode = field(TopologyDescriptionNode, "0+")  # node that feeds the store
    processor: TopologyDescriptionNode = field(TopologyDescriptionNode, "0+")  # node that fills it


class TopologyDescription(Struct):
    # connected parts of the graph
    subtopologies: list[TopologyDescriptionSubtopology] = field(array(TopologyDescriptionSubtopology), "0+")
    # state stores that every client holds whole
    global_stores: list[TopologyDescriptionGlobalStore] = field(array(TopologyDescriptionGlobalStore), "0+")


class StreamsGroupTopologyDescriptionUpdateRequest(
    RequestMessage["StreamsGroupTopologyDescriptionUpdateResponse"], api_key=93, versions="0", flexible="0+"
):
    group_id: str = field(STRING, "0+")  # group
    member_id: str = field(STRING, "0+")  # member that sends it
    topology_epoch: int = field(INT32, "0+")  # topology that is described
    topology_description: TopologyDescription = field(TopologyDescription, "0+")  # its description


class StreamsGroupTopologyDescriptionUpdateResponse(Message, api_key=93, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed, or is to delay, this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    # in words; null when nothing went wrong or nothing is to be added
    error_message: str | None = field(STRING, "0+", nullable="0+", default=None)
