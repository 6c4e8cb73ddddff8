"""Causes, from views of a cluster as data."""

from __future__ import annotations

import shlex
from itertools import accumulate

import pytest

from logctl.admin.causes.diagnosis import causes_of
from logctl.admin.causes.evidence import Backlog, EmergencyLimits, Evidence, ProducerQuota, RetentionRules
from logctl.admin.causes.growth import GrowthMeter
from logctl.admin.causes.listing import HEALTH, folded, health_item
from logctl.admin.causes.services import ServiceCode
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.groups.lag import PartitionLag
from logctl.admin.groups.lag_verdict import LagVerdict
from logctl.admin.moves.throttles import RATES, REPLICAS, Throttles
from logctl.admin.nodes.checks import judge
from logctl.admin.nodes.damage import LogDamage, StorageFaults, with_intact_copies
from logctl.admin.nodes.findings import FindingSeverity, HealthFinding, verdict
from logctl.admin.nodes.health import ClusterView, ReassignmentProgress
from logctl.admin.nodes.health_monitor import HealthReport
from logctl.admin.nodes.reuse import Reuse
from logctl.cli.shell.output import Format, Layout, laid_out
from logctl.client.admin.group_kinds import Member
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.link import Address
from logctl.client.routing import ClusterBroker, refusal
from logctl.common.errors import Unreachable
from logctl.common.node_description import LocalNode
from logctl.local.node_faults import NodeFault, faults_of
from logctl.wire import errors

KIB, MIB, GIB, HOUR_MS = 1 << 10, 1 << 20, 1 << 30, 3_600_000
NOW_MS = 1_000 * HOUR_MS
BROKERS = {node: ClusterBroker(node, Address(f"host-{node}", 9092), None) for node in (1, 2, 3)}
MEMBER = Member("m-1", None, "app", "/h", {})
DEAD = LocalNode(2, "id", "/data/node-2", "died")


def topic(name, count=3, isr=(1, 2, 3), replicas=(1, 2, 3)):
    partitions = (Partition(n, isr[n % len(isr)] if isr else None, 0, replicas, isr, ()) for n in range(count))
    return {name: Topic(name, b"", False, tuple(partitions))}


def quorum(*behind_ms):
    return Quorum(1, 1, 9, tuple(QuorumReplica(n, None, 9, 77, 77, 0, ms) for n, ms in enumerate(behind_ms, 1)), (), {})


def directory(broker, sizes, free=50 * GIB, total=100 * GIB):
    """`sizes`: by topic and partition."""
    replicas = tuple(LogDirReplica(name, number, size, 0, False) for (name, number), size in sizes.items())
    return (BrokerLogDir(broker, f"/data/{broker}", total, free, False, replicas),)


SOUND = ClusterView("id", 1, BROKERS, topic("orders"), quorum=quorum(0, 0, 0))
WITHOUT_2 = SOUND._replace(
    brokers={node: BROKERS[node] for node in (1, 3)},
    topics={name: topic(name, isr=(1, 3))[name] for name in (f"topic-{number:02}" for number in range(26))},
    min_isr={"topic-00": 2},
    fenced=frozenset({2}),
    quorum=quorum(0, 60_000, 0),
)


def causes(view=SOUND, **evidence):
    """Also checks that each remedy is a change that the registry accepts."""
    found = causes_of(Evidence(view, judge(view), NOW_MS, **evidence))
    assert len({cause["name"] for cause in found}) == len(found)
    for remedy in (remedy for cause in found for remedy in cause["remedies"] if remedy["change"]):
        find(*remedy["change"].split(" ", 1)).operation(remedy["arguments"]).check()
    return found


def titles(view=SOUND, **evidence):
    return [cause["title"] for cause in causes(view, **evidence)]


def commands(cause):
    return [remedy["command"].removeprefix("logctl ") for remedy in cause["remedies"]]


def test_a_sound_cluster_has_no_cause():
    assert causes() == []


# -- brokers and the quorum --------------------------------------------------------------------------------------------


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


