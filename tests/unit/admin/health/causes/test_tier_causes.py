"""Findings, causes and disk remedies of tiered storage, from states as data."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from support.fakes.cluster_views import (
    GIB,
    MIB,
    NOW_MS,
    SOUND,
    causes,
    commands,
    growing,
    labels,
    sampled,
    sustained,
    topic,
)

from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.evidence import Evidence, LocalRetention, RetentionRules
from logctl.admin.health.causes.tier import findings_of_tier
from logctl.admin.health.checks import judge
from logctl.admin.topics.tier_status import (
    BrokerTier,
    PartitionTier,
    TierProblem,
    TierStatus,
    TopicTier,
    described_tiers,
)
from logctl.tier.names import METADATA_TOPIC
from logctl.tier.store import ObjectMissing

BROKERS = [BrokerTier(node, True, "s3://a", 0, ()) for node in (1, 2, 3)]
TOPICS = topic("orders") | topic(METADATA_TOPIC)


def tier_causes(brokers=BROKERS, topics=TOPICS, names=("orders",), **figures):
    partition = PartitionTier(("orders", 0), 1, 0, 50, 80, 100)._replace(**figures)
    status = TierStatus({name: TopicTier(name, True, -1, GIB, -1, -1, (partition,)) for name in names}, brokers, {})
    return causes_of(Evidence(SOUND, findings_of_tier(status, topics, NOW_MS), NOW_MS))


def problem(task, place=("orders", 0)):
    return (TierProblem(2, place, task, "The store refuses", "Check the keys", 7),)


def test_a_working_tier_has_no_cause():
    assert tier_causes(waiting_since_ms=NOW_MS - 9000, backlog_bytes=2 * GIB, backlog_segments=2) == []


@pytest.mark.parametrize(
    ("task", "severity"),
    [("upload", "warning"), ("local retention", "warning"), ("follower", "warning"), ("read", "critical"),
     ("metadata", "critical"), ("other", "warning")],
)  # fmt: skip
def test_a_failing_task_of_a_partition_has_the_brokers_error_and_hint(task, severity):
    [cause] = tier_causes(problems=problem(task))
    assert (cause["kind"], cause["severity"], cause["hint"]) == ("tier-failing", severity, "Check the keys")
    assert cause["detail"].endswith("in 1 partition on broker 2: The store refuses")
    assert commands(cause) == ["tier status --partitions orders"]


def test_verify_is_advised_for_the_topic_with_a_missing_object():
    missing = ObjectMissing("s3://a", "key")
    [cause] = tier_causes(problems=(problem("read")[0]._replace(message=missing.message, hint=missing.hint),))
    assert commands(cause) == ["tier status --partitions orders", "tier verify orders"]


@pytest.mark.parametrize(
    ("url", "option"),
    [("s3://a", ""), (None, ""), ("s3://a?endpoint=http://s3:1", " --tier 's3://a?endpoint=http://s3:1'")],
)
def test_the_advised_verify_names_a_store_that_it_would_refuse_otherwise(url, option):
    failure = SimpleNamespace(hint=ObjectMissing("s3://a", "key").hint)
    topics = [SimpleNamespace(partitions=[SimpleNamespace(failures=[failure])])]
    gathered = SimpleNamespace(missing={}, answers={1: SimpleNamespace(error_code=0, url=url, topics=topics)})
    described_tiers(SimpleNamespace(offers=bool, brokers=[1], scatter=lambda *_: gathered), None, None, {})
    assert f"`logctl tier verify{option}`" in failure.hint


@pytest.mark.parametrize("task", ["deletion", "metadata"])
def test_a_failing_task_of_a_broker(task):
    [cause] = tier_causes([BROKERS[0]._replace(problems=problem(task, None))])
    assert (cause["subject"], cause["severity"], commands(cause)) == ("broker 1", "warning", ["tier status"])
    assert cause["name"] == f"tier-failing {task}"


def test_a_store_that_is_away_is_one_cause_for_all_topics():
    names = [f"topic-{number}" for number in range(9)]
    [cause] = tier_causes(names=names, problems=problem("upload"), waiting_since_ms=0)
    assert (cause["title"], cause["effects"][3:]) == ("Segment uploads to remote storage fail", ["5 more findings"])


def test_an_upload_without_an_end_is_stalled():
    [cause] = tier_causes(waiting_since_ms=NOW_MS - 600_000, backlog_bytes=GIB, backlog_segments=1)
    assert (cause["kind"], cause["severity"]) == ("tier-behind", "warning")
    assert (cause["name"], cause["title"]) == ("tier-behind stalled", "Remote storage uploads are stalled")


@pytest.mark.parametrize(("tiered_end", "severity"), [(80, "info"), (50, "warning")])
def test_a_backlog_is_a_warning_once_it_holds_local_retention_back(tiered_end, severity):
    backlog = {"backlog_bytes": 9 * GIB, "backlog_segments": 9, "tiered_end_offset": tiered_end}
    [cause] = tier_causes(waiting_since_ms=NOW_MS, **backlog)
    assert (cause["title"], cause["severity"]) == ("Remote storage uploads are behind", severity)
    assert tier_causes(**backlog) == []  # no upload is due, as with a copy lag


@pytest.mark.parametrize(("names", "severity"), [(("orders",), "warning"), ((), "info")])
def test_a_broker_without_the_store(names, severity):
    [cause] = tier_causes([*BROKERS[:2], BrokerTier(3, False, None, 0, ())], names=names)
    assert (cause["kind"], cause["subject"], cause["severity"]) == ("tier-misconfigured", "broker 3", severity)


def test_brokers_with_different_urls_but_not_with_hidden_urls():
    [cause] = tier_causes([*BROKERS[:2], BROKERS[2]._replace(url="s3://b")])
    assert cause["detail"].endswith("s3://a on brokers 1, 2; s3://b on broker 3")
    assert tier_causes([broker._replace(url=None) for broker in BROKERS]) == []


def test_the_metadata_topic_needs_as_many_replicas_as_the_tiered_topics():
    [cause] = tier_causes(topics=TOPICS | topic(METADATA_TOPIC, isr=(1,), replicas=(1,)))
    assert commands(cause) == [f"reassign execute --replication-factor {METADATA_TOPIC}=3"]


def test_two_checks_of_the_metadata_topics_replicas_are_one_cause():
    view = SOUND._replace(topics=TOPICS | topic(METADATA_TOPIC, isr=(1,), replicas=(1,)), factors={METADATA_TOPIC: 3})
    status = TierStatus({"orders": TopicTier("orders", True, -1, -1, -1, -1)}, BROKERS, {})
    [cause] = causes_of(Evidence(view, [*judge(view), *findings_of_tier(status, view.topics, NOW_MS)], NOW_MS))
    assert (cause["kind"], len(cause["effects"])) == ("tier-misconfigured", 1)


# -- disks -------------------------------------------------------------------------------------------------------------


def filling(**local):
    return causes(**sustained(*growing(100 * MIB)), retention={"orders": RetentionRules(local=LocalRetention(**local))})


def test_a_tiered_topic_gets_a_local_limit():
    [cause] = filling(copy_lag_bytes=50 * GIB)
    assert commands(cause)[0] == "config set local.retention.bytes=35800MiB remote.copy.lag.bytes=-1 --topic orders"
    assert "loses nothing" in labels(cause)[0]


def test_local_retention_bounds_the_forecast():
    assert filling(retention_bytes=12 * GIB) == []


@pytest.mark.parametrize(
    ("local", "first"),
    [({"is_stuck": True}, "tier status --partitions orders"), ({"uploads": False}, "tier enable orders")],
)
def test_without_uploads_nothing_bounds_the_disk_and_no_retention_is_offered(local, first):
    [cause] = filling(retention_bytes=12 * GIB, **local)
    assert "uploads of topic orders" in cause["detail"]
    assert commands(cause)[0] == first
    assert not any("retention" in command for command in commands(cause))


def test_an_idle_tiered_topic_in_one_segment_is_not_emptied():
    rules = RetentionRules(segment_bytes=80 * GIB, newest_ms=NOW_MS - 7_200_000, local=LocalRetention())
    [cause] = causes(**sampled((60 * GIB, 9 * GIB)), retention={"orders": rules})
    assert commands(cause)[0] == "config set local.retention.ms=2h --topic orders"
