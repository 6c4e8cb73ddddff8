"""DescribeBuild (key 20008): the version and commit of logctl that a node runs.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import INT8, INT16, INT32, INT64, STRING, Message, RequestMessage, field


class DescribeBuildRequest(RequestMessage["DescribeBuildResponse"], api_key=20008, versions="0", flexible="0+"):
    voter_id: int = field(INT32, "0+", default=-1)  # the voter to pass the request on to; -1 for the node itself


class DescribeBuildResponse(Message, api_key=20008, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    version: str = field(STRING, "0+")  # version of logctl
    commit: str | None = field(STRING, "0+", nullable="0+", default=None)  # full hash; null unknown
    modified: int = field(INT8, "0+", default=-1)  # 1 if the source differed from the commit, 0 if not, -1 unknown
    uptime_ms: int = field(INT64, "0+", default=-1)  # time since the node's start
    # time since the node started or saw a broker register, whichever was later
    stable_ms: int = field(INT64, "0+", default=-1)