def test_a_remote_broker_has_no_start_remedy():
    assert commands(causes(WITHOUT_2)[0]) == []
    assert commands(causes(WITHOUT_2, machines=frozenset({2}))[0]) == ["node logs 2"]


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
    moves = {("big", 0): ReassignmentProgress((2,), (1,))}
    view = SOUND._replace(topics=topic("big", 1, isr=(1,), replicas=(2, 1)), min_isr={"big": 2}, moves=moves)
    [cause] = causes(view)
    assert (cause["title"], cause["severity"]) == ("Reassignment blocks 1 partition", "critical")
    assert commands(cause) == ["reassign cancel big:0"]


def test_a_running_replica_that_lags_is_not_blamed_on_the_dead_broker():
    view = WITHOUT_2._replace(topics=WITHOUT_2.topics | topic("slow", isr=(1,)))
    assert [cause["detail"] for cause in causes(view)][1:] == ["replicas on broker 3 are out of sync: slow"]


def test_a_lost_majority_follows_the_brokers_that_caused_it():
    silent = dict.fromkeys((2, 3), Unreachable("refused"))
    view = SOUND._replace(silent=silent, quorum=None, unseen={"quorum": Unreachable("mute")})
    local = {2: DEAD, 3: LocalNode(3, "id", "/data/node-3", "died")}
    assert titles(view, local=local) == [
        "Broker 2 is down (1 of 3 up)", "Broker 3 is down (1 of 3 up)", "No active controller",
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
            {"moves": {("orders", 0): ReassignmentProgress((3,), (), 5, 60.0)}, "throttles": THROTTLES},
            "other", "A reassignment is stuck", "reassign status",
        ),
    ],
)  # fmt: skip
def test_findings_of_one_check_are_one_cause(parts, kind, title, command):
    [cause] = causes(SOUND._replace(**parts))
    assert (cause["kind"], cause["title"]) == (kind, title)
    assert commands(cause)[0].startswith(command)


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
        holding(MIB, 25, 25, 6)._replace(moves={("orders", 0): ReassignmentProgress((3,), ())}),
    ],
    ids=["small", "even", "no move helps", "moving"],
)
def test_bytes_that_need_no_balancing(view):
    assert causes(view) == []


def test_uneven_leaders_are_elected_or_balanced():
    def led_by_1(*orders):
        partitions = tuple(Partition(n, 1, 0, replicas, (1, 2, 3), ()) for n, replicas in enumerate(orders * 4))
        return causes(SOUND._replace(topics={"t": Topic("t", b"", False, partitions)}))[0]

    assert commands(led_by_1((1, 2, 3), (2, 3, 1))) == ["partition elect --preferred --all"]
    assert commands(led_by_1((1, 2, 3))) == ["reassign execute --leaders"]


# -- volumes -----------------------------------------------------------------------------------------------------------

RULES = {"orders": RetentionRules()}


def sampled(*samples, every_s=5.0):
    """Each sample of broker 1 is (bytes of orders, free bytes); an idle topic is larger."""
    meter = GrowthMeter()
    for number, (size, free) in enumerate(samples):
        log_dirs = {1: directory(1, {("orders", 0): size, ("idle", 0): 30 * GIB}, free)}
        meter.add(number * every_s, log_dirs)
    return {"view": SOUND._replace(log_dirs=log_dirs), "growth": meter.growth}


def growing(step, count=4, free=50 * GIB):
    return [(10 * GIB + number * step, free - number * step) for number in range(count)]


def stepping(*steps):
    """Samples with this growth in each interval."""
    return [(10 * GIB + grown, 50 * GIB - grown) for grown in accumulate((0, *steps))]


def labels(cause):
    return [remedy["label"] for remedy in cause["remedies"]]


def test_a_volume_below_the_threshold_is_forecast_and_limited_without_a_deletion():
    evidence = sampled(*growing(100 * MIB))
    [cause] = causes(**evidence, retention=RULES)
    assert cause["title"] == "Disk full in 42 min (broker 1)"
    assert cause["detail"] == "topic orders grows by 20.0 MiB/s; 49.7 GiB free on the broker's disk"
    assert commands(cause)[0] == "config set retention.bytes=35800MiB --topic orders"
    assert labels(cause)[0] == "limit topic orders to 35.0 GiB per partition (deletes nothing now)"
    assert verdict(judge(evidence["view"])) == "healthy"


