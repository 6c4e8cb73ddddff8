"""Causes of faults in brokers, the quorum, replicas and logs."""

from __future__ import annotations

import pytest
from support.fakes.cluster_views import (
    BROKERS,
    DEAD,
    GIB,
    KIB,
    MIB,
    NOW_MS,
    SOUND,
    WITHOUT_2,
    causes,
    commands,
    directory,
    quorum,
    starved_move,
    titles,
    topic,
)

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.causes.listing import HEALTH, folded, health_item
from logctl.admin.health.checks import judge
from logctl.admin.health.findings import verdict
from logctl.admin.health.monitor import HealthReport
from logctl.admin.moves.throttles import RATES, REPLICAS, Throttles
from logctl.admin.nodes.damage import LogDamage, StorageFaults, with_intact_copies
from logctl.admin.nodes.leaderless import LeaderlessPartition
from logctl.cli.shell.output import Format, Layout, laid_out
from logctl.client.connection.cluster_identity import OtherCluster
from logctl.client.routing import PartitionReassignment, refusal
from logctl.common.errors import Unreachable
from logctl.common.node_description import LocalNode
from logctl.local.node_faults import NodeFault, faults_of
from logctl.wire import errors


def test_a_sound_cluster_has_no_cause():
    assert causes() == []


# -- brokers and the quorum --------------------------------------------------------------------------------------------


def test_a_hosted_broker_is_not_to_be_started_on_its_machine():
    [cause] = causes(WITHOUT_2._replace(refused_commands=("node decommission",)))
    assert "its status page" in cause["hint"]


@pytest.mark.parametrize(("epoch", "is_recovered"), [(1, False), (10_000_001, True)])
def test_a_running_broker_outside_a_recovered_quorum_is_to_join_before_any_election(epoch, is_recovered):
    alone = SOUND.quorum._replace(leader_epoch=epoch, voters=SOUND.quorum.voters[:1], observers=())
    faults = StorageFaults(running_fenced=frozenset({2}), leaderless=(LeaderlessPartition("a", 0, 1, 5, (2,), ()),))
    found = causes(WITHOUT_2._replace(quorum=alone, storage_faults=faults, topics=topic("a", 1, isr=())))
    assert any("quorum-recover" in cause["hint"] for cause in found) == is_recovered
    assert any("--unclean" in command for cause in found for command in commands(cause)) != is_recovered


def test_a_dead_broker_is_one_cause_with_its_effects():
    [cause] = causes(WITHOUT_2._replace(unseen={"listeners": Unreachable("mute")}), local={2: DEAD})
    assert (cause["title"], cause["severity"], cause["since_ms"]) == ("Broker 2 is down (2 of 3 up)", "warning", 77)
    assert cause["detail"] == "78 partitions under-replicated, none offline"
    assert cause["effects"] == [
        "78 partitions under-replicated: topic-00, topic-01, topic-02 and 23 more",
        "3 partitions at min.insync.replicas: topic-00",
        "node 2: the metadata quorum voter is 60 s behind the quorum leader",
        "health checks that could not run: open-listeners",
    ]
    assert commands(cause) == ["node start 2 --detach"]


def test_a_remote_broker_can_be_started_only_through_the_inventory():
    assert commands(causes(WITHOUT_2)[0]) == []
    assert commands(causes(WITHOUT_2, machines=frozenset({2}))[0]) == ["node logs 2", "node start 2 --detach"]


def test_a_dead_broker_names_its_full_volume():
    [cause] = causes(WITHOUT_2, local={2: DEAD}, faults={2: NodeFault("the disk is full", "", "node-2.log")})
    assert cause["detail"].startswith("the disk is full; 78 partitions")
    assert cause["hint"].startswith("the node would stop again because its volume is full")


@pytest.mark.parametrize(
    ("log", "errors_found"),
    [
        ("2026-01-01T00:00:00Z ready  Ready\n2026-01-01T00:00:01Z failed  No space\n", ["No space"]),
        ("2026-01-01T00:00:00Z failed  Old\n2026-01-01T00:00:01Z ready  Ready\n", []),
        ("[2026-01-01 00:00:00,000] ERROR Shutdown broker\n\tat kafka.Kafka\n", ["Shutdown broker"]),
        ("0Z disk  The disk is full\n1Z disk  The log directory d accepts producers' records again\n", []),
    ],
)
def test_the_last_error_of_a_dead_node_is_that_since_it_was_ready(tmp_path, log, errors_found):
    (tmp_path / "node-2.log").write_text(log)
    faults = faults_of([LocalNode(2, "id", str(tmp_path / "node-2"), "died")])
    assert [fault.last_error for fault in faults.values()] == errors_found


def test_a_suspended_broker_is_named():
    running = LocalNode(2, "id", "/data/node-2", "running", 4711)
    [cause] = causes(WITHOUT_2, local={2: running}, suspended=frozenset({2}))
    assert (cause["title"], cause["remedies"][0]["label"]) == ("Broker 2 is suspended (2 of 3 up)", "resume broker 2")


