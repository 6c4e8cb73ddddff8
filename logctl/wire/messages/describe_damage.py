"""DescribeDamage (key 20005): the records that a broker has found damaged or missing in its logs, and the faults of
its log directories.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.messages.report_log_ends import LogEnd
from logctl.wire.schema import BOOL, INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, array, field


class DescribeDamageRequest(RequestMessage["DescribeDamageResponse"], api_key=20005, versions="0", flexible="0+"):
    pass


class DamagedPartition(Struct):
    topic: str = field(STRING, "0+")  # topic name
    partition_index: int = field(INT32, "0+")  # partition number
    offset: int = field(INT64, "0+")  # the first offset that cannot be read
    end_offset: int = field(INT64, "0+")  # the offset at which reading can continue
    description: str = field(STRING, "0+")  # what is wrong there, and in which file
    places: int = field(INT32, "0+")  # how many damaged places the log has
    is_replaced: bool = field(BOOL, "0+")  # the log was set aside, to be copied from another replica
    is_lost: bool = field(BOOL, "0+")  # the only copy has lost these records
    is_compact_only: bool = field(BOOL, "0+")  # the cleanup.policy lacks delete, so DeleteRecords is refused


class FaultyLogDir(Struct):
    log_dir: str = field(STRING, "0+")  # absolute path of the directory
    is_closed: bool = field(BOOL, "0+")  # its replicas are offline; otherwise it only refuses writes
    description: str = field(STRING, "0+")  # the operation that fails, and why
    hint: str = field(STRING, "0+")  # what the operator can do
    is_full: bool = field(BOOL, "0+", tag=0)  # it refuses only producers' records, for lack of space


class StalledLogDir(Struct):
    node_id: int = field(INT32, "0+")  # this node, or a node that has reported to this node
    log_dir: str = field(STRING, "0+")  # absolute path of the directory
    is_on_probation: bool = field(BOOL, "0+")  # the disk works again, but not yet for long


class SlowLogDir(Struct):
    log_dir: str = field(STRING, "0+")  # absolute path of the directory
    flush_ms: int = field(INT32, "0+")  # the median of its slow flushes in the last minute


class StrayFolder(Struct):
    path: str = field(STRING, "0+")  # absolute path of the folder
    offset: int = field(INT64, "0+", default=-1)  # the first offset that a truncation moved here; -1: a whole log
    end_offset: int = field(INT64, "0+", default=-1)  # the log end offset before the truncation
    is_loss: bool = field(BOOL, "0+")  # there is evidence that the truncation removed committed records
    is_from_journal: bool = field(BOOL, "0+", tag=0)  # the records are from a flush journal that did not fit the log


class DescribeDamageResponse(Message, api_key=20005, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    partitions: list[DamagedPartition] = field(array(DamagedPartition), "0+")  # replicas on this broker
    log_dirs: list[FaultyLogDir] = field(array(FaultyLogDir), "0+")  # directories that do not work
    leaderless_logs: list[LogEnd] = field(array(LogEnd), "0+", tagged="0+", tag=0)  # replicas without a leader
    strays: list[StrayFolder] = field(array(StrayFolder), "0+", tagged="0+", tag=1)  # records that were set aside
    stalls: list[StalledLogDir] = field(array(StalledLogDir), "0+", tagged="0+", tag=2)  # of all nodes
    slow_log_dirs: list[SlowLogDir] = field(array(SlowLogDir), "0+", tagged="0+", tag=3)  # of this node
