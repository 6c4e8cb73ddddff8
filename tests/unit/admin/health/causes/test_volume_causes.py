"""Causes and remedies of volumes that fill or stall."""

from __future__ import annotations

from itertools import accumulate

import pytest
from support.fakes.cluster_views import (
    BROKERS,
    GIB,
    HOUR_MS,
    KIB,
    MIB,
    NOW_MS,
    SOUND,
    WITHOUT_2,
    backlog,
    causes,
    commands,
    directory,
    growing,
    labels,
    sampled,
    sustained,
    titles,
    topic,
)

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.causes.evidence import ProducerQuota, RetentionRules
from logctl.admin.health.causes.growth import GrowthMeter
from logctl.admin.health.checks import judge
from logctl.admin.health.findings import verdict
from logctl.admin.nodes.damage import DiskStall, LogDirFault, StorageFaults
from logctl.client.connection.link import Address
from logctl.client.routing import PartitionReassignment
from logctl.security.tls_refusals import hung_up

RULES = {"orders": RetentionRules()}


def stepping(*steps):
    """Samples with this growth in each interval."""
    return [(10 * GIB + grown, 50 * GIB - grown) for grown in accumulate((0, *steps))]


def test_a_volume_below_the_threshold_is_forecast_and_limited_without_a_deletion():
    evidence = sustained(*growing(100 * MIB))
    [cause] = causes(**evidence, retention=RULES)
    assert cause["title"] == "Disk full in 42 min (broker 1)"
    assert cause["detail"] == "topic orders grows by 20.0 MiB/s; 49.7 GiB free on the broker's disk"
    assert commands(cause)[0] == "config set retention.bytes=35800MiB --topic orders"
    assert labels(cause)[0] == "limit topic orders to 35.0 GiB per partition (deletes nothing now)"
    assert verdict(judge(evidence["view"])) == "healthy"


@pytest.mark.parametrize(
    ("steps", "rate"),
    [
        ([100 * MIB] * 4 + [GIB], "204.8 MiB/s"),
        ([GIB] * 9 + [100 * MIB], "20.0 MiB/s"),
        ([GIB] * 3 + [0, 0, 300 * MIB] * 2 + [0, 0], "20.0 MiB/s"),
    ],
    ids=["sped up", "slowed down", "in bursts under a quota"],
)
def test_the_forecast_follows_the_newest_rate(steps, rate):
    [cause] = causes(**sustained(*stepping(*steps)), retention=RULES)
    assert cause["detail"].startswith(f"topic orders grows by {rate}")


@pytest.mark.parametrize(("quota", "is_offered"), [(None, True), (GIB, True), (20 * MIB, False)])
def test_a_quota_comes_first_where_retention_is_too_late_unless_one_is_set(quota, is_offered):
    [cause] = causes(**sustained(*growing(GIB)), retention=RULES, producer_quota=quota and ProducerQuota(quota))
    late = "at the current write rate, the disk fills before retention frees space"
    assert (cause["severity"], cause["detail"].split("; ")[1]) == ("critical", late)
    assert labels(cause)[:-2] == ["slow ALL producers to 11MiB/s per client id and broker"] * is_offered
    assert labels(cause)[-2].endswith("(deletes nothing now)")


@pytest.mark.parametrize("pause", [0, 4 * KIB], ids=["silence", "a trickle"])
def test_a_forecast_lasts_between_irregular_bursts(pause):
    steps = [GIB] * 3 + [pause] * 5 + [GIB] + [pause] * 2 + [GIB] + [pause] * 9
    for count in range(3, len(steps) + 1):
        assert titles(**sustained(*stepping(*steps[:count])), retention=RULES), count
    assert not titles(**sustained(*stepping(*steps, *[pause] * 4)), retention=RULES)


def test_the_quota_cannot_be_removed_while_a_disk_fills():
    _, note = causes(**sustained(*growing(GIB)), retention=RULES, producer_quota=ProducerQuota(20 * KIB, set_ms=77))
    assert (note["kind"], note["remedies"]) == ("throttle-left", [])


