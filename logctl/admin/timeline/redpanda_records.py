"""A classic group's record as Redpanda stores it: Apache Kafka's layout, with a version before each member."""

from __future__ import annotations

from logctl.wire.primitives import Buffer
from logctl.wire.schema import BYTES, INT16, INT32, INT64, STRING, Message, Struct, array, field


class RedpandaMember(Struct):
    member_version: int = field(INT16, "0+")
    member_id: str = field(STRING, "0+")
    group_instance_id: str | None = field(STRING, "3+", nullable="3+", default=None)
    client_id: str = field(STRING, "0+")
    client_host: str = field(STRING, "0+")
    rebalance_timeout: int = field(INT32, "1+", default=-1)
    session_timeout: int = field(INT32, "0+")
    subscription: Buffer = field(BYTES, "0+")
    assignment: Buffer = field(BYTES, "0+")


class RedpandaGroupMetadataValue(Message, api_key=2, versions="0-3"):
    protocol_type: str = field(STRING, "0+")
    generation: int = field(INT32, "0+")
    protocol: str | None = field(STRING, "0+", nullable="0+")
    leader: str | None = field(STRING, "0+", nullable="0+")
    current_state_timestamp: int = field(INT64, "2+", default=-1)
    members: list[RedpandaMember] = field(array(RedpandaMember), "0+")
