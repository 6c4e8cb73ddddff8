"""ReportStalledDisks (key 20012): a node that waits for a disk asks whether the other nodes can take over.

An API between logctl's nodes. Apache Kafka can only fence a whole broker, whatever the state of the other disks.
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, INT16, INT32, INT64, STRING, Message, RequestMessage, array, field


class ReportStalledDisksRequest(
    RequestMessage["ReportStalledDisksResponse"], api_key=20012, versions="0", flexible="0+"
):
    node_id: int = field(INT32, "0+")  # the sender
    broker_epoch: int = field(INT64, "0+")  # the epoch of its registration; -1 for a node that is no broker
    log_dirs: list[str] = field(array(STRING), "0+")  # the stalled directories; empty while the disks are only slow
    is_on_probation: bool = field(BOOL, "0+")  # these directories work again, but not yet for long
    successors: list[int] = field(array(INT32), "0+")  # the nodes that have just answered with can_take_over


class ReportStalledDisksResponse(Message, api_key=20012, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    can_take_over: bool = field(BOOL, "0+")  # all disks of this node have just completed a write without delay
    handover_offset: int = field(INT64, "0+")  # from the controller: the metadata log's end after the handover, or 0