@pytest.mark.parametrize(
    ("steps", "rate"),
    [
        ([4 * KIB, -4 * KIB, 4 * KIB, 30 * MIB, GIB], "204.8 MiB/s"),
        ([GIB] * 9 + [100 * MIB], "20.0 MiB/s"),
        ([GIB] * 3 + [0, 0, 300 * MIB] * 2 + [0, 0], "20.0 MiB/s"),
    ],
    ids=["just begun", "slowed down", "in bursts under a quota"],
)
def test_the_forecast_follows_the_newest_rate(steps, rate):
    [cause] = causes(**sampled(*stepping(*steps)), retention=RULES)
    assert cause["detail"].startswith(f"topic orders grows by {rate}")


@pytest.mark.parametrize(("quota", "is_offered"), [(None, True), (GIB, True), (20 * MIB, False)])
def test_a_quota_comes_first_where_retention_is_too_late_unless_one_is_set(quota, is_offered):
    [cause] = causes(**sampled(*growing(GIB)), retention=RULES, producer_quota=quota and ProducerQuota(quota))
    late = "at the current write rate, the disk fills before retention frees space"
    assert (cause["severity"], cause["detail"].split("; ")[1]) == ("critical", late)
    assert labels(cause)[:-2] == ["slow ALL producers to 11MiB/s per client id and broker"] * is_offered
    assert labels(cause)[-2].endswith("(deletes nothing now)")


@pytest.mark.parametrize("pause", [0, 4 * KIB], ids=["silence", "a trickle"])
def test_a_forecast_lasts_between_irregular_bursts(pause):
    steps = [GIB] * 3 + [pause] * 5 + [GIB] + [pause] * 2 + [GIB] + [pause] * 9
    for count in range(3, len(steps) + 1):
        assert titles(**sampled(*stepping(*steps[:count])), retention=RULES), count
    assert not titles(**sampled(*stepping(*steps, *[pause] * 4)), retention=RULES)


def test_the_quota_cannot_be_removed_while_a_disk_fills():
    _, note = causes(**sampled(*growing(GIB)), retention=RULES, producer_quota=ProducerQuota(20 * KIB, set_ms=77))
    assert (note["kind"], note["remedies"]) == ("throttle-left", [])


def test_a_quota_that_this_machine_set_can_be_removed():
    [cause] = causes(producer_quota=ProducerQuota(20 * KIB, set_ms=77))
    assert (cause["kind"], commands(cause)) == ("throttle-left", ["quota unset producer_byte_rate --client-defaults"])
    assert causes(producer_quota=ProducerQuota(20 * KIB)) == []


@pytest.mark.parametrize("free", [50 * GIB, 12 * GIB], ids=["a forecast", "also a finding"])
def test_a_dead_broker_comes_before_a_critical_forecast_and_groups(free):
    evidence = sampled(*growing(GIB, free=free))
    view = WITHOUT_2._replace(log_dirs=evidence["view"].log_dirs)
    found = causes(view, growth=evidence["growth"], backlogs=[backlog("behind", start=5100)])
    assert [(cause["kind"], cause["severity"]) for cause in found] == [
        ("broker-down", "warning"), ("disk-filling", "critical"), ("group-losing-records", "critical"),
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("rounds", "detail"),
    [
        (1, "disk space is being freed (50.0 GiB of deleted segments)"),
        (13, "disk space is being freed"),
        (14, "the largest"),
    ],
)
def test_deleted_segments_are_awaited_and_nothing_more_is_deleted(rounds, detail):
    [cause] = causes(**sampled((60 * GIB, 9 * GIB), *[(10 * GIB, 9 * GIB)] * rounds), retention=RULES)
    assert cause["detail"].startswith(detail)
    assert commands(cause) == ["logdir list"]


