"""Finds the clients of a cluster: in the reports of logctl nodes, and among the members of groups."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logctl.admin.groups.groups import GroupSelection, describe_groups
from logctl.client.admin.clients import ClientFilter, reported_clients
from logctl.client.connection.link import NotOffered
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.addresses import java_spelling
from logctl.wire.messages.describe_clients import DescribeClientsResponse

_REPORT_TIMEOUT_S: Final = 5.0

TrafficRates = dict[tuple[int, str], float]
"""Bytes a second, by broker and topic."""


@dataclass
class SeenClient:
    """The connections with one user, client id, address and software. None stands for an unknown name. The figures
    count only if `is_measured`. `assigned`: the partitions that the client's groups have assigned to it."""

    user: str | None = None
    client_id: str | None = None
    address: str | None = None
    software: str | None = None
    is_measured: bool = False
    connections: int = 0
    throttled_ms: int = 0
    throttled_share: float = 0.0
    produced: TrafficRates = field(default_factory=dict)
    fetched: TrafficRates = field(default_factory=dict)
    groups: set[str] = field(default_factory=set)
    assigned: set[TopicPartition] = field(default_factory=set)


class GroupClient(NamedTuple):
    """A member of a group, as its coordinator describes it."""

    group: str
    client_id: str
    address: str
    assigned: frozenset[TopicPartition]


class ClientSurvey(NamedTuple):
    """`unmeasured`: the brokers that lack the API. `omitted`: the most clients that a broker left out of its report."""

    clients: list[SeenClient]
    unmeasured: list[int]
    omitted: int
    failures: dict[str, LogctlError]

    @property
    def is_complete(self) -> bool:
        return not (self.unmeasured or self.omitted or self.failures)


def survey_clients(
    cluster: Cluster, deadline: Deadline, wanted: ClientFilter, members: Iterable[GroupClient]
) -> ClientSurvey:
    """Return the clients that the known brokers report, each with its groups among `members`. If a broker lacks the
    API, the other members are clients too."""
    reports, missing = reported_clients(cluster, deadline.at_most(min(_REPORT_TIMEOUT_S, deadline.left_s / 2)), wanted)
    unmeasured = sorted(broker for broker, error in missing.items() if isinstance(error, NotOffered))
    failures = {f"broker {broker}": error for broker, error in missing.items() if broker not in unmeasured}
    clients = with_groups(merged_reports(reports), members, wanted, adds_members=bool(unmeasured))
    return ClientSurvey(clients, unmeasured, max((report.omitted for report in reports.values()), default=0), failures)


def group_clients(cluster: Cluster, deadline: Deadline) -> tuple[list[GroupClient], dict[str, LogctlError]]:
    """Return the members of all groups that the user may describe, and why some may be missing."""
    try:
        described = describe_groups(Coordinators(cluster), GroupSelection(), deadline.at_most(deadline.left_s / 3))
    except LogctlError as error:
        return [], {"groups": error}
    members = [
        GroupClient(
            group.name,
            member.client_id,
            member.host.rpartition("/")[2],
            frozenset((topic, number) for topic, numbers in (member.assignment or {}).items() for number in numbers),
        )
        for group in described.groups
        for member in group.members
    ]
    return members, dict(described.failures)


def merged_reports(reports: Mapping[int, DescribeClientsResponse]) -> list[SeenClient]:
    """Join the reports of all brokers. A client's pauses are those of the broker that throttles it most."""
    clients: dict[tuple[str, str, str, str], SeenClient] = {}
    for broker, report in reports.items():
        for entry in report.clients:
            user, client_id, host = (entry.user, entry.client_id, entry.host) if entry.host else (None, None, None)
            key = entry.user, entry.client_id, entry.host, entry.software
            client = clients.setdefault(
                key, SeenClient(user, client_id, host, entry.software or None, is_measured=True)
            )
            client.connections += entry.connections
            client.throttled_ms = max(client.throttled_ms, entry.throttled_ms)
            client.throttled_share = max(client.throttled_share, entry.throttled_share)
            client.produced.update({(broker, rate.topic): rate.bytes_per_s for rate in entry.produced})
            client.fetched.update({(broker, rate.topic): rate.bytes_per_s for rate in entry.fetched})
    return list(clients.values())


def with_groups(
    clients: Iterable[SeenClient], members: Iterable[GroupClient], wanted: ClientFilter, *, adds_members: bool
) -> list[SeenClient]:
    """Give each member's group to the client with its id and address. Among several such clients, those that fetch
    the member's topics are preferred, and then those that do not produce."""
    by_origin: dict[tuple[str | None, str], list[SeenClient]] = defaultdict(list)
    for client in clients:
        by_origin[client.client_id, java_spelling(client.address or "")].append(client)
    for member in members:
        assigned = {place for place in member.assigned if wanted.topic in (None, place[0])}
        if wanted.client_id not in (None, member.client_id) or (wanted.topic is not None and not assigned):
            continue
        candidates = by_origin[member.client_id, java_spelling(member.address)]
        if not candidates and adds_members and wanted.user is None:
            candidates.append(SeenClient(client_id=member.client_id, address=member.address))
        topics = {topic for topic, _ in assigned}
        readers = [client for client in candidates if any(topic in topics for _, topic in client.fetched)]
        for client in readers or [client for client in candidates if not client.produced] or candidates:
            client.groups.add(member.group)
            client.assigned |= assigned
    return [client for candidates in by_origin.values() for client in candidates]
