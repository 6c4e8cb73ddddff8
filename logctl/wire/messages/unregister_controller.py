"""UnregisterController (key 94): forget a controller that will not come back."""

from __future__ import annotations

from logctl.wire.schema import INT16, INT32, STRING, Message, RequestMessage, field


class UnregisterControllerRequest(
    RequestMessage["UnregisterControllerResponse"], api_key=94, versions="0", flexible="0+"
):
    controller_id: int = field(INT32, "0+")  # controller


class UnregisterControllerResponse(Message, api_key=94, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed, or is to delay, this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    # in words; null when nothing went wrong or nothing is to be added
    error_message: str | None = field(STRING, "0+", nullable="0+")
