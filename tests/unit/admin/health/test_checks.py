"""Health checks: findings from the data of a cluster."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.cluster_views import starved_move

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.checks import CHECKS, judge
from logctl.admin.health.findings import FindingSeverity, HealthFinding, verdict
from logctl.admin.moves.monitor import RunningMoves
from logctl.admin.moves.throttles import RATES, REPLICAS, Throttles
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.nodes.damage import LogDamage, StorageFaults, Stray
from logctl.admin.nodes.open_listeners import open_listeners
from logctl.admin.nodes.shared_settings import DifferingSetting
from logctl.admin.restoring.left_closed import ClosedTopic
from logctl.admin.transactions.blocking import BlockedPartition, BlockingTransaction
from logctl.client.admin.builds import NodeBuild
from logctl.client.admin.coordinator_faults import CoordinatorFault
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.admin.log_dirs import LogDirReplica as HeldReplica
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.connection.link import Address
from logctl.client.routing import ClusterBroker, PartitionReassignment, refusal
from logctl.common.build import Build
from logctl.common.errors import AccessDenied, LogctlError, Unreachable, UsageError
from logctl.wire import errors

BROKERS = {node: ClusterBroker(node, Address("host", 9092 + node), None) for node in (1, 2, 3)}


def partition(number: int = 0, leader: int | None = 1, isr: tuple[int, ...] = (1, 2, 3)) -> Partition:
    return Partition(number, leader, 0, (1, 2, 3), isr, ())


def topic(*partitions: Partition, name: str = "orders") -> Topic:
    return Topic(name, b"", False, partitions)


def replica(node: int, behind_ms: int | None = 0, behind_records: int | None = 0) -> QuorumReplica:
    return QuorumReplica(node, None, 100, None, None, behind_records, behind_ms)


UNEQUAL = {"orders": topic(partition(0), Partition(1, 1, 0, (1,), (1,), ()))}
OLD_BUILD = NodeBuild(Build("0.1.0"))
NEW_FOR_DAYS = NodeBuild(Build("0.4.0", "a" * 40, False), 10**9, 10**9)
QUORUM = Quorum(1, 4, 100, (replica(1), replica(2), replica(3)), (), {})
GOOD_DIR = BrokerLogDir(2, "/data", 100, 60, False, (HeldReplica("orders", 0, 10, 0, False),))
HEALTHY = ClusterView(
    "id",
    1,
    BROKERS,
    topics={"orders": topic(partition(0), partition(1, leader=1))},
    log_dirs=dict.fromkeys(BROKERS, (GOOD_DIR,)),
    quorum=QUORUM,
)


def changed(**parts: Any) -> ClusterView:
    return HEALTHY._replace(**parts)


def in_racks(racks: str, **parts: Any) -> ClusterView:
    """A letter for each broker; '-' is a broker without a rack, and ' ' a broker that is down."""
    named = {node: None if rack == "-" else rack for node, rack in enumerate(racks, 1) if rack != " "}
    brokers = {node: ClusterBroker(node, Address("host", node), rack) for node, rack in named.items()}
    return changed(brokers=brokers, **parts)


def with_partition(one: Partition, **parts: Any) -> ClusterView:
    return changed(topics={"orders": topic(one)}, **parts)


def directory(**parts: Any) -> ClusterView:
    return changed(log_dirs={2: (GOOD_DIR._replace(**parts),)})


def voters(*late_ms: int | None) -> Quorum:
    return QUORUM._replace(voters=tuple(replica(node, ms) for node, ms in enumerate(late_ms, 1)))


def test_a_cluster_without_fault_gives_no_finding() -> None:
    assert judge(HEALTHY) == []
    assert verdict([]) == "healthy"


LOST = replica(3)._replace(directory_id="old", caught_up_ms=100)
BACK = replica(3)._replace(directory_id="new", caught_up_ms=200)
OFFSETS = "__consumer_offsets"
SCARCE = topic(partition(0), partition(1)._replace(replicas=(1, 2), isr=(1, 2)), name=OFFSETS)

FOUND: list[tuple[str, ClusterView, str, str, str]] = [
    (
        "offline-partitions",
        with_partition(partition(leader=None, isr=(2,))),
        "critical",
        "topic orders",
        "1 of 1 partition without a leader: 0",
    ),
    (
        "under-replicated",
        with_partition(partition(isr=(1, 2))),
        "warning",
        "topic orders",
        "1 of 1 partition with a replica that is not in sync: 0",
    ),
    (
        "under-min-isr",
        with_partition(partition(isr=(1,)), min_isr={"orders": 2}),
        "critical",
        "topic orders",
        "1 of 1 partition with fewer replicas in sync than min.insync.replicas (writes with acks=all fail): 0",
    ),
    (
        "at-min-isr",
        with_partition(partition(isr=(1, 2)), min_isr={"orders": 2}),
        "warning",
        "topic orders",
        "1 of 1 partition with only as many replicas in sync as min.insync.replicas: 0",
    ),
    (
        "no-preferred-leader",
        with_partition(partition(leader=2)),
        "info",
        "broker 1",
        "leads 0 of 1 partition for which it is the preferred leader and in sync",
    ),
    ("controller", changed(quorum=QUORUM._replace(leader_id=None)), "critical", "cluster", "no active controller"),
    (
        "controller",
        changed(quorum=None, unseen={"quorum": Unreachable("b:1: did not answer in time")}),
        "critical",
        "cluster",
        "no controller answers: b:1: did not answer in time",
    ),
    ("controller", changed(quorum=None, controller_id=-1), "critical", "cluster", "no active controller"),
    (
        "controller",
        changed(quorum=None, silent={1: Unreachable("it is mute")}),
        "critical",
        "broker 1",
        "the active controller does not answer: it is mute",
    ),
    (
        "lagging-quorum",
        changed(quorum=voters(0, 0, 45_000)),
        "warning",
        "node 3",
        "the metadata quorum voter is 45 s behind the quorum leader",
    ),
    (
        "lagging-quorum",
        changed(quorum=voters(0, 45_000, 45_000)),
        "critical",
        "node 2",
        "45 s behind the quorum leader",
    ),
    (
        "lagging-quorum",
        changed(brokers={**BROKERS, 9: BROKERS[1]}, quorum=QUORUM._replace(observers=(replica(9, None, 5000),))),
        "warning",
        "node 9",
        "the metadata quorum observer is 5,000 records behind the quorum leader",
    ),
    (
        "lagging-quorum",
        changed(quorum=QUORUM._replace(observers=(replica(9, None, None),))),
        "info",
        "node 9",
        "has not yet fetched from the current quorum leader",
    ),
    (
        "missing-brokers",
        changed(brokers={1: BROKERS[1], 2: BROKERS[2]}, fenced=frozenset({3})),
        "warning",
        "broker 3",
        "the broker is fenced, and holds 2 replicas",
    ),
    ("missing-brokers", changed(silent={2: Unreachable("mute")}), "warning", "broker 2", "does not answer: mute"),
    ("full-log-dirs", directory(usable_bytes=10), "warning", "broker 2", "the volume of /data is 90% full"),
    ("full-log-dirs", directory(usable_bytes=2), "critical", "broker 2", "the volume of /data is 98% full"),
    ("full-log-dirs", directory(total_bytes=None), "info", "cluster", "Apache Kafka does so since version 3.3"),
    (
        "offline-log-dirs",
        directory(failure=refusal("/data", errors.KAFKA_STORAGE_ERROR)),
        "critical",
        "broker 2",
        "log directory /data is offline (KAFKA_STORAGE_ERROR)",
    ),
    ("offline-log-dirs", changed(silent={2: Unreachable("mute")}), "warning", "broker 2", "could not be checked"),
    (
        "stuck-moves",
        changed(moves={("orders", 1): PartitionReassignment((4,), (1,))}),
        "warning",
        "partition orders-1",
        "cannot finish: it needs the offline or unknown broker 4",
    ),
    (
        "stuck-moves",
        changed(
            moves={("orders", 1): PartitionReassignment((2,), (1,))},
            move_progress=starved_move(1),
        ),
        "warning",
        "partition orders-1",
        "no data was copied",
    ),
    (
        "stuck-moves",
        changed(moves={("orders", 1): PartitionReassignment((2,), (1,))}),
        "info",
        "cluster",
        "1 partition being reassigned",
    ),
    (
        "internal-topics",
        changed(topics={OFFSETS: SCARCE}, factors={OFFSETS: 3}),
        "warning",
        "topic __consumer_offsets",
        "1 of 2 partitions with fewer replicas than the 3 configured: 1",
    ),
    (
        "internal-topics",
        changed(topics={OFFSETS: SCARCE}, factors={OFFSETS: 5}),
        "warning",
        "topic __consumer_offsets",
        "1 of 2 partitions with fewer replicas than the cluster's 3 brokers: 1",
    ),
    (
        "quorum-voters",
        changed(quorum=QUORUM._replace(voters=(replica(1), replica(2)))),
        "warning",
        "cluster",
        "2 voters in the metadata quorum: one failed voter stops all metadata changes",
    ),
    (
        "quorum-voters",
        changed(quorum=QUORUM._replace(voters=tuple(map(replica, (1, 2, 3, 4))))),
        "info",
        "cluster",
        "4 voters in the metadata quorum: it tolerates 1 failed voter, the same as a quorum of 3",
    ),
    (
        "quorum-voters",
        changed(quorum=QUORUM._replace(voters=(replica(1), replica(2), LOST), observers=(BACK,))),
        "warning",
        "node 3",
        "the quorum lists the voter with directory id old, but the node now has directory id new; "
        "its metadata log directory may have been formatted again",
    ),
    (
        "forgotten-throttles",
        changed(throttles=Throttles({"orders": REPLICAS}, {1: {RATES[0]: 1000}}, {})),
        "warning",
        "cluster",
        "no reassignment is running, but there are throttled replicas in 1 topic: orders",
    ),
    (
        "forgotten-throttles",
        changed(throttles=Throttles({}, {}, {RATES[1]: 1000})),
        "info",
        "cluster",
        "no reassignment is running, but a replication throttle is set for all brokers",
    ),
    (
        "group-coordinators",
        changed(topics={"__share_group_state": topic(partition(isr=(1,)))}, min_isr={"__share_group_state": 2}),
        "critical",
        "topic __share_group_state",
        "1 partition cannot be written (some share groups cannot acknowledge records): 0",
    ),
    (
        "group-coordinators",
        changed(coordinator_faults={CoordinatorFault(2): [0, 7]}),
        "critical",
        "topic __consumer_offsets",
        "2 partitions not loaded on broker 2 (some groups have no coordinator): 0, 7",
    ),
    (
        "open-listeners",
        changed(open_listeners={1: (), 2: ("PLAINTEXT://:9092",)}),
        "info",
        "broker 2",
        "PLAINTEXT://:9092 accepts clients without authentication",
    ),
    (
        "expiring-certificates",
        changed(certificate_days={2: 1.5}),
        "warning",
        "broker 2",
        "the broker's TLS certificate expires in 36 hours",
    ),
    (
        "expiring-certificates",
        changed(certificate_days={2: 0.99}),
        "critical",
        "broker 2",
        "the broker's TLS certificate expires in 23 hours",
    ),
    (
        "open-transactions",
        changed(transactions=(BlockingTransaction(9, None, (BlockedPartition("t", 1, 42, 3),), None, None, -1, True),)),
        "critical",
        "partition t-1",
        "producer 9 began at offset 42 hangs (last write at an unknown time); "
        "read_committed consumers cannot read 3 records in t:1",
    ),
    ("rack-spread", in_racks("aabc"), "warning", "topic orders", "2 partitions in fewer racks than possible: 0, 1"),
    (
        "differing-settings",
        changed(differing_settings=(DifferingSetting("min.insync.replicas", {"2": [1], "1": [2, 3]}, True),)),
        "warning",
        "cluster",
        "min.insync.replicas differs between brokers: 2 on broker 1; 1 on brokers 2, 3",
    ),
    (
        "damaged-logs",
        changed(storage_faults=StorageFaults((LogDamage(2, "orders", 0, 41, 42, "a checksum does not match"),))),
        "critical",
        "partition orders-0 on broker 2",
        "offset 41",
    ),
    (
        "stray-folders",
        changed(storage_faults=StorageFaults(strays=(Stray(2, "/d/a-0.1f-stray", is_loss=True),))),
        "warning",
        "broker 2",
        "recovered quorum",
    ),
    (
        "stray-folders",
        changed(storage_faults=StorageFaults(strays=(Stray(2, "/d/a.b-0.1f-stray", 5, 9, is_loss=True),))),
        "warning",
        "partition a.b-0 on broker 2",
        "5 to 8",
    ),
    (
        "stray-folders",
        changed(storage_faults=StorageFaults(strays=(Stray(2, "/d/a-0.1f-stray", 5, 9, True, is_from_journal=True),))),
        "warning",
        "partition a-0 on broker 2",
        "flush journal",
    ),
    (
        "stray-folders",
        changed(storage_faults=StorageFaults(strays=(Stray(2, "/d/orders-0.1f-stray"),))),
        "info",
        "broker 2",
        "/d/orders-0.1f-stray",
    ),
    (
        "uncompacted-logs",
        changed(uncompacted={"table-0 on broker 2": "a record batch does not match its checksum"}),
        "warning",
        "partition table-0 on broker 2",
        "cannot be compacted: a record batch does not match its checksum",
    ),
    (
        "mixed-builds",
        changed(builds={1: NEW_FOR_DAYS, 2: OLD_BUILD, 3: OLD_BUILD}),
        "warning",
        "cluster",
        "0.4.0 (aaaaaaaa) on node 1; 0.1.0 (commit unknown) on nodes 2, 3",
    ),
    (
        "mixed-builds",
        changed(builds={1: NEW_FOR_DAYS, 2: NEW_FOR_DAYS._replace(stable_ms=3_599_999), 3: OLD_BUILD}),
        "info",
        "cluster",
        "2 builds",
    ),
    ("mixed-builds", changed(builds={1: NEW_FOR_DAYS}, controllers_without_build=(9,)), "info", "node 9", "no build"),
    (
        "unequal-replicas",
        changed(topics={"orders": topic(partition(0), Partition(1, 1, 0, (1, 2), (1, 2), ()))}),
        "info",
        "topic orders",
        "fewer than 3",
    ),
    (
        "slow-log-dirs",
        changed(storage_faults=StorageFaults(slow_flushes={(2, "/d"): 1500})),
        "warning",
        "broker 2",
        "/d takes 1.5 s",
    ),
    ("closed-topics", changed(closed_topics=(ClosedTopic("a", {}, None, ["User:b"]),)), "critical", "topic a", "deny"),
    (
        "single-replicas",
        changed(topics={"orders": topic(Partition(0, 1, 0, (1,), (1,), ()))}, default_factor=3),
        "info",
        "topic orders",
        "one replica, although the cluster's default is 3",
    ),
    ("no-spare-replica", changed(minimums={"orders": 3}), "info", "topic orders", "min.insync.replicas=3"),
    ("no-spare-replica", changed(topics=UNEQUAL, minimums={"orders": 1}), "info", "topic orders", "one replica"),
    ("no-spare-replica", changed(minimums={"orders": -1}), "info", "cluster", "topic orders"),
    ("unequal-replicas", changed(topics=UNEQUAL), "warning", "topic orders", "fewer than 3 replicas: 1"),
    (
        "unequal-replicas",
        changed(topics=UNEQUAL, moves={("other", 0): PartitionReassignment((2,))}),
        "info",
        "topic orders",
        "1 of 2",
    ),
]


@pytest.mark.parametrize(
    "view",
    [
        changed(builds={1: NEW_FOR_DAYS, 2: NEW_FOR_DAYS._replace(uptime_ms=5), 3: NodeBuild(None)}),
        changed(builds={1: OLD_BUILD, 2: NodeBuild(None)}, controllers_without_build=(9,)),
    ],
)
def test_one_build_beside_apache_kafka_is_no_finding(view: ClusterView) -> None:
    assert judge(view, ["mixed-builds"]) == []


@pytest.mark.parametrize(("check", "view", "severity", "subject", "says"), FOUND)
def test_a_fault_is_found_by_its_check(check: str, view: ClusterView, severity: str, subject: str, says: str) -> None:
    found = judge(view, [check])
    assert [one.check for one in found if says in one.sentence] != [], found
    assert (found[0].severity.value, found[0].subject) == (severity, subject)


@pytest.mark.parametrize(
    "view",
    [
        *map(in_racks, ("abca", "aaba", "aaaa", "a-ab", "aa bc")),
        in_racks("aabc", log_dirs={4: (GOOD_DIR._replace(cordoned=True),)}),
        in_racks("aabc", moves={("orders", number): PartitionReassignment((3,), ()) for number in (0, 1)}),
    ],
)
def test_partitions_that_no_repair_would_spread_further_are_no_finding(view: ClusterView) -> None:
    assert judge(view, ["rack-spread"]) == []


def test_every_check_has_a_case() -> None:
    assert {row[0] for row in FOUND} == set(CHECKS)


def test_replicas_that_a_move_is_adding_are_not_missed() -> None:
    moving = with_partition(
        partition(isr=(1, 2)),
        moves={("orders", 0): PartitionReassignment((3,), ())},
        move_progress=RunningMoves(bytes_per_s=1.0),
    )
    assert judge(moving, ["under-replicated", "at-min-isr"]) == []


def test_more_replicas_than_there_are_cannot_be_demanded() -> None:
    alone = Topic("orders", b"", False, (Partition(0, 1, 0, (1,), (1,), ()),))
    assert judge(changed(topics={"orders": alone}, min_isr={"orders": 2}), ["under-min-isr", "at-min-isr"]) == []


def test_the_missing_replicas_of_an_internal_topic_are_added_by_a_command() -> None:
    scarce = changed(topics={OFFSETS: SCARCE}, factors={OFFSETS: 3})
    command = "run `logctl topic alter __consumer_offsets --replication-factor 3` to add the missing replicas"
    assert [one.hint for one in judge(scarce, ["internal-topics"])] == [command]
    two_up = {node: BROKERS[node] for node in (1, 2)}
    [found] = judge(scarce._replace(brokers=two_up, fenced=frozenset({3})), ["internal-topics"])
    assert found.hint == f"start the missing brokers; then {command}"
    assert judge(scarce._replace(brokers=two_up), ["internal-topics"]) == [], "there is no third broker"
    coming = {(OFFSETS, 1): PartitionReassignment((3,), ())}
    added = topic(partition(0), partition(1)._replace(isr=(1, 2)), name=OFFSETS)
    assert judge(scarce._replace(topics={OFFSETS: added}, moves=coming), ["internal-topics"]) == []


def test_a_stuck_reassignment_is_reported_with_its_throttle() -> None:
    stuck = changed(moves={("orders", 1): PartitionReassignment((2,), (1,))}, move_progress=starved_move(1))
    [found] = judge(stuck, ["stuck-moves"])
    assert found.hint.startswith("the reassignment is not throttled")
    throttles = Throttles({"orders": REPLICAS}, {1: {RATES[0]: 5000}, 2: {RATES[1]: 4000}}, {})
    [found] = judge(stuck._replace(throttles=throttles), ["stuck-moves"])
    assert found.hint.startswith("the reassignment is throttled to 4000 bytes/s")
    assert "`logctl reassign throttle set RATE`" in found.hint


def test_the_command_that_gives_one_more_a_vote_is_named() -> None:
    two = QUORUM._replace(voters=(replica(1), replica(2)))
    able = two._replace(observers=(replica(4), replica(3)), addresses=dict.fromkeys((3, 4), "CONTROLLER://host:9"))
    hints = [judge(changed(quorum=quorum), ["quorum-voters"])[0].hint for quorum in (two, able)]
    assert hints == [
        "start another controller and add it as a voter: use `logctl node join --voter`, or give a machine of the "
        "inventory the role controller and run `logctl node install`",
        "run `logctl cluster quorum-add 3 --listener CONTROLLER://host:9` to add a voter",
    ]


def test_a_vote_that_was_replaced_is_no_finding() -> None:
    """The leader lists the old directory for some minutes."""
    replaced = QUORUM._replace(voters=(replica(1), replica(2), BACK), observers=(LOST,))
    assert judge(changed(quorum=replaced), ["quorum-voters"]) == []


def test_a_forgotten_throttle_is_removed_by_the_commands_that_are_named() -> None:
    left = Throttles({"a": REPLICAS, "b": REPLICAS[:1]}, {1: {RATES[0]: 9}, 2: {RATES[1]: 9}}, {RATES[0]: 9})
    assert [one.hint for one in judge(changed(throttles=left), ["forgotten-throttles"])] == [
        "run `logctl reassign throttle clear --all` to remove all replication throttles"
    ] * 3
    moving = changed(throttles=left, moves={("a", 0): PartitionReassignment((2,), (1,))})
    assert judge(moving, ["forgotten-throttles"]) == []


def test_many_partitions_of_a_topic_are_one_finding() -> None:
    view = changed(topics={"orders": topic(*(partition(number, isr=(1,)) for number in range(25)))})
    [found] = judge(view, ["under-replicated"])
    assert found.sentence.endswith("0, 1, 2, 3, 4, 5, 6, 7, 8, 9 and 15 more")


def test_the_worst_comes_first_and_gives_the_verdict() -> None:
    view = with_partition(partition(leader=None, isr=(1,)), silent={2: Unreachable("mute")})
    found = judge(view)
    assert [one.severity for one in found] == sorted((one.severity for one in found), key=list(FindingSeverity).index)
    assert verdict(found) == "critical"
    assert verdict([HealthFinding("x", FindingSeverity.INFO, "a", "b")]) == "healthy"
    assert verdict([HealthFinding("x", FindingSeverity.WARNING, "a", "b")]) == "degraded"


@pytest.mark.parametrize("part", ["min_isr", "moves", "log_dirs", "quorum"])
def test_what_could_not_be_seen_is_not_taken_for_healthy(part: str) -> None:
    denied: LogctlError = AccessDenied("CLUSTER_AUTHORIZATION_FAILED: not for you")
    found = judge(changed(unseen={part: denied}, quorum=None))
    hindered = {one.check for one in found if one.sentence.startswith("the health check could not run: CLUSTER_AUTH")}
    assert hindered == {name for name, check in CHECKS.items() if part in check.needs} | (
        {"controller"} if part == "quorum" else set()
    )
    assert all(one.serious for one in found)


def test_a_check_that_there_is_not_is_refused() -> None:
    with pytest.raises(UsageError, match="no health check 'offlin'"):
        judge(HEALTHY, ["offlin"])


def test_a_directory_that_its_node_has_no_more_is_no_laggard() -> None:
    gone, here = replica(9, 90_000), replica(9, 0)
    assert judge(changed(quorum=QUORUM._replace(observers=(gone, here))), ["lagging-quorum"]) == []


@pytest.mark.parametrize(
    ("listeners", "found"),
    [
        ("PLAINTEXT://127.0.0.1:9092,CONTROLLER://[::1]:9093", ()),
        ("SASL_SSL://:9092,INNER://10.0.0.1:9093", ()),
        ("SSL://:9093", ("SSL://:9093",)),
        ("PLAINTEXT://localhost.example:9092", ("PLAINTEXT://localhost.example:9092",)),
        ("PLAINTEXT://:9092,CONTROLLER://0.0.0.0:9093", ("PLAINTEXT://:9092", "CONTROLLER://0.0.0.0:9093")),
    ],
)
def test_listeners_beyond_the_machine_without_a_login_are_open(listeners: str, found: tuple[str, ...]) -> None:
    protocols = "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,inner:SSL"
    settings = {"listener.security.protocol.map": protocols, "listener.name.inner.ssl.client.auth": "required"}
    assert open_listeners({"listeners": listeners, **settings}) == found


def test_the_hint_for_a_damaged_tiered_log_begins_with_the_store() -> None:
    view = changed(storage_faults=StorageFaults((LogDamage(2, "orders", 0, 41, 42, "a checksum does not match"),)))
    [plain], [tiered] = (judge(one, ["damaged-logs"]) for one in (view, view._replace(tiers={"orders": None})))
    assert "tier status" not in plain.hint
    assert tiered.hint.index("tier status orders") < tiered.hint.index("topic trim")
