"""WriteShareGroupState (key 85): keep the state of share partitions (KIP-932).

Sent by partition leaders to the share coordinator.

1   how many deliveries are finished (KIP-1226)
"""

from __future__ import annotations

from logctl.wire.messages.delete_share_group_state import StateResult
from logctl.wire.messages.read_share_group_state import StateBatch
from logctl.wire.schema import INT32, INT64, STRING, UUID, Message, RequestMessage, Struct, array, field


class PartitionData(Struct):
    partition: int = field(INT32, "0+")  # partition number
    state_epoch: int = field(INT32, "0+")  # epoch of the share partition's state, raised by initialisation
    leader_epoch: int = field(INT32, "0+")  # epoch of the leader that writes
    start_offset: int = field(INT64, "0+")  # first record not yet finished; -1 unchanged
    # records from the start offset on whose delivery is finished; -1 unknown (KIP-1226)
    delivery_complete_count: int = field(INT32, "1+", default=-1)
    state_batches: list[StateBatch] = field(array(StateBatch), "0+")  # ranges whose state changed


class WriteStateData(Struct):
    topic_id: bytes = field(UUID, "0+")  # topic, by identifier
    partitions: list[PartitionData] = field(array(PartitionData), "0+")  # by partition


class WriteShareGroupStateRequest(
    RequestMessage["WriteShareGroupStateResponse"], api_key=85, versions="0-1", flexible="0+"
):
    group_id: str = field(STRING, "0+")  # group
    topics: list[WriteStateData] = field(array(WriteStateData), "0+")  # by topic


class WriteShareGroupStateResponse(Message, api_key=85, versions="0-1", flexible="0+"):
    results: list[StateResult] = field(array(StateResult), "0+")  # by topic