def test_offline_partitions_make_a_dead_broker_critical():
    [cause] = causes(WITHOUT_2._replace(topics=topic("single", 2, isr=(), replicas=(2,))))
    assert (cause["severity"], cause["detail"]) == ("critical", "2 partitions under-replicated, 2 offline")
    assert "2 partitions under-replicated: single" in cause["effects"]


def test_a_dead_broker_names_the_partitions_that_refuse_writes():
    [cause] = causes(WITHOUT_2._replace(min_isr={"topic-00": 3}))
    assert (cause["severity"], cause["detail"]) == ("critical", "3 partitions refusing writes, 78 under-replicated")


def test_a_move_that_leaves_too_few_replicas_in_sync_is_the_cause():
    moves = {("big", 0): PartitionReassignment((2,), (1,))}
    view = SOUND._replace(topics=topic("big", 1, isr=(1,), replicas=(2, 1)), min_isr={"big": 2}, moves=moves)
    [cause] = causes(view)
    assert (cause["title"], cause["severity"]) == ("Reassignment blocks 1 partition", "critical")
    assert commands(cause) == ["reassign cancel big:0"]


def test_a_running_replica_that_lags_is_not_blamed_on_the_dead_broker():
    view = WITHOUT_2._replace(topics=WITHOUT_2.topics | topic("slow", isr=(1,)))
    assert [cause["detail"] for cause in causes(view)][1:] == ["replicas on broker 3 are out of sync: slow"]


def test_a_broker_whose_address_leads_to_another_cluster_has_that_as_its_hint():
    error = OtherCluster("b:9092 serves cluster B, not cluster A", "correct advertised.listeners")
    assert causes(SOUND._replace(silent={2: error}))[0]["hint"] == error.with_hint()


def test_a_lost_majority_follows_the_brokers_that_caused_it():
    silent = dict.fromkeys((2, 3), Unreachable("refused"))
    view = SOUND._replace(silent=silent, quorum=None, unseen={"quorum": Unreachable("mute")})
    local = {2: DEAD, 3: LocalNode(3, "id", "/data/node-3", "died")}
    assert titles(view, local=local) == [
        "Broker 2 is down (1 of 3 up)", "Broker 3 is down (1 of 3 up)", "The controller does not answer",
    ]  # fmt: skip
    assert commands(causes(view, local=local)[0])[0] == "node start 2 3 --detach"


def test_a_running_voter_that_lags_puts_the_quorum_at_risk():
    assert titles(SOUND._replace(quorum=quorum(0, 0, 60_000))) == ["Quorum at risk: voter 3 behind"]


def test_the_plain_table_folds_findings_and_the_wide_table_lists_them():
    item = health_item(HealthReport(WITHOUT_2, judge(WITHOUT_2)), [], causes(WITHOUT_2, local={2: DEAD}))
    view = folded(HEALTH.view([item]), judge(WITHOUT_2))
    plain, wide = (laid_out(view, Layout(form)) for form in (Format.TABLE, Format.WIDE))
    assert plain.splitlines()[2] == "warning: Broker 2 is down (2 of 3 up)"
    assert "  start broker 2: logctl node start 2 --detach\n" in plain
    assert ("topic topic-25" in plain, "topic topic-25" in wide) == (False, True)


# -- findings of single checks -----------------------------------------------------------------------------------------

THROTTLES = Throttles({"orders": REPLICAS}, {1: dict.fromkeys(RATES, MIB)}, {})


@pytest.mark.parametrize(
    ("parts", "kind", "title", "command"),
    [
        ({"throttles": THROTTLES}, "throttle-left", "A replication throttle is left over", "reassign throttle clear"),
        ({"certificate_days": {1: 3.0, 2: 9.0}}, "certificate-expiring", "Certificate expires in 3 d", "tls init"),
        (
            {"uncompacted": {"a-b-0 on broker 1": "corrupt", "a-b-1 on broker 2": "corrupt"}},
            "uncompacted-log", "Cannot compact a-b", "compact trigger a-b",
        ),
        (
            {"topics": topic("a", isr=(1, 2)) | topic("b", isr=(1, 2))},
            "other", "6 partitions under-replicated", "partition list --under-replicated",
        ),
        (
            {"moves": {("orders", 0): PartitionReassignment((3,), ())}, "throttles": THROTTLES,
             "move_progress": starved_move(0)},
            "other", "A reassignment is stuck", "reassign status",
        ),
    ],
)  # fmt: skip
def test_findings_of_one_check_are_one_cause(parts, kind, title, command):
    [cause] = causes(SOUND._replace(**parts))
    assert (cause["kind"], cause["title"]) == (kind, title)
    assert commands(cause)[0].startswith(command)


def test_the_certificates_of_machines_are_renewed_over_ssh():
    [cause] = causes(SOUND._replace(certificate_days={1: 3.0}), machines=frozenset({1, 2, 3}))
    assert commands(cause) == ["node renew-certificates"]


