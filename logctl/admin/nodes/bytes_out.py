"""Bytes a second that consumers read. No Kafka request reports them, so they come from the nodes' metrics endpoints.

Like Apache Kafka's BytesOutPerSec, a node's counter includes the batches that this process fetches for the age of a
group's lag. On a quiet topic these are as many bytes as the group reads, so they are subtracted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from typing import Final

from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.nodes.reuse import Reuse
from logctl.admin.records.sample import sampled_bytes
from logctl.admin.topics.byte_rates import ByteRates
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common import metrics_listener
from logctl.common.errors import LogctlError
from logctl.local.folder_logins import node_metrics_login
from logctl.security.http_json import basic_authorization
from logctl.security.route import Route

_COUNTER: Final = re.compile(rb'\nkafka_server_brokertopicmetrics_bytesout_total\{topic="([\w.-]+)"\} ([1-9]\d*)')
_LOOPBACK: Final = re.compile(r"localhost|127\.[\d.]+|::1")
_ADDRESSES_KEPT_S: Final = 120.0
_PATIENCE_S: Final = 1.0
_REUSE: Final = 300
_RESPONSE_BYTES_MAX: Final = 64 << 20

Counters = Mapping[str, int]


class ReadMeter:
    """An endpoint that does not answer is left alone until the addresses are read again."""

    def __init__(self) -> None:
        self._rates = ByteRates({}, {})
        self._reuse = Reuse()
        self._addresses: dict[int, tuple[str, int]] = {}
        self._addresses_s: float | None = None
        self._last: tuple[float, Mapping[int, Counters]] = (0.0, {})
        self._sampled: Mapping[int, Counters] = {}

    def look(self, cluster: Cluster, view: ClusterView, deadline: Deadline) -> ByteRates:
        """Return the rates since the last look. Topics have a rate only if every broker has."""
        if self._reuse.is_fresh("bytes out", view.taken_s):
            return self._rates
        if self._addresses_s is None or view.taken_s - self._addresses_s >= _ADDRESSES_KEPT_S:
            self._addresses, self._addresses_s = _addresses(cluster, view, deadline.at_most(_PATIENCE_S)), view.taken_s
        counters, sampled = {}, {}
        patience = deadline.at_most(2 * _PATIENCE_S)
        with self._reuse.reading("bytes out", view.taken_s, _REUSE):
            for broker in self._addresses.keys() & view.brokers.keys() - view.silent.keys():
                try:
                    if not patience.expired:
                        sampled[broker] = sampled_bytes(view.cluster_id, broker)
                        counters[broker] = _scrape(cluster.client.route, *self._addresses[broker], view.cluster_id)
                except OSError, HTTPException, LogctlError:
                    del self._addresses[broker]
        return self.take(view, counters, sampled)

    def take(
        self, view: ClusterView, counters: Mapping[int, Counters], sampled: Mapping[int, Counters] = {}
    ) -> ByteRates:
        """Compare the counters by broker and topic with the last. A counter that fell belongs to a restarted node.
        `sampled`: the part of each counter that this process has fetched."""
        (before_s, before), self._last = self._last, (view.taken_s, counters)
        sampled_before, self._sampled = self._sampled, sampled
        by_topic, by_broker = dict.fromkeys(view.topics, 0.0), {}
        for broker in counters.keys() & before.keys() if view.taken_s > before_s else ():
            now, then = counters[broker], before[broker]
            sent = {topic: now.get(topic, 0) - then.get(topic, 0) for topic in now.keys() | then.keys()}
            if min(sent.values(), default=0) >= 0:
                own_now, own_then = sampled.get(broker, {}), sampled_before.get(broker, {})
                for topic in own_now.keys() & sent.keys():
                    sent[topic] = max(0, sent[topic] - own_now[topic] + own_then.get(topic, 0))
                by_broker[broker] = sum(sent.values()) / (view.taken_s - before_s)
                for topic in sent.keys() & by_topic.keys():
                    by_topic[topic] += sent[topic] / (view.taken_s - before_s)
        self._rates = ByteRates(by_topic if by_broker.keys() >= view.brokers.keys() else {}, by_broker)
        return self._rates


def _addresses(cluster: Cluster, view: ClusterView, deadline: Deadline) -> dict[int, tuple[str, int]]:
    brokers = {Entity("broker", str(broker)): broker for broker in view.brokers.keys() - view.silent.keys()}
    addresses = {}
    with suppress(LogctlError):
        for entity, settings in describe_each(cluster, brokers, deadline, [metrics_listener.SETTING]).answers.items():
            listener = next((setting.value for setting in settings if setting.name == metrics_listener.SETTING), None)
            if address := metrics_address(listener or "", view.brokers[brokers[entity]].address.host):
                addresses[brokers[entity]] = address
    return addresses


def metrics_address(listener: str, broker_host: str) -> tuple[str, int] | None:
    """Return where this machine reaches a broker's metrics.listener: always on the broker's own host. None without a
    fixed port, and for the loopback address of another machine."""
    try:
        host, port = metrics_listener.parse_address(listener)
    except ValueError:
        return None
    if _LOOPBACK.fullmatch(host):
        return (host, port) if port and _LOOPBACK.fullmatch(broker_host) else None
    return (broker_host, port) if port else None


def _scrape(route: Route, host: str, port: int, cluster_id: str | None = None) -> Counters:
    """Return the counters that are not 0. Raises OSError, HTTPException and LogctlError."""
    login = None if route.tunnel else node_metrics_login(cluster_id, host, port)
    with closing(HTTPConnection(host, port, _PATIENCE_S)) as connection:
        connection.sock = route.connect(host, port, _PATIENCE_S)
        connection.request("GET", "/metrics", headers=basic_authorization(login.reveal()) if login else {})
        text = connection.getresponse().read(_RESPONSE_BYTES_MAX)
    if b"kafka_server_replicamanager_leadercount" not in text or len(text) == _RESPONSE_BYTES_MAX:
        raise HTTPException("the response is not the whole metrics of a broker")
    return {topic.decode(): int(total) for topic, total in _COUNTER.findall(text)}
