"""The metrics of the metadata quorum and of the controller."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from math import nan
from time import perf_counter
from typing import TYPE_CHECKING, Any, Final

from logctl.common.metrics.exposition import Family
from logctl.engine.controller.image import NO_LEADER, Image
from logctl.engine.monitoring.window import RecentGrowth
from logctl.engine.quorum.messages import NO_NODE
from logctl.engine.quorum.roles import FollowerState
from logctl.wire.stored.partition_change_record import PartitionChangeRecord

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.network.peers import Peers

_RAFT_LANES: Final = ("quorum", "metadata")
_RECOVERING: Final = 1


class QuorumMetrics:
    """Counts from `written` and `committed`, which the metadata log calls."""

    def __init__(self, metadata: MetadataLog, peers: Peers) -> None:
        self._metadata = metadata
        self._peers = peers
        self._end_offset = metadata.log_end
        self._uncommitted: deque[tuple[int, float]] = deque()
        """The end offset and the time of each append of this leader."""
        self._appended = self._fetched = self._commits = self._unclean_elections = self._fencings = 0
        self._commit_ms = 0.0
        self._recent_appended = RecentGrowth(lambda: self._appended)
        self._recent_fetched = RecentGrowth(lambda: self._fetched)
        self._recent_commits = RecentGrowth(lambda: self._commits)
        self._recent_commit_ms = RecentGrowth(lambda: self._commit_ms)
        self.windows = self._recent_appended, self._recent_fetched, self._recent_commits, self._recent_commit_ms

    def written(self) -> None:
        """Records were appended or copied."""
        before, self._end_offset = self._end_offset, self._metadata.log_end
        if self._metadata.is_leader:
            self._appended += max(self._end_offset - before, 0)
            self._uncommitted.append((self._end_offset, perf_counter()))
        else:
            self._fetched += max(self._end_offset - before, 0)
            self._uncommitted.clear()

    def committed(self, old: Image, new: Image, records: list[Any] | None) -> None:
        """A listener of the metadata log."""
        if records is None or not self._metadata.is_leader:
            return
        applied_offset = self._metadata.applied_offset
        while self._uncommitted and self._uncommitted[0][0] <= applied_offset:
            end_offset, written_s = self._uncommitted.popleft()
            if end_offset == applied_offset:  # earlier entries are control records, which no listener gets
                self._commits += 1
                self._commit_ms += (perf_counter() - written_s) * 1000
        self._unclean_elections += sum(_is_unclean_election(record, new) for record in records)
        if old.brokers is not new.brokers:
            serving = (one.broker_id for one in old.brokers.values() if one.active)
            self._fencings += sum(one in new.brokers and new.brokers[one].fenced for one in serving)

    def of_raft(self) -> list[Family]:
        def gauge(name: str, text: str, value: float | None) -> Family:
            return Family(f"kafka_server_raftmetrics_{name}", "gauge", text).add(value)

        def total(name: str, text: str, field: str) -> Family:
            value = sum(getattr(self._peers.traffic[lane], field) for lane in _RAFT_LANES)
            return Family(f"kafka_server_raftchannelmetrics_{name}_total", "counter", text).add(value)

        metadata, raft, commits = self._metadata, self._metadata.raft, self._recent_commits.amount
        vote = raft.node_id if raft.is_leader else getattr(raft.role, "voted_id", NO_NODE)
        state = type(raft.role).__name__.removesuffix("State").lower() if raft.is_voter else "observer"
        latency_ms = self._recent_commit_ms.amount / commits if commits else nan
        return [
            gauge(
                "append_records_rate",
                "Metadata records that this node appends per second as quorum leader.",
                self._recent_appended.per_second,
            ),
            gauge(
                "fetch_records_rate",
                "Metadata records fetched per second from the quorum leader.",
                self._recent_fetched.per_second,
            ),
            gauge(
                "commit_latency_avg",
                "Average milliseconds from the append of metadata records to their commit.",
                latency_ms,
            ),
            gauge("current_leader", "Node id of the quorum leader; -1 if unknown.", metadata.leader_id),
            gauge(
                "current_vote",
                "Id of the node that this node voted for in the current quorum epoch; -1 for none.",
                vote,
            ),
            gauge("current_epoch", "Current leader epoch of the metadata quorum.", metadata.epoch),
            gauge("high_watermark", "Offset up to which the metadata log is committed.", raft.high_watermark),
            gauge("log_end_offset", "End offset of this node's metadata log.", metadata.log_end),
            Family(
                "kafka_server_raftmetrics_current_state",
                "gauge",
                "Always 1; the current_state label holds this node's role in the metadata quorum.",
                ("current_state",),
            ).add(1, "leader" if raft.is_leader else state),
            total("incoming_byte", "Bytes received on this node's connections to quorum voters.", "bytes_in"),
            total("outgoing_byte", "Bytes sent on this node's connections to quorum voters.", "bytes_out"),
            total("request", "Requests sent to quorum voters.", "requests"),
            total("response", "Responses received from quorum voters.", "responses"),
        ]

    def of_controller(self) -> Iterator[Family | None]:
        """The counts of the cluster are absent on all nodes but the active controller. None: a pause is possible."""

        def gauge(name: str, text: str, value: int) -> Family:
            return Family(f"kafka_controller_kafkacontroller_{name}", "gauge", text).add(value)

        image, is_active = self._metadata.image, self._metadata.is_leader
        yield gauge("activecontrollercount", "1 if this node is the active controller, otherwise 0.", is_active)
        # current_leader is no evidence: a node that loses a pre-vote follows its last leader again, even a dead one.
        role = self._metadata.raft.role
        yield Family(
            "logctl_node_has_controller",
            "gauge",
            "1 while this node is the active controller or fetches from the active controller, otherwise 0.",
        ).add(is_active or (isinstance(role, FollowerState) and role.has_fetched))
        yield Family(
            "kafka_controller_controllerstats_uncleanleaderelections_total",
            "counter",
            "Unclean leader elections by this controller: the new partition leader may lack records.",
        ).add(self._unclean_elections)
        yield Family(
            "logctl_broker_fencings_total",
            "counter",
            "Brokers that this controller has fenced without a controlled shutdown.",
        ).add(self._fencings)
        if not is_active:
            return
        offline = 0
        for topic in image.topics.values():
            offline += sum([partition.leader == NO_LEADER for partition in topic.partitions.values()])
            yield None
        fenced = sum(broker.fenced for broker in image.brokers.values())
        yield gauge("offlinepartitionscount", "Partitions without a leader.", offline)
        yield gauge("globalpartitioncount", "Number of partitions in the cluster.", image.partition_count())
        yield gauge("globaltopiccount", "Topics of the cluster.", len(image.topics))
        yield gauge("activebrokercount", "Registered brokers that are not fenced.", len(image.brokers) - fenced)
        yield gauge("fencedbrokercount", "Registered brokers that are fenced.", fenced)


def _is_unclean_election(record: Any, image: Image) -> bool:
    if not isinstance(record, PartitionChangeRecord) or record.leader < 0:
        return False
    topic = image.topic_by_id(record.topic_id)
    return topic is not None and topic.partitions[record.partition_id].leader_recovery_state == _RECOVERING
