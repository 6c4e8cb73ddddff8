"""DescribeBuild (key 20008): the version and commit of logctl that a node runs, and on request its load.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, FLOAT64, INT8, INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, field


class DescribeBuildRequest(RequestMessage["DescribeBuildResponse"], api_key=20008, versions="0", flexible="0+"):
    voter_id: int = field(INT32, "0+", default=-1)  # the voter to pass the request on to; -1 for the node itself
    with_load: bool = field(BOOL, "0+", tagged="0+", tag=0)  # also report the load; not passed on to a voter


class LoadTotals(Struct):
    epoch: int = field(INT64, "0+")  # only totals of the same epoch can be compared; 0 if the load is not reported
    clock_s: float = field(FLOAT64, "0+")  # a monotonic clock
    idle_s: float = field(FLOAT64, "0+")  # time in which the event loop waited
    requests: int = field(INT64, "0+")  # received requests, also those of other nodes
    produces: int = field(INT64, "0+")  # answered Produce requests
    produce_s: float = field(FLOAT64, "0+")  # their time from request to response
    flushes: int = field(INT64, "0+")  # finished disk flushes
    flush_s: float = field(FLOAT64, "0+")  # their time
    fetched_bytes_per_s: float = field(FLOAT64, "0+")  # sent to consumers in about the last ten seconds


class DescribeBuildResponse(Message, api_key=20008, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    version: str = field(STRING, "0+")  # version of logctl
    commit: str | None = field(STRING, "0+", nullable="0+", default=None)  # full hash; null unknown
    modified: int = field(INT8, "0+", default=-1)  # 1 if the source differed from the commit, 0 if not, -1 unknown
    uptime_ms: int = field(INT64, "0+", default=-1)  # time since the node's start
    # time since the node started or saw a broker register, whichever was later
    stable_ms: int = field(INT64, "0+", default=-1)
    load: LoadTotals = field(LoadTotals, "0+", tagged="0+", tag=0)  # only on request
    closes_topics: bool = field(BOOL, "0+", tagged="0+", tag=1)  # refuses the producers of a topic with a marker
    withholds_offsets: bool = field(BOOL, "0+", tagged="0+", tag=2)  # consumers wait for the end of a restore
