"""Reads the rounds of `cluster clients`."""

from __future__ import annotations

import math
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final

from logctl.admin.compaction.segment_roll import TRANSACTIONAL_PREFIX
from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas.client_estimates import SeenProducer, recent_producers
from logctl.admin.quotas.client_listing import CLIENTS, ClientLimit, ListedClient, client_columns, client_label
from logctl.admin.quotas.client_survey import (
    ClientSurvey,
    GroupClient,
    SeenClient,
    TrafficRates,
    group_clients,
    survey_clients,
)
from logctl.admin.quotas.quotas import LIMITS, in_order, list_quotas
from logctl.admin.topics.topic_writers import recent_writes
from logctl.admin.topics.topics import TopicSelection, list_topics
from logctl.client.admin.clients import ClientFilter
from logctl.client.names import is_internal
from logctl.client.positions import TopicPartition, ranges
from logctl.common.errors import LogctlError, OperationFailed
from logctl.common.system import posix_shell
from logctl.security.quotas import QuotaEntity, client, matches

_GROUPS_EVERY_S: Final = 10.0
_PARTITIONS_MAX: Final = 2000

_Quotas = Mapping[QuotaEntity, Mapping[str, float]]


class ClientMonitor:
    """Keeps the members of the groups between rounds, because describing all groups is costly."""

    def __init__(self, wanted: ClientFilter, *, reads_groups: bool = True) -> None:
        self._wanted = wanted
        self._members: list[GroupClient] = []
        self._group_failures: dict[str, LogctlError] = {}
        self._groups_due_s = 0.0 if reads_groups else math.inf

    def look(self, session: Session) -> View:
        """Return the clients, busiest first. Raises if no broker answers, and for a filter that cannot be applied."""
        cluster = session.cluster
        survey = self._survey(session)
        has_reports = len(survey.unmeasured) < len(cluster.brokers)
        if self._wanted.user is not None and not has_reports:
            raise OperationFailed("this cluster does not report the users of its clients", "leave out --user")
        unknown = list(self._gaps(survey, has_reports))
        quotas = _read_quotas(session, unknown)
        items = [client_item(seen, quotas) for seen in survey.clients]
        if survey.unmeasured and self._wanted.user is None and self._wanted.client_id is None:
            items += map(_producer_item, self._producers(session, survey.unmeasured, unknown))
        failures = {**(self._group_failures if survey.unmeasured else {}), **survey.failures}
        shape = {"has_reports": has_reports, "has_estimates": bool(survey.unmeasured)}
        items.sort(key=_busiest_first)
        if self._wanted.topic is not None:  # the readers of a flooded topic are as busy as its writer
            items.sort(key=lambda item: -(item["bytes_in_per_s"] or 0))
        view = CLIENTS.view(items, failures, cluster_id=cluster.cluster_id, unknown=unknown)
        return view._replace(
            columns=client_columns(**shape), footnotes=unknown, observed=shape, empty="no client was found"
        )

    def _survey(self, session: Session) -> ClientSurvey:
        cluster, deadline = session.cluster, session.deadline
        if self._wanted.topic is None:
            cluster.refresh(deadline)
        else:
            for error in list_topics(cluster, TopicSelection((self._wanted.topic,)), deadline).failures.values():
                raise error
        if (began_s := time.monotonic()) >= self._groups_due_s:
            self._members, self._group_failures = group_clients(cluster, deadline)
            self._groups_due_s = began_s + max(_GROUPS_EVERY_S, 10 * (time.monotonic() - began_s))
        survey = survey_clients(cluster, deadline, self._wanted, self._members)
        if survey.failures and len(survey.failures) == len(cluster.brokers):
            raise next(iter(survey.failures.values()))
        return survey

    def _gaps(self, survey: ClientSurvey, has_reports: bool) -> Iterator[str]:
        if survey.unmeasured:
            where = f"on broker {join_names(survey.unmeasured)}" if has_reports else "on this cluster"
            yield f"only group members and idempotent producers can be seen {where}"
            yield "unknown: users, software, bytes, throttling, producers' client ids"
        elif self._group_failures:
            yield f"some groups are unknown: {next(iter(self._group_failures.values())).message}"
        if survey.omitted:
            yield f"a broker left out its {survey.omitted:,} least busy clients; name a topic, a user or a client id"

    def _producers(self, session: Session, brokers: list[int], unknown: list[str]) -> list[SeenProducer]:
        """Return the producers of the partitions that these brokers lead, and add what is missing to `unknown`."""
        cluster, name = session.cluster, self._wanted.topic
        places = [
            (topic.name, partition.partition_index)
            for topic in cluster.refresh(session.deadline, None if name is None else [name]).topics
            if name is not None or not is_internal(topic)
            for partition in topic.partitions
            if partition.leader_id in brokers
        ]
        if name is None and len(places) > _PARTITIONS_MAX:
            unknown.append(f"producers are not read from {len(places):,} partitions; name a topic")
            return []
        producers, error = recent_producers(cluster, places, session.deadline)
        if error is not None:
            unknown.append(f"some producers are unknown: {error.message}")
        producers = [seen for seen in producers if not (seen.transactional_id or "").startswith(TRANSACTIONAL_PREFIX)]
        if name is not None and not producers and error is None:
            unknown += _unseen_writers(session, places)
        return producers


