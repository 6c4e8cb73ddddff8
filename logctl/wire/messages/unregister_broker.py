"""UnregisterBroker (key 64): forget a broker that will not come back (KIP-631)."""

from __future__ import annotations

from logctl.wire.schema import INT16, INT32, STRING, Message, RequestMessage, field


class UnregisterBrokerRequest(RequestMessage["UnregisterBrokerResponse"], api_key=64, versions="0", flexible="0+"):
    broker_id: int = field(INT32, "0+")  # broker


class UnregisterBrokerResponse(Message, api_key=64, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed, or is to delay, this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    # in words; null when nothing went wrong or nothing is to be added
    error_message: str | None = field(STRING, "0+", nullable="0+")
