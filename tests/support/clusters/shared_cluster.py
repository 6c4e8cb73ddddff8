"""Three brokers that many teams share, with a steady load.

with running_shared_cluster(folder, "usual") as shared:
    shared.bootstrap, shared.groups_of("stuck")

A team has 30 topics with 200 partitions, 15 groups, 100 ACLs and 10 users with quotas. In each round its two busy
topics get 100 records a partition, and its quiet topic gets one. The other topics were written an hour ago.

| Role | A group of this role |
| --- | --- |
| app | commits the ends of the round before |
| retired | has no member, and unread records |
| stuck | has a member, but its offsets in a busy topic never move |
| late | reads the quiet topic ten minutes late |

Members join and commit, but fetch nothing, so that thousands of them leave the processors to the measured program.
"""

from __future__ import annotations

import random
import threading
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

from support.clusters.local_cluster import several_up
from support.fakes.groups import assignment, subscription
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import by_topic
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.access_control import AclOperation, AclPermission, AclResource, PatternType
from logctl.wire.messages import alter_client_quotas as quotas
from logctl.wire.messages import alter_user_scram_credentials as scram
from logctl.wire.messages import create_acls, create_topics, join_group, offset_commit, produce, sync_group
from logctl.wire.records import NewRecord, build_batch
from logctl.wire.schema import Message

