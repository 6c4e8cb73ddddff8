"""weekly-health-report."""

import pytest

pytestmark = pytest.mark.judges("weekly-health-report")


def test_the_report_has_groups_brokers_and_topics(untidy):
    partitions = untidy.partitions()
    report = untidy.play("weekly-health-report").out
    for broker in (1, 2, 3):
        replicas = sum(broker in partition.replicas for partition in partitions.values())
        [line] = [line for line in report.splitlines() if line.startswith(f"- Broker {broker}: ")]
        assert (f"holds {replicas} replicas" in line, line.endswith("% full")) == (True, True)
    assert ("| archive | " in report, "group stopped: " in report) == (True, True)


def test_a_dead_broker_gets_one_line_and_fails_the_run_on_request(new_untidy):
    cluster = new_untidy()
    cluster.create_topic("lonely", [[3]], {"cleanup.policy": "compact"})
    cluster.stop(3)
    cluster.await_fenced(3)
    cluster.settle()
    for fail_on, code in (({}, 0), ({"fail_on": "critical"}, 4), ({"fail_on": "warning"}, 4)):
        report = cluster.play("weekly-health-report", code=code, **fail_on).out
        faults = [
            line
            for line in report.partition("## Risks")[0].splitlines()
            if line.startswith(("- critical: ", "- warning: "))
        ]
        [fault] = [line for line in faults if ": group " not in line and "volume" not in line]
        assert (fault.startswith("- critical: broker 3: "), "Broker 2: " in report) == (True, True)
    assert "no leader" in cluster.run("compact", "status", "lonely").out
    compaction = {"compacted": "prices", "close_segments": "true"}  # only another topic has no leader
    assert "--allow replicas-uncompacted" in cluster.play("compact-now", code=5, **compaction).err
    partly = cluster.play("compact-now", "--allow=replicas-uncompacted", **compaction)
    assert "topic prices is not compacted on broker 3" in partly.err
    assert len(cluster.records("prices")) == 200