@pytest.mark.parametrize(
    ("samples", "rules"),
    [
        (growing(MIB), RULES),
        (growing(100 * MIB, count=2), RULES),
        (growing(100 * MIB), {"orders": RetentionRules(retention_bytes=12 * GIB)}),
        ([(GIB, free) for _, free in growing(GIB)], RULES),
        (
            [(size * GIB, free * GIB) for size, free in ((20, 22), (21, 21), (15, 20), (16, 19))],
            {"orders": RetentionRules(retention_bytes=15 * GIB, check_interval_ms=5000)},
        ),
        (stepping(4 * KIB, 4 * KIB, 9 * GIB), RULES),
        (stepping(4 * KIB, 9 * GIB, 4 * KIB, 4 * KIB, 4 * KIB), RULES),
        (stepping(*[0, GIB] * 3, *[0] * 13), RULES),
    ],
    ids=["slow", "two samples", "bounded", "a burst of other files", "freeing", "a burst", "after a burst", "ended"],
)
def test_growth_that_is_no_forecast(samples, rules):
    assert causes(**sampled(*samples), retention=rules) == []


def test_lasting_growth_of_other_files_is_not_blamed_on_a_topic():
    [cause] = causes(**sampled(*[(GIB, free) for _, free in growing(GIB)], every_s=30.0), retention=RULES)
    assert "files other than partition data fill the volume" in cause["detail"]
    assert commands(cause) == ["logdir list"]


def test_local_nodes_share_one_volume():
    local = {node: broker._replace(address=Address("127.0.0.1", node)) for node, broker in BROKERS.items()}
    log_dirs = {node: directory(node, {("orders", 0): GIB}, free=10 * GIB + node) for node in BROKERS}
    [cause] = causes(SOUND._replace(brokers=local, log_dirs=log_dirs), retention=RULES)
    assert cause["title"] == "Disk 90% full (brokers 1, 2, 3)"
    assert cause["detail"] == "partition data takes only 3.0 GiB; 10.0 GiB free on the broker's disk"
    assert cause["hint"].endswith("leave Kafka's data folders untouched")


@pytest.mark.parametrize(
    ("rules", "position", "command", "effect"),
    [
        (RetentionRules(segment_bytes=10 * MIB), 0, "config set retention.bytes=715MiB", "85.0 MiB on this volume)"),
        (RetentionRules(), 1, "config set retention.ms=1m segment.bytes=90MiB", "retention.ms, segment.bytes"),
        (RetentionRules(newest_ms=NOW_MS - 50 * HOUR_MS), 1, "config set retention.ms=2d", "restores retention.ms"),
        (RetentionRules(deletes=False), 0, "compact trigger orders", "compact orders"),
    ],
    ids=["small segments", "one large segment", "idle", "compacted"],
)  # fmt: skip
def test_a_full_volume_loses_as_little_as_its_segments_allow(rules, position, command, effect):
    sizes = {("orders", 0): 800 * MIB, ("orders", 1): 100 * MIB}
    [cause] = causes(SOUND._replace(log_dirs={1: directory(1, sizes, 100 * MIB, GIB)}), retention={"orders": rules})
    assert cause["detail"].startswith("the largest topic is orders (900.0 MiB)")
    assert commands(cause)[position].startswith(command)
    assert labels(cause)[position].endswith(effect)


def full_of_orders(rules, *sizes_mib):
    """Return the cause for a volume of 1 GiB that the topic fills, from samples of its size."""
    meter = GrowthMeter()
    for number, size_mib in enumerate(sizes_mib):
        log_dirs = {1: directory(1, {("orders", 0): size_mib * MIB}, GIB - size_mib * MIB, GIB)}
        meter.add(5.0 * number, log_dirs)
    [cause] = causes(SOUND._replace(log_dirs=log_dirs), growth=meter.growth, retention={"orders": rules})
    return cause


def test_a_growing_active_segment_is_rolled_and_expires_with_or_without_further_writes():
    remedies = full_of_orders(RetentionRules(), 900, 920, 940, 960)["remedies"]
    [settings] = [remedy["arguments"]["settings"] for remedy in remedies if remedy["change"] == "config set"]
    assert list(settings) == ["retention.ms", "retention.bytes", "segment.bytes"]
    assert any(remedy["label"].endswith(", ".join(settings)) for remedy in remedies)


