"""The metrics of a node's connections, requests, flushes and disks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from logctl.common.metrics.exposition import Family
from logctl.common.system.process_usage import disk_bytes
from logctl.engine.log.disk import DiskFault
from logctl.engine.monitoring.broker_metrics import counter
from logctl.wire.api import API

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.log_dirs import LogDir
    from logctl.engine.monitoring.request_times import RequestTimes
    from logctl.engine.network.server import Server


def of_server(server: Server, listeners: Iterable[str], idle_ratio: float) -> list[Family]:
    """One thread does the work of both of Apache Kafka's pools, so both have its idle share."""
    open_counts = Counter(dict.fromkeys(listeners, 0))
    open_counts.update([connection.peer.listener for connection in server.connections.values()])
    totals, idle = server.metrics, "Share of the time in which the node's event loop was idle, from 0 to 1."
    connections = Family(
        "kafka_server_socket_server_metrics_connection_count", "gauge", "Open connections.", ("listener",)
    )
    connections.rows += [((listener,), count) for listener, count in open_counts.items()]
    expiries = Family(
        "logctl_listener_certificate_expiry_timestamp_seconds",
        "gauge",
        "When the listener's TLS certificate expires.",
        ("listener",),
    )
    for name, secured in server.secured.items():
        expiries.add(secured.certificate_expiry_s, name)
    return [
        connections,
        expiries,
        Family("kafka_network_socketserver_networkprocessoravgidle_percent", "gauge", idle).add(idle_ratio),
        Family("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", "gauge", idle).add(idle_ratio),
        counter("connections_accepted", "Accepted connections.", totals.connections_accepted),
        counter(
            "connections_refused", "Connections refused by a connection limit or quota.", totals.connections_refused
        ),
        counter(
            "connections_cut",
            "Connections that the node closed because a request was invalid, failed or did not arrive in time.",
            totals.connections_cut,
        ),
        counter("network_received_bytes", "Bytes received on the listeners.", totals.bytes_in),
        counter("network_sent_bytes", "Bytes sent on the listeners.", totals.bytes_out),
        counter(
            "fast_path_requests",
            "Number of requests served on the fast path, which saves CPU time by decoding only part of a request "
            "(for example Produce, group heartbeats and OffsetCommit).",
            totals.requests_quick,
        ),
        counter("request_faults", "Requests that ended in an internal fault of the node.", totals.requests_failed),
        counter("throttles", "Times that a client was throttled for exceeding a quota.", totals.throttles),
        counter("throttle_seconds", "Total seconds that clients were throttled by quotas.", totals.throttled_ms / 1000),
        counter("write_failures", "Failed writes to partition logs.", totals.write_failures),
        counter("flushes", "Disk flushes started; one flush can cover several logs.", totals.flushes),
        Family(
            "logctl_flush_duration_seconds", "histogram", "Seconds per disk flush, which can cover several logs."
        ).add(totals.flush_times),
    ]


def of_requests(times: RequestTimes) -> list[Family]:
    counts = Family("logctl_requests_total", "counter", "Received requests.", ("api",))
    seconds = Family(
        "logctl_request_duration_seconds", "histogram", "Seconds from a Kafka request to its response.", ("api",)
    )
    for api_key, count in times.counts.items():
        counts.add(count, API[api_key].name)
        seconds.add(times.seconds[api_key].copy(), API[api_key].name)
    return [counts, seconds]


def of_stalls(directories: Sequence[LogDir], stalled: Sequence[str]) -> Family:
    family = Family("logctl_log_dir_stalled", "gauge", "1 while the disk completes no writes.", ("log_dir",))
    for directory in directories:
        family.add(int(directory.path in stalled), directory.path)
    return family


def of_disks(directories: Sequence[LogDir]) -> list[Family]:
    """Not on the loop: a failing disk may take long to answer."""
    free = Family("logctl_log_dir_free_bytes", "gauge", "Free bytes on the log directory's volume.", ("log_dir",))
    total = Family("logctl_log_dir_size_bytes", "gauge", "Size in bytes of the log directory's volume.", ("log_dir",))
    full = Family("logctl_log_dir_full", "gauge", "1 while producers are refused for lack of space.", ("log_dir",))
    reserve = Family("logctl_log_dir_reserve_bytes", "gauge", "Bytes left in the reserve file.", ("log_dir",))
    for directory in directories:
        full.add(int(directory.space.is_full), directory.path)
        reserve.add(None if directory.failed else directory.space.reserved_bytes, directory.path)
        try:
            total_bytes, free_bytes = (None, None) if directory.failed else directory.disk.space(directory.path)
        except DiskFault:
            continue
        free.add(free_bytes, directory.path)
        total.add(total_bytes, directory.path)
    read_bytes, written_bytes = disk_bytes()
    offline = sum(directory.failed or directory.is_full or directory.fault is not None for directory in directories)
    return [
        free,
        total,
        full,
        reserve,
        Family("kafka_log_logmanager_offlinelogdirectorycount", "gauge", "Faulty log directories.").add(offline),
        Family("kafka_server_kafkaserver_linux_disk_read_bytes", "gauge", "Disk bytes read by this node.").add(
            read_bytes
        ),
        Family("kafka_server_kafkaserver_linux_disk_write_bytes", "gauge", "Disk bytes written by this node.").add(
            written_bytes
        ),
    ]
