"""What the shell, the dashboard, the exporter and playbooks say about the same groups, and what they fetch for that."""

from __future__ import annotations

from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition
from integration.cli.test_first_questions import lag
from integration.cli.test_group_consequences import member
from integration.cli.test_topic_consequences import DAY_MS, commit, write_old_records
from support.fixtures.cli import lines

from logctl.admin.catalogue.read_registry import find_read
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.lag import spans
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.playbooks.facts import observed
from logctl.admin.records.sample import sampled_total_bytes
from logctl.tui.data.sources import LAG


@pytest.fixture
def session(bootstrap):
    with open_session(ClusterTarget(bootstrap), 60) as opened:
        yield opened


def resolve_the_last_moments(monkeypatch):
    """Let the past show what was written just after a member had joined."""
    monkeypatch.setattr("logctl.admin.lag.past._JOIN_S", 0)
    monkeypatch.setattr(spans, "AGES_S", [*spans.SHORT_AGES_S, *(ms / 1000 for ms in range(9998, 0, -2))])


def fact_of(session, group):
    return next(fact for fact in observed(session, ["lags"])["lags"] if fact["group"] == group)


def agreed(logctl, session, group):
    """Return the group's verdict and progress, and its metrics, after checking that all front ends agree."""
    [listed] = lag(logctl, group)
    [shown] = [item for item in LAG.read(session, ()).items if item["name"] == group]
    fact = fact_of(session, group)
    metrics = logctl("metrics", "show", "--group-filter", f"^{group}$", "--skip", "health,sizes").out
    labels = [metrics.partition(f',{label}="')[2].partition('"')[0] or None for label in ("verdict", "progress")]
    assert [listed["diagnosis"], listed["progress"]] == [shown["diagnosis"], shown["progress"]] == labels
    assert [fact["verdict"], fact["progress"]] == labels
    return labels, metrics


def test_a_declared_batch_job_is_not_stopped_but_its_losses_are_shown(logctl, bootstrap, session, topic):
    write_old_records(bootstrap, topic, "abc", 6 * DAY_MS)
    commit(logctl, topic, topic, 1)
    assert agreed(logctl, session, topic)[0] == ["stopped", None]
    assert logctl("cluster", "mute", f"group-stopped group {topic}").code == 0
    lag(logctl, topic, "--fail-on", "warning")
    words, metrics = agreed(logctl, session, topic)
    assert (words, "logctl_consumergroup_expiry_seconds{" in metrics) == (["ok", "between-runs"], True)
    metrics = logctl("metrics", "show").out
    assert f'logctl_health_finding{{check="unread-records",severity="warning",subject="group {topic}"' in metrics
    assert 'logctl_health_mute{cause="group-stopped group ' in metrics
    assert logctl("topic", "trim", topic, "--to-latest", "-y").code == 0
    words, metrics = agreed(logctl, session, topic)
    assert (words, f'lost_records{{consumergroup="{topic}",topic="{topic}"}} 2' in metrics) == (["expired", None], True)


def test_a_partition_without_a_commit_makes_the_sum_a_minimum(logctl, session, topic):
    commit(logctl, topic, topic, 0)
    logctl("topic", "alter", topic, "--partitions", "2", "--start-groups", "none", "-y")
    logctl("record", "produce", topic, "--partition", "1", stdin=lines(range(5)))
    words, metrics = agreed(logctl, session, topic)
    assert (words, "partitions_without_commit{" in metrics) == ([None, "never-committed"], True)
    assert [fact_of(session, topic)[field] for field in ("records", "time_ms", "records_at_least")] == [0, 0, 0]
    assert "total lag at least 0" in logctl("group", "lag", topic).out
    filtered = logctl("group", "lag", topic, "--lag", ">1", "--fail-on", "any")
    assert (filtered.code, f"partly unknown: {topic}" in filtered.err) == (0, True)


def test_the_lag_fact_is_null_only_once_a_partition_without_a_commit_grows(
    logctl, bootstrap, session, topic, monkeypatch
):
    resolve_the_last_moments(monkeypatch)
    commit(logctl, topic, topic, 0)
    logctl("topic", "alter", topic, "--partitions", "2", "--start-groups", "none", "-y")
    logctl("record", "produce", topic, "--partition", "1", stdin=lines(range(5)))
    warnings = []
    session.cluster.warn_operator = warnings.append
    with member(bootstrap, topic, topic):
        assert fact_of(session, topic)["records"] == 0
        logctl("record", "produce", topic, "--partition", "1", stdin=lines(range(5)))
        fact = fact_of(session, topic)
    assert (fact["records"], fact["time_ms"], fact["records_at_least"]) == (None, None, 0)
    assert any("records_at_least" in warning for warning in warnings)