def test_a_quota_that_this_machine_set_can_be_removed():
    [cause] = causes(producer_quota=ProducerQuota(20 * KIB, set_ms=77))
    assert (cause["kind"], commands(cause)) == ("throttle-left", ["quota unset producer_byte_rate --client-defaults"])
    assert causes(producer_quota=ProducerQuota(20 * KIB)) == []


@pytest.mark.parametrize("free", [50 * GIB, 12 * GIB], ids=["a forecast", "also a finding"])
def test_a_dead_broker_comes_before_a_critical_forecast_and_groups(free):
    evidence = sustained(*growing(GIB, free=free))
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
        (growing(100 * MIB, count=22), {"orders": RetentionRules(retention_bytes=12 * GIB)}),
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
    [cause] = causes(
        **sampled(*[(GIB, free) for _, free in growing(GIB, free=15 * GIB)], every_s=30.0), retention=RULES
    )
    assert cause["title"] == "Disk 88% full (broker 1)"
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


def test_a_directory_that_refuses_records_is_one_cause_with_its_volume():
    log_dirs = {1: directory(1, {("orders", 0): 900 * MIB}, 60 * MIB, GIB)}
    fault = LogDirFault(1, log_dirs[1][0].path, False, "the volume is full", "Delete a topic", is_full=True)
    view = SOUND._replace(log_dirs=log_dirs, storage_faults=StorageFaults(log_dirs=(fault,)))
    [cause] = causes(view, retention=RULES)
    assert (cause["title"], verdict(judge(view))) == ("Disk full (broker 1)", "critical")
    assert "`logctl topic trim orders --to-latest`" in cause["hint"]
    assert any(command.startswith("config set retention.ms=1m") for command in commands(cause))


@pytest.mark.parametrize(
    ("view", "stall", "title", "level"),
    [
        (SOUND, DiskStall(2, "/data/b"), "Node 2 has a stalled disk", "critical"),
        (SOUND, DiskStall(2, "/data/b", is_on_probation=True), "Node 2 had a stalled disk", "warning"),
        (SOUND, DiskStall(100, "/data/b"), "Node 100 has a stalled disk", "critical"),
        (WITHOUT_2, DiskStall(2, "/data/b"), "Broker 2 has a stalled disk (2 of 3 up)", "critical"),
    ],
    ids=["serving", "on probation", "a controller", "fenced"],
)
def test_a_stalled_disk_is_one_cause_that_does_not_ask_for_a_start(view, stall, title, level):
    view = view._replace(storage_faults=StorageFaults(stalls=(stall,)))
    [cause] = causes(view)
    assert (cause["title"], cause["severity"], cause["hint"]) == (title, level, stall.hint)
    assert "/data/b" in cause["detail"]
    assert not any(finding.hint.startswith("start the broker,") for finding in judge(view))


@pytest.mark.parametrize("stalls", [(), (DiskStall(2, "/data/b"),)])
def test_a_stalled_broker_that_disconnects_gets_no_hint_about_tls(stalls):
    error = hung_up(str(BROKERS[2].address))
    *_, note = causes(SOUND._replace(storage_faults=StorageFaults(stalls=stalls)), unread={"consumer groups": error})
    assert note["hint"].startswith("broker 2 closes its connections" if stalls else error.hint)


def test_a_slow_disk_is_named_and_gets_no_leaders():
    partitions = tuple(Partition(number, 1, 0, (2, 3, 1), (1, 2, 3), ()) for number in range(8))
    view = SOUND._replace(topics={"t": Topic("t", b"", False, partitions)})
    assert commands(causes(view)[0]) == ["partition elect --preferred --all"]
    view = view._replace(storage_faults=StorageFaults(slow_flushes={(2, "/data/b"): 1480}))
    [cause] = causes(view)
    assert (cause["subject"], cause["severity"], commands(cause)) == ("broker 2", "warning", ["logdir list"])
    assert "/data/b takes 1.5 s" in cause["detail"]
    assert ("stop broker 2" in cause["hint"], "drain" in cause["hint"]) == (True, False)
    assert not any("partition elect" in finding.hint for finding in judge(view))
    steps = ["stop broker 2", "repair or replace its disk", "only then start", "reports the broker as down"]
    assert sorted(steps, key=cause["hint"].index) == steps