def test_a_throttle_without_topics_names_its_brokers():
    [cause] = causes(SOUND._replace(throttles=THROTTLES._replace(topics={})))
    assert cause["detail"].startswith("a throttle (1.0 MiB/s) is set on broker 1,")


def test_checks_that_are_not_permitted_leave_the_cluster_healthy():
    denied = refusal("cluster", errors.CLUSTER_AUTHORIZATION_FAILED)
    unseen = dict.fromkeys(("quorum", "moves", "listeners"), denied)
    view = SOUND._replace(quorum=None, unseen=unseen, silent=dict.fromkeys(BROKERS, denied))
    [cause] = causes(view)
    assert (verdict(judge(view)), cause["severity"]) == ("healthy", "info")
    assert cause["title"] == "8 health checks not permitted"
    assert cause["detail"] == "missing permissions: Describe on the cluster, DescribeConfigs on the cluster"


# -- balance -----------------------------------------------------------------------------------------------------------


def holding(unit, *counts):
    """Each broker holds so many partitions of its own, of `unit` bytes."""
    sizes = {node: {(f"t{node}", n): unit for n in range(count)} for node, count in enumerate(counts, 1)}
    return SOUND._replace(log_dirs={node: directory(node, held) for node, held in sizes.items()})


def test_uneven_bytes():
    [cause] = causes(holding(MIB, 25, 25, 6))
    assert cause["detail"] == "broker 1 holds 25.0 MiB, broker 3 only 6.0 MiB"
    assert commands(cause) == ["reassign execute --balance bytes"]


@pytest.mark.parametrize(
    "view",
    [
        holding(KIB, 25, 25, 0),
        holding(GIB, 25, 24, 22),
        holding(GIB, 1, 0, 0),
        holding(MIB, 25, 25, 6)._replace(moves={("orders", 0): PartitionReassignment((3,), ())}),
    ],
    ids=["small", "even", "no move helps", "moving"],
)
def test_bytes_that_need_no_balancing(view):
    assert causes(view) == []


@pytest.mark.parametrize("has_logctl_nodes", [True, False])
def test_a_lost_majority_of_logctl_nodes_names_the_recovery(has_logctl_nodes):
    [cause] = causes(SOUND._replace(quorum=None, controller_id=-1, has_logctl_nodes=has_logctl_nodes))
    assert ("logctl cluster quorum-recover" in cause["hint"]) == has_logctl_nodes


def test_uneven_leaders_are_elected_or_balanced():
    def led_by_1(*orders):
        partitions = tuple(Partition(n, 1, 0, replicas, (1, 2, 3), ()) for n, replicas in enumerate(orders * 4))
        return causes(SOUND._replace(topics={"t": Topic("t", b"", False, partitions)}))[0]

    assert commands(led_by_1((1, 2, 3), (2, 3, 1))) == ["partition elect --preferred --all"]
    assert commands(led_by_1((1, 2, 3))) == ["reassign execute --leaders"]


# -- damaged logs ------------------------------------------------------------------------------------------------------


def damage_hints(*damage):
    faults = StorageFaults(with_intact_copies(damage, topic("orders", isr=(1, 2))))
    return [cause["hint"] for cause in causes(SOUND._replace(storage_faults=faults))]


def test_each_damaged_log_has_a_remedy_that_applies_to_its_topic():
    plain = LogDamage(1, "plain", 0, 4, 5, "a checksum does not match")
    compacted = plain._replace(topic="compacted", is_compact_only=True)
    internal = (plain._replace(topic=name) for name in ("__consumer_offsets", "__transaction_state"))
    hints = damage_hints(plain, compacted, *internal)
    assert len(hints) == 4
    assert all("read_committed" in hint for hint in hints)
    trims = {hint.split("topic trim ")[1].split()[0]: hint for hint in hints if "topic trim" in hint}
    needs_policy = {place: "cleanup.policy=compact,delete" in hint for place, hint in trims.items()}
    assert needs_policy == {"plain:0": False, "compacted:0": True}


@pytest.mark.parametrize(
    ("second", "intact_on"),
    [({"offset": 9, "end_offset": 10}, {1, 2}), ({}, set()), ({"offset": 0, "end_offset": 1, "places": 2}, {1})],
    ids=["other records", "the same records", "perhaps the same records"],
)
def test_a_damaged_replica_is_named_as_a_source_only_of_records_that_it_has(second, intact_on):
    first = LogDamage(1, "orders", 0, 4, 5, "a checksum does not match", others=(2, 3))
    hints = damage_hints(first, first._replace(broker=2, others=(1, 3), **second))
    assert {broker for broker in (1, 2, 3) for hint in hints if f"orders:0 --to {broker}" in hint} == intact_on
    assert not any("topic trim" in hint for hint in hints if "--to" in hint)


@pytest.mark.parametrize(("read_ms", "severity"), [(None, "warning"), (NOW_MS - 20_000, "info"), (0, "warning")])
def test_unread_groups_are_a_warning_unless_they_were_just_read(read_ms, severity):
    [cause] = causes(unread={"consumer groups": Unreachable("late")}, all_read_ms=read_ms)
    assert cause["severity"] == severity
