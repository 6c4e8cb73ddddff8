"""DeleteGroups (key 42): forget groups without members, with their offsets (KIP-229).

Sent by admin tools to the groups' coordinator.

2   flexible
3   an error message for each group
"""

from __future__ import annotations

from logctl.wire.schema import INT16, INT32, STRING, Message, RequestMessage, Struct, array, field


class DeleteGroupsRequest(RequestMessage["DeleteGroupsResponse"], api_key=42, versions="0-3", flexible="2+"):
    groups_names: list[str] = field(array(STRING), "0+")  # groups to delete


class DeletableGroupResult(Struct):
    group_id: str = field(STRING, "0+")  # group
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    # in words; null when nothing went wrong or nothing is to be added
    error_message: str | None = field(STRING, "3+", nullable="3+", default=None)


class DeleteGroupsResponse(Message, api_key=42, versions="0-3", flexible="2+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed, or is to delay, this client
    results: list[DeletableGroupResult] = field(array(DeletableGroupResult), "0+")  # one per group