def test_a_pause_of_the_growth_replaces_the_forecast():
    cause = full_of_orders(RetentionRules(), 900, 920, 940, 960, 960, 960)
    assert cause["title"] == "Disk 94% full, growth paused (broker 1)"
    assert "paused 10 s ago" in cause["detail"]


LIMITED = RetentionRules(retention_bytes=MIB, segment_bytes=5 * MIB, newest_ms=NOW_MS - 480_000)


@pytest.mark.parametrize(
    ("rules", "reason", "changes"),
    [
        (LIMITED, "frees closed segments within 6 min", []),
        (LIMITED._replace(limit_age_ms=400_000), "frees nothing", ["config set retention.ms=8m --topic orders"]),
        (RetentionRules(retention_ms=60_000, newest_ms=NOW_MS - 9000), "waiting for retention.ms", []),
        (RetentionRules(retention_ms=60_000, newest_ms=NOW_MS + HOUR_MS), "in the future", []),
    ],
    ids=["before the check", "after the check", "expiring", "never expiring"],
)  # fmt: skip
def test_a_limit_that_has_freed_nothing_says_why(rules, reason, changes):
    cause = full_of_orders(rules, 960, 960)
    assert reason in cause["detail"]
    assert commands(cause) == ["logdir list", *changes]


# -- groups ------------------------------------------------------------------------------------------------------------


def backlog(word, *, name="fraud", member=MEMBER, age_ms=100_000, start=0, rates=(0.0, 4.0), offset=5078):
    entry = PartitionLag("orders", 1, 5078, -1, "", start, 6078, 6078, member)
    entry = entry._replace(oldest_ms=NOW_MS - age_ms, oldest_offset=offset)
    return Backlog(name, int(member is not None), ((entry, LagVerdict(word, "", *rates, still_s=30.0)),))


def test_a_stalled_group_leads_to_its_record():
    [cause] = causes(backlogs=[backlog("stalled")])
    assert cause["detail"] == "at orders:1 offset 5,078, 1,000 records unread (+4/s)"
    assert cause["remedies"][0]["record"] == {"topic": "orders", "partition": 1, "offset": 5078}
    assert commands(cause)[1] == "group reset fraud --topic orders:1 --to-offset 5079 --remove-members"
    assert "a group with members cannot be reset" in cause["hint"]


@pytest.mark.parametrize(("word", "start"), [("stopped", 0), ("stalled", 0), ("stopped", 5100)])
def test_the_group_of_a_continuous_query_is_never_to_be_reset(word, start):
    member = MEMBER if word == "stalled" else None
    [cause] = causes(backlogs=[backlog(word, name="logctl-sql-CSAS_BIG_1A2B3C", member=member, start=start)])
    assert commands(cause)[0] == "sql query describe CSAS_BIG_1A2B3C"
    assert not any("reset" in text or "skip" in text for text in (cause["hint"], *commands(cause)))


def test_a_dead_instance_is_not_taken_for_the_whole_sql_service():
    finding = HealthFinding("sql", FindingSeverity.WARNING, "service s2", "s2 has died", code=ServiceCode.LOCAL_DOWN)
    assert [cause["title"] for cause in causes_of(Evidence(SOUND, [finding], NOW_MS))] == [
        "SQL service instance s2 is down"
    ]


def test_the_skipped_record_is_the_next_real_record_and_must_be_known():
    [cause] = causes(backlogs=[backlog("stalled", offset=5079)])
    assert (cause["remedies"][0]["record"]["offset"], cause["remedies"][1]["arguments"]["to_offset"]) == (5079, 5080)
    assert labels(causes(backlogs=[backlog("stalled", offset=None)])[0]) == ["show the next unread record"]


def test_a_group_name_stays_one_argument():
    [cause] = causes(backlogs=[backlog("stopped", name="--all; rm x", member=None)])
    assert shlex.split(commands(cause)[1])[-2:] == ["--", "--all; rm x"]