TEAMS: Final = {"usual": 10, "large": 100}
ROUND_MS: Final = 10_000
_LATE_ROUNDS: Final = 60
_BUSY_PARTITIONS: Final = (24, 12)
_IDLE_PARTITIONS: Final = (24, *[12] * 4, *[6] * 10, 4, *[3] * 8, 1, 1, 1)
_PATIENCE_S: Final = 300.0
_SETTINGS: Final = {
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.replication.factor": "1",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


class SharedGroup(NamedTuple):
    """Only the first of the topics can get new records."""

    role: str
    topics: tuple[str, ...]


@contextmanager
def running_shared_cluster(folder: Path, size: str, engine: str = "logctl") -> Iterator[SharedCluster]:
    """Start and fill the cluster, and keep it busy. An error of the load is raised at the end of the block."""
    settings = _SETTINGS | ({"flush": "os"} if engine == "logctl" else {})
    settings["offsets.topic.num.partitions"] = str(TEAMS[size] // 2)  # 30 groups in each partition at both sizes
    with (
        several_up(folder, settings, 3, "--engine", engine) as bootstrap,
        Client(parse_addresses(bootstrap)) as client,
        ThreadPoolExecutor(1) as thread,
    ):
        shared, stop = SharedCluster(bootstrap, Cluster(client)), threading.Event()
        shared.fill(TEAMS[size])
        load = thread.submit(shared.run, stop)
        try:
            yield shared
        finally:
            stop.set()
            load.result()


class SharedCluster:
    def __init__(self, bootstrap: str, cluster: Cluster) -> None:
        self.bootstrap = bootstrap
        self.partitions: dict[str, range] = {}
        self.groups: dict[str, SharedGroup] = {}
        self.timestamps: dict[str, list[int]] = defaultdict(list)
        """The timestamp at each offset of a topic. All partitions of a topic have the same records."""
        self._cluster, self._coordinators = cluster, Coordinators(cluster)
        self._records_a_round: dict[str, int] = {}
        self._members: dict[str, tuple[int, str]] = {}
        self._chance = random.Random(1)

    def groups_of(self, *roles: str) -> set[str]:
        return {name for name, group in self.groups.items() if group.role in roles}

    def fill(self, teams: int) -> None:
        for number in range(teams):
            self._add_team(f"team{number:03}", "late" if number % 2 else "stuck")
        quiet = {topic for topic, count in self._records_a_round.items() if count == 1}
        histories = [(now_ms() - 3_600_000,) * count for count in (10, 10, 10, 20, 20, 100)]
        self._write({topic: self._chance.choice(histories) for topic in self.partitions if topic not in quiet}, 150)
        wait_until(self._join, "the members of all groups", _PATIENCE_S)
        end_ms = now_ms()
        self._write(dict.fromkeys(quiet, tuple(range(end_ms - _LATE_ROUNDS * ROUND_MS, end_ms, ROUND_MS))))
        self._commit({name: self._commit_request(name, group.topics) for name, group in self.groups.items()})

    def run(self, stop: threading.Event) -> None:
        """Write and commit in rounds. A commit of unchanged offsets serves as a heartbeat."""
        while not stop.is_set():
            began_s, stamp_ms = time.monotonic(), now_ms()
            commits = {name: self._commit_request(name, self.groups[name].topics[:1]) for name in self._members}
            self._write({topic: (stamp_ms,) * count for topic, count in self._records_a_round.items()})
            self._commit(commits)
            stop.wait(began_s + ROUND_MS / 1000 - time.monotonic())

    def _add_team(self, team: str, fault: str) -> None:
        counts = (*_BUSY_PARTITIONS, 1, *_IDLE_PARTITIONS)
        topics = {f"{team}.events.stream-{number:02}.v1": count for number, count in enumerate(counts)}
        wide, narrow, quiet, *idle = topics
        self.partitions |= {topic: range(count) for topic, count in topics.items()}
        self._records_a_round |= {wide: 100, narrow: 100, quiet: 1}
        for number, topic in enumerate([wide, narrow] * 3 + idle[-7:]):
            self.groups[f"{team}-app{number:02}"] = SharedGroup("app", (topic, *self._chance.sample(idle[:-7], 2)))
        self.groups[f"{team}-retired"] = SharedGroup("retired", tuple(idle[:2]))
        self.groups[f"{team}-{fault}"] = SharedGroup(fault, (quiet if fault == "late" else narrow,))
        retention = [create_topics.CreatableTopicConfig("retention.ms", str(3 * 86_400_000))]
        new = [create_topics.CreatableTopic(topic, count, 1, configs=retention) for topic, count in topics.items()]
        _check(self._ask(create_topics.CreateTopicsRequest(new, timeout_ms=120_000)).topics)
        self._add_users(team, list(topics))

    def _add_users(self, team: str, topics: list[str]) -> None:
        users = [f"{team}-app{number:02}" for number in range(10)]
        acls = [acl for user in users for acl in _acls(team, user, [topics[0], *self._chance.sample(topics[1:], 7)])]
        _check(self._ask(create_acls.CreateAclsRequest(acls)).results)
        rates = [quotas.OpData(key, 1e7) for key in ("producer_byte_rate", "consumer_byte_rate")]
        limits = [quotas.AlterClientQuotasRequestEntryData([quotas.EntityData("user", user)], rates) for user in users]
        _check(self._ask(quotas.AlterClientQuotasRequest(limits)).entries)
        logins = [scram.ScramCredentialUpsertion(user, 1, 4096, b"salt", self._chance.randbytes(32)) for user in users]
        _check(self._ask(scram.AlterUserScramCredentialsRequest(upsertions=logins)).results)

    def _write(self, timestamps: Mapping[str, tuple[int, ...]], value_bytes: int = 20) -> None:
        """Append a batch with a topic's timestamps to each of the topic's partitions."""
        batches = {
            stamps: bytes(build_batch([NewRecord(None, b"x" * value_bytes, timestamp=stamp) for stamp in stamps]))
            for stamps in set(timestamps.values())
        }
        for topic, stamps in timestamps.items():
            self.timestamps[topic] += stamps
        left = {
            (topic, number): batches[stamps]
            for topic, stamps in timestamps.items()
            for number in self.partitions[topic]
        }
        wait_until(lambda: self._produce(left), "the leaders to accept all records", _PATIENCE_S)

    def _produce(self, batches: dict[tuple[str, int], bytes]) -> bool:
        """Send a part of the batches, remove those that were accepted, and return whether none is left."""
        cluster, places = self._cluster, list(batches)[:4000]
        cluster.refresh(Deadline(_PATIENCE_S), sorted(by_topic(places)))
        requests = {node: produce.ProduceRequest(acks=1, timeout_ms=120_000) for node in cluster.brokers}
        led, names = cluster.by_leader(places), {topic_id: name for name, topic_id in cluster.topic_ids.items()}
        for node, request in requests.items():
            for topic, numbers in by_topic(led.get(node, ())).items():
                data = [produce.PartitionProduceData(number, batches[topic, number]) for number in numbers]
                request.topic_data.append(produce.TopicProduceData(topic, cluster.topic_ids[topic], data))
        gathered = cluster.scatter({node: requests[node] for node in requests.keys() & led}, Deadline(_PATIENCE_S))
        assert not gathered.missing, gathered.missing
        for topic in (topic for response in gathered.answers.values() for topic in response.responses):
            for partition in topic.partition_responses:
                if not partition.error_code:
                    del batches[topic.name or names[topic.topic_id], partition.index]
        return not batches

    def _join(self) -> bool:
        """Give each running group its member, and return whether all have one."""
        names = self.groups_of("app", "stuck", "late") - self._members.keys()
        self._coordinators.locate(self.groups, Deadline(_PATIENCE_S))
        if self.groups.keys() - self._coordinators.of.keys():
            return False
        first = self._ask_coordinators({name: self._join_request(name, "") for name in names})
        ids = {name: one.member_id for name, one in first.items() if one.error_code == errors.MEMBER_ID_REQUIRED}
        joined = self._ask_coordinators({name: self._join_request(name, ids[name]) for name in ids})
        _check(joined.values())
        self._members |= {name: (one.generation_id, one.member_id) for name, one in joined.items()}
        _check(self._ask_coordinators({name: self._sync_request(name) for name in joined}).values())
        return names == joined.keys()

    def _join_request(self, name: str, member_id: str) -> Message:
        protocols = [join_group.JoinGroupRequestProtocol("range", subscription(self.groups[name].topics, {}))]
        return join_group.JoinGroupRequest(name, 600_000, 120_000, member_id, None, "consumer", protocols)

    def _sync_request(self, name: str) -> Message:
        generation, member_id = self._members[name]
        partitions = assignment({topic: list(self.partitions[topic]) for topic in self.groups[name].topics})
        assignments = [sync_group.SyncGroupRequestAssignment(member_id, partitions)]
        return sync_group.SyncGroupRequest(name, generation, member_id, None, "consumer", "range", assignments)

    def _commit_request(self, name: str, topics: Iterable[str]) -> Message:
        entries = []
        for topic in topics:
            end = len(self.timestamps[topic])
            offset = {"app": end, "late": end - _LATE_ROUNDS}.get(self.groups[name].role, 3)
            offsets = [offset_commit.OffsetCommitRequestPartition(number, offset) for number in self.partitions[topic]]
            entries.append(offset_commit.OffsetCommitRequestTopic(topic, self._cluster.topic_ids[topic], offsets))
        return offset_commit.OffsetCommitRequest(name, *self._members.get(name, (-1, "")), topics=entries)

    def _commit(self, requests: Mapping[str, Message]) -> None:
        for response in self._ask_coordinators(requests).values():
            _check(partition for topic in response.topics for partition in topic.partitions)

    def _ask(self, request: Message) -> Any:
        return self._cluster.ask(request, Deadline(_PATIENCE_S))

    def _ask_coordinators(self, requests: Mapping[str, Message]) -> dict[str, Any]:
        client, deadline = self._cluster.client, Deadline(_PATIENCE_S)
        calls = {name: client.submit(self._coordinators.of[name].address, requests[name]) for name in requests}
        client.wait(calls.values(), deadline)
        return {name: client.finish(call, deadline) for name, call in calls.items()}


def _acls(team: str, user: str, topics: list[str]) -> list[create_acls.AclCreation]:
    rules = [
        *((AclResource.TOPIC, topic, PatternType.LITERAL, AclOperation.READ) for topic in topics[::2]),
        *((AclResource.TOPIC, topic, PatternType.LITERAL, AclOperation.WRITE) for topic in topics[1::2]),
        (AclResource.GROUP, user, PatternType.PREFIXED, AclOperation.READ),
        (AclResource.TOPIC, f"{team}.", PatternType.PREFIXED, AclOperation.DESCRIBE),
    ]
    return [
        create_acls.AclCreation(*resource, f"User:{user}", "*", operation, AclPermission.ALLOW)
        for *resource, operation in rules
    ]


def _check(results: Iterable[Any]) -> None:
    for result in results:
        assert not result.error_code, result