def with_full_brokers(brokers, size_mib):
    log_dirs = {node: directory(node, {("orders", 0): MIB}) for node in BROKERS}
    log_dirs |= {node: directory(node, {("orders", 0): size_mib * MIB}, 60 * MIB, GIB) for node in brokers}
    faults = tuple(LogDirFault(node, f"/data/{node}", False, "full", "", is_full=True) for node in brokers)
    return SOUND._replace(log_dirs=log_dirs, storage_faults=StorageFaults(log_dirs=faults))


def test_volumes_that_one_topic_has_filled_are_one_cause():
    rules = RetentionRules(retention_ms=60_000, segment_bytes=16 * MIB)
    [cause] = causes(with_full_brokers(BROKERS, 900), retention={"orders": rules})
    assert cause["title"] == "Disk full (brokers 1, 2, 3)"
    assert commands(cause)[0].startswith("config set retention.bytes=")


def test_nearly_full_volumes_are_one_cause_with_the_figures_of_the_fullest():
    log_dirs = {node: directory(node, {("orders", 0): 80 * GIB}, (14 - node) * GIB) for node in BROKERS}
    [cause] = causes(SOUND._replace(log_dirs=log_dirs), retention=RULES)
    assert cause["title"] == "Disk 89% full (brokers 1, 2, 3)"
    assert cause["detail"].endswith("11.0 GiB free on the disk of broker 3")


@pytest.mark.parametrize(("rate", "notes"), [(40 * KIB, []), (2 * MIB, ["A default quota may slow producers"])])
def test_a_default_quota_is_noted_only_if_producers_may_reach_it(rate, notes):
    assert titles(**sampled(*growing(5 * rate)), producer_quota=ProducerQuota(2 * MIB, set_ms=77)) == notes


def test_no_topic_is_blamed_for_a_full_volume_that_mostly_holds_other_files():
    cause = causes(with_full_brokers([1], 300), retention=RULES)[0]
    assert "move other programs' data" in cause["hint"]
    assert commands(cause) == ["logdir list"]


@pytest.mark.parametrize(("replicas", "is_offered"), [((1, 2), True), ((1, 2, 3), False)])
def test_a_move_needs_a_broker_without_the_replica(replicas, is_offered):
    view = with_full_brokers([1], 900)._replace(topics=topic("orders", 1, replicas, replicas))
    assert ("reassign execute --balance bytes" in commands(causes(view, retention=RULES)[0])) == is_offered


def test_a_failed_compaction_is_not_proposed_while_the_disk_is_full():
    view = with_full_brokers(BROKERS, 900)._replace(uncompacted={"orders-0 on broker 1": "No space left on device"})
    reported = causes(view, retention={"orders": RetentionRules(deletes=False)})
    assert [cause["kind"] for cause in reported] == ["disk-filling", "uncompacted-log"]
    assert "trigger" not in str(reported)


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


@pytest.mark.parametrize(("adding", "is_offered"), [(1, True), (2, False)])
def test_a_move_onto_a_full_volume_is_cancelled_before_records_are_deleted(adding, is_offered):
    moves = {("orders", 0): PartitionReassignment(replicas=(1, 2, 3), adding=(adding,), removing=())}
    found = causes(with_full_brokers([1], 900)._replace(moves=moves), retention=RULES)
    [cause] = [cause for cause in found if cause["kind"] == "disk-filling"]
    assert commands(cause)[0].startswith("reassign cancel") == is_offered
    assert ("reassign cancel" in cause["hint"]) == is_offered
    assert ("topic trim" in cause["hint"]) != is_offered