@pytest.mark.parametrize(
    ("group", "expected"),
    [
        (backlog(None, rates=(None, None)), [("info", "Group fraud may be stalled")]),
        (backlog(None, age_ms=1000, rates=(None, None)), []),
        (backlog(None, age_ms=60_000, rates=(None, None)), []),
        (backlog("stalled", age_ms=1000), []),
        (backlog("falling-behind", rates=(3.0, 4.0)), [("info", "Group fraud is falling behind")]),
        (backlog("unsubscribed", start=5100), [("info", "Group fraud is unsubscribed from orders")]),
        (backlog("behind", rates=(3.0, 4.0)), []),
        (backlog("stopped", member=None), [("warning", "Group fraud has no members")]),
        (backlog("stopped", member=None, rates=(0.0, 0.0)), [("info", "Group fraud has no members")]),
        (backlog("stopped")._replace(rebalancing=True), [("warning", "Group fraud is stalled")]),
        (backlog("stopped"), []),
        (backlog("behind", start=5100), [("critical", "Group fraud has lost unread records")]),
    ],
)
def test_the_cause_of_a_backlog(group, expected):
    assert [(cause["severity"], cause["title"]) for cause in causes(backlogs=[group])] == expected


@pytest.mark.parametrize(
    ("rules", "rates", "detail", "setting"),
    [
        (RetentionRules(retention_ms=24 * HOUR_MS), (0.0, 4.0), "records of topic orders in 2 h", "ms=3d"),
        (RetentionRules(retention_ms=24 * HOUR_MS), (2.0, 4.0), "in 4 h", "ms=3d"),
        (RetentionRules(retention_bytes=1200 * KIB), (0.0, 4.0), "in 50 s", "bytes=3MiB"),
    ],
)
def test_a_group_is_about_to_lose_records(rules, rates, detail, setting):
    group = backlog("behind", age_ms=22 * HOUR_MS, rates=rates)
    [cause] = causes(backlogs=[group], retention={"orders": rules}, partition_bytes={("orders", 1): 6078 * KIB})
    assert cause["detail"].endswith(detail)
    assert commands(cause) == [f"config set retention.{setting} --topic orders"]


def test_the_remedy_for_a_group_leaves_no_short_retention_in_place():
    rules = RetentionRules(retention_ms=60_000, retention_bytes=MIB)
    group, sizes = backlog("behind", age_ms=1000, rates=(0.0, 4.0)), {("orders", 1): 6078 * KIB}
    evidence = {"backlogs": [group], "retention": {"orders": rules}, "partition_bytes": sizes}
    [cause] = causes(**evidence)
    assert commands(cause) == ["config set retention.bytes=3MiB retention.ms=1h --topic orders"]
    limits = EmergencyLimits(77, {"retention.ms": "60000", "retention.bytes": str(MIB)}, {"retention.ms": "-1"})
    cause, note = causes(**evidence, emergency_limits={"orders": limits})
    restoring = ["config set retention.ms=-1 --topic orders", "config unset retention.bytes --topic orders"]
    assert commands(cause) == commands(note) == restoring


def test_a_group_that_gains_on_retention_loses_nothing():
    group = backlog("behind", age_ms=22 * HOUR_MS, rates=(5.0, 4.0))
    assert causes(backlogs=[group], retention={"orders": RetentionRules(retention_ms=24 * HOUR_MS)}) == []


def test_many_groups_are_merged():
    groups = [backlog("stopped", name=f"g{number}", member=None) for number in range(1200)]
    assert titles(backlogs=groups)[4:] == ["Group g4 has no members", "1,195 more groups have no members"]


# -- rounds ------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("cost_s", "fresh_s"), [(0.01, []), (0.1, [5]), (9.0, [5, 60])])
def test_data_is_reused_in_proportion_to_its_cost(cost_s, fresh_s):
    reuse = Reuse(iter([0.0, 9.0, 10.0, 10.0 + cost_s]).__next__)
    for _ in range(2):
        assert not reuse.is_fresh("lag", 0.0)
        with reuse.reading("lag", 0.0, 100):
            pass
    assert [at_s for at_s in (5, 60, 121) if reuse.is_fresh("lag", at_s)] == fresh_s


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
