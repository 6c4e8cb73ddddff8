"""InitializeShareGroupState (key 83): begin to keep the state of share partitions (KIP-932).

Sent by the group coordinator to the share coordinator.
"""

from __future__ import annotations

from logctl.wire.messages.delete_share_group_state import StateResult
from logctl.wire.schema import INT32, INT64, STRING, UUID, Message, RequestMessage, Struct, array, field


class PartitionData(Struct):
    partition: int = field(INT32, "0+")  # partition number
    state_epoch: int = field(INT32, "0+")  # epoch of the share partition's state, raised by initialisation
    start_offset: int = field(INT64, "0+")  # where to begin; -1 not decided yet


class InitializeStateData(Struct):
    topic_id: bytes = field(UUID, "0+")  # topic, by identifier
    partitions: list[PartitionData] = field(array(PartitionData), "0+")  # by partition


class InitializeShareGroupStateRequest(
    RequestMessage["InitializeShareGroupStateResponse"], api_key=83, versions="0", flexible="0+"
):
    group_id: str = field(STRING, "0+")  # group
    topics: list[InitializeStateData] = field(array(InitializeStateData), "0+")  # by topic


class InitializeShareGroupStateResponse(Message, api_key=83, versions="0", flexible="0+"):
    results: list[StateResult] = field(array(StateResult), "0+")  # by topic
