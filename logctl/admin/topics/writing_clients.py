"""Who writes topics. Leaders remember idempotent producers by their ids, and only a transactional id gives such a
producer a name. logctl's nodes also report the user, client id and host of each recent writer."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from logctl.admin.changes.snapshot import Topic
from logctl.admin.topics.client_listing import TopicWriters, WritingClient, WritingProducer
from logctl.client.admin.clients import ClientFilter, reported_clients
from logctl.client.admin.transactions import Wanted, list_transactions, producers_of
from logctl.client.deadline import Deadline
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError


def writers_of(cluster: Cluster, topics: Sequence[Topic], deadline: Deadline) -> dict[str, TopicWriters]:
    """Return the writers of each topic, with requests to each broker for all topics together. What cannot be read is
    named in `unseen`."""
    names = [topic.name for topic in topics]
    (clients, unseen_clients), (producers, unseen) = together(
        cluster, lambda: _clients(cluster, names, deadline), lambda: _producers(cluster, topics, deadline)
    )
    return {
        name: {
            "clients": None if clients is None else clients.get(name, []),
            "producers": producers.get(name, []),
            "unseen": [*unseen_clients, *unseen.get(name, ())],
        }
        for name in names
    }


def _clients(
    cluster: Cluster, topics: Sequence[str], deadline: Deadline
) -> tuple[dict[str, list[WritingClient]] | None, list[str]]:
    """Return the reported clients by topic, or None if no broker reports any, and what is unseen."""
    wanted = ClientFilter(topics[0] if len(topics) == 1 else None)
    reports, missing = reported_clients(cluster, deadline, wanted) if cluster.offers("DescribeClients") else ({}, {})
    if not reports:
        is_denied = any(isinstance(error, AccessDenied) for error in missing.values())
        right = " (needs `describe-configs` on the cluster)" if is_denied else ""
        return None, [f"writers without idempotence, and writers' users and hosts{right}"]
    rates = Counter[tuple[str, str, str, str]]()
    for client in (client for report in reports.values() for client in report.clients):
        for rate in client.produced:
            rates[rate.topic, client.user, client.client_id, client.host] += round(rate.bytes_per_s)
    by_topic: dict[str, list[WritingClient]] = {}
    for (topic, user, client_id, host), bytes_per_s in rates.most_common():
        entry: WritingClient = {"user": user, "client_id": client_id, "host": host, "bytes_per_s": bytes_per_s}
        by_topic.setdefault(topic, []).append(entry)
    unseen = ["writers without idempotence that have paused for 5 min"]
    unseen += [f"the clients of broker {broker}, which did not report them" for broker in sorted(missing)]
    unseen += ["the least busy clients"] if any(report.omitted for report in reports.values()) else []
    return by_topic, unseen


def _producers(
    cluster: Cluster, topics: Sequence[Topic], deadline: Deadline
) -> tuple[dict[str, list[WritingProducer]], dict[str, list[str]]]:
    """Return the producers by topic, and what is unseen by topic."""
    places = [(topic.name, one.number) for topic in topics for one in topic.partitions if one.leader is not None]
    try:
        states, failures = producers_of(cluster, places, deadline)
    except LogctlError as error:
        return {}, {topic.name: [f"producer ids ({error.message})"] for topic in topics}
    partial = {topic for topic, _ in failures}
    partial |= {topic.name for topic in topics if any(one.leader is None for one in topic.partitions)}
    unseen = {topic: ["the producers of partitions that did not answer"] for topic in partial}
    for (topic, _), failure in failures.items():
        if isinstance(failure, AccessDenied):
            unseen[topic] = ["producer ids (needs `read` on the topic)"]
    transactional = [state for state in states if state.is_open or state.coordinator_epoch >= 0]
    names = _transactional_ids(cluster, {state.producer_id for state in transactional}, deadline)
    for topic in {state.place[0] for state in transactional if state.producer_id not in names}:
        unseen.setdefault(topic, []).append("transactional ids that have expired or are hidden from this user")
    newest_ms = defaultdict[tuple[str, int], int](lambda: -1)
    for state in states:
        key = state.place[0], state.producer_id
        newest_ms[key] = max(newest_ms[key], state.last_timestamp_ms)
    by_topic: dict[str, list[WritingProducer]] = {}
    for (topic, number), at_ms in sorted(newest_ms.items(), key=lambda entry: -entry[1]):
        by_topic.setdefault(topic, []).append(
            {
                "producer_id": number,
                "transactional_id": names.get(number),
                "last_write_ms": at_ms if at_ms >= 0 else None,
            }
        )
    return by_topic, unseen


def _transactional_ids(cluster: Cluster, producer_ids: Collection[int], deadline: Deadline) -> dict[int, str]:
    if not producer_ids:
        return {}
    try:
        listed = list_transactions(cluster, Wanted(producer_ids=tuple(sorted(producer_ids))), deadline)
    except LogctlError:
        return {}
    return {entry.producer_id: entry.transactional_id for entry in listed.transactions}