def _unseen_writers(session: Session, places: list[TopicPartition]) -> list[str]:
    """Return a sentence if these partitions were written lately, although they show no producer."""
    try:
        writes = recent_writes(
            session.cluster, ranges(session.cluster, places, False, session.deadline), session.deadline
        )
    except LogctlError as error:
        return [f"whether the topic is being written is unknown: {error.message}"]
    return [f"topic {topic} was written in the last minute, by a producer that cannot be seen" for topic in writes]


def _read_quotas(session: Session, unknown: list[str]) -> _Quotas:
    try:
        quotas = list_quotas(session.cluster, session.deadline)
    except LogctlError as error:
        unknown.append(f"the clients' quotas are unknown: {error.message}")
        return {}
    return {tuple(sorted(subject.parts)): limits for subject, limits in quotas}


def client_item(seen: SeenClient, quotas: _Quotas) -> ListedClient:
    """Return the row of a client. The parts of each entity in `quotas` must be sorted."""
    produced, fetched = _by_topic(seen.produced), _by_topic(seen.fetched)
    used = {*produced, *fetched, *(topic for topic, _ in seen.assigned)}
    topics = sorted(used, key=lambda topic: (-produced.get(topic, 0) - fetched.get(topic, 0), topic))
    names = seen.client_id, seen.user, seen.address, seen.software
    is_measured = seen.is_measured
    return {
        "name": posix_shell.join(name for name in names if name is not None) or "<others>",
        "user": seen.user,
        "client_id": seen.client_id,
        "address": seen.address,
        "software": seen.software,
        "connections": seen.connections if is_measured else None,
        "bytes_in_per_s": round(sum(produced.values()), 1) if is_measured else None,
        "bytes_out_per_s": round(sum(fetched.values()), 1) if is_measured else None,
        "throttled_percent": round(100 * seen.throttled_share) if is_measured else None,
        "throttled_ms": seen.throttled_ms if is_measured else None,
        "topics": topics,
        "traffic": [
            {"topic": topic, "bytes_in_per_s": produced.get(topic), "bytes_out_per_s": fetched.get(topic)}
            for topic in topics
        ],
        "groups": sorted(seen.groups),
        "quotas": _limits(seen, quotas),
        "producer_id": None,
        "transactional_id": None,
        "records_in_per_s": None,
    }


def _limits(seen: SeenClient, quotas: _Quotas) -> list[ClientLimit]:
    if seen.client_id is None or not quotas:
        return []
    return [
        {"limit": key, "value": value, "entity": [{"type": kind, "name": name} for kind, name in in_order(entity)]}
        for key in LIMITS
        for entity, value in matches(quotas, key, client(seen.user or "", seen.client_id))[:1]
    ]


def _by_topic(rates: TrafficRates) -> dict[str, float]:
    totals: dict[str, float] = defaultdict(float)
    for (_, topic), rate in rates.items():
        totals[topic] += rate
    return {topic: round(total, 1) for topic, total in totals.items()}


def _producer_item(producer: SeenProducer) -> ListedClient:
    item, rates = client_item(SeenClient(), {}), producer.record_rates
    item["producer_id"], item["transactional_id"] = producer.producer_id, producer.transactional_id
    item["name"] = client_label(item)
    item["records_in_per_s"] = round(sum(rates.values()), 1)
    item["topics"] = sorted(rates, key=lambda topic: (-rates[topic], topic))
    item["traffic"] = [{"topic": topic, "bytes_in_per_s": None, "bytes_out_per_s": None} for topic in item["topics"]]
    return item


def _busiest_first(item: ListedClient) -> tuple[float, float, bool, str]:
    byte_rate = (item["bytes_in_per_s"] or 0) + (item["bytes_out_per_s"] or 0)
    return -byte_rate, -(item["records_in_per_s"] or 0), not item["topics"], item["name"]