def test_a_job_that_commits_without_joining_is_not_stopped_and_would_overwrite_a_reset(logctl, bootstrap, topic):
    logctl("record", "produce", topic, stdin=lines(range(5)))
    with closing(Consumer({"bootstrap.servers": bootstrap, "group.id": topic})) as job:
        for offset in (1, 2, 3):
            job.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    assert lag(logctl, topic)[0]["diagnosis"] != "stopped"
    for words in (("reset", topic, "--all-topics", "--to-earliest"), ("delete", topic)):
        assert "still-committing" in logctl("group", *words, "--dry-run", "-o", "json").out
    lag(logctl, topic, "--fail-on", "stopped", "--patience", "200ms", code=1)


def test_own_resets_are_not_taken_for_a_committing_client(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(5)))
    for offset in "123":
        assert logctl("group", "reset", topic, "--topic", topic, "--to-offset", offset, "-y").code == 0
    deleted = logctl("group", "delete", topic, "-y")
    assert (deleted.code, "kept committing" in deleted.err) == (0, False)


def test_a_filter_by_age_names_an_unknown_age(logctl, bootstrap, topic):
    write_old_records(bootstrap, topic, "a", DAY_MS)
    write_old_records(bootstrap, topic, "b", -1_800_000)
    for offset, code in ((0, 1), (1, 4)):
        commit(logctl, topic, topic, offset)
        lag(logctl, topic, "--time-lag", ">5m", "--fail-on", "any", code=code)


def test_a_terminal_gets_a_verdict_without_options(logctl, bootstrap, session, topic, monkeypatch):
    monkeypatch.setattr("logctl.admin.groups.commit_pattern.MAX_PATIENCE_S", 0.2)
    logctl("record", "produce", topic, stdin=lines(range(5)))
    commit(logctl, topic, topic, 1)
    with member(bootstrap, topic, topic):
        [group] = find_read("group lag").poller({"groups": [topic]})(session._replace(on_terminal=True)).items
    assert group["diagnosis"] == "stalled"


def test_a_filter_lists_a_consumer_that_hangs_before_its_first_commit(logctl, bootstrap, topic, monkeypatch):
    monkeypatch.setattr("logctl.admin.groups.commit_pattern.MAX_PATIENCE_S", 0.2)
    resolve_the_last_moments(monkeypatch)
    with member(bootstrap, topic, topic):
        logctl("record", "produce", topic, stdin=lines(range(5)))
        [group] = lag(logctl, topic, "--lag", ">1", "--fail-on", "any", code=1)
    assert (group["diagnosis"], group["progress"]) == ("stalled", "never-committed")


def test_an_idle_group_is_fetched_for_only_once(logctl, session, topic):
    logctl("record", "produce", topic, stdin=lines(range(5)))
    commit(logctl, topic, topic, 1)
    fetched = []
    monitor = LagMonitor(GroupSelection((topic,)), clock=lambda: 400.0 * len(fetched))
    for _ in range(3):
        assert monitor.look(session.cluster, session.deadline).groups[0].partitions[0].oldest_ms
        fetched.append(sampled_total_bytes(session.cluster.cluster_id))
    assert len(set(fetched)) == 1


def test_one_sample_tells_a_quiet_partition_without_a_commit_from_a_neglected_one(
    logctl, bootstrap, topic, monkeypatch
):
    resolve_the_last_moments(monkeypatch)
    monkeypatch.setattr("logctl.admin.groups.commit_pattern.MAX_PATIENCE_S", 0.001)
    write_old_records(bootstrap, topic, "a", DAY_MS)
    with member(bootstrap, topic, topic):
        assert lag(logctl, topic)[0]["progress"] == "never-committed"
        logctl("record", "produce", topic, stdin=lines(range(5)))
        [group] = lag(logctl, topic)
    assert (group["progress"], "at least 5 records" in group["reason"]) == ("overdue", True)
