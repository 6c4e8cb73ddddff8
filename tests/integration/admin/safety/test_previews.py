"""Previews give the risk of a change, and count the records that are lost, skipped or read again."""

import pytest

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

SET = "config set --topic @"
COMPACT = f"{SET} cleanup.policy=compact"
RESET = "group reset @ --topic @:0"
HARMS = "--allow batches-refused,keyless-records,others-locked-out"


@pytest.fixture(scope="module")
def logctl(new_operator):
    """Partition 0 has ten records, 10 to 1 hours old. A group with the topic's name has read four."""
    logctl = new_operator()
    logctl.write("aaabbcde--")
    logctl(f"{RESET} --to-offset 4 -y")
    return logctl


@pytest.mark.parametrize(
    ("line", "kind", "severity", "figures"),
    [
        ("topic trim @:0 --before-offset 4", "records-deleted", "note", {"records": 4}),
        ("topic trim @:0 --before-offset 5", "records-deleted", "warning", {"records": 5}),
        ("topic trim @ --before 450m", "records-deleted", "note", {"records": 3}),
        ("topic trim @ --before 30m", "records-deleted", "warning", {"records": 10}),
        ("topic delete @", "topic-deleted", "warning", {"records": 10}),
        ("topic alter @ --partitions 3", "keys-move", "note", {"share": 0.6667}),
        (f"{SET} retention.ms=1d", "records-deleted", "note", {"records": 0}),
        (f"{SET} retention.ms=270min", "records-deleted", "warning", {"records": 6}),
        (f"{SET} retention.ms=30min", "records-deleted", "warning", {"records": 10}),
        (f"{SET} retention.bytes=1024", "records-deleted", "warning", {"records": 10}),
        (f"{SET} max.message.bytes=100", "batches-refused", "warning", {"limit_bytes": 100}),
        (f"{SET} max.message.bytes=10000", "batches-fit", "note", {}),
        (f"{SET} min.insync.replicas=2", "write-tolerance", "warning", {"replication_factor": 1}),
        (COMPACT, "keyless-records", "warning", {"keyless": 2, "sampled": 10}),
        (COMPACT, "compaction-removes", "note", {"superseded": 3}),
        (f"{COMPACT} retention.ms=1d", "retention-unused", "warning", {}),
        (f"{COMPACT} min.compaction.lag.ms=1d", "compaction-waits", "note", {"records": 10}),
        (f"{COMPACT} delete.retention.ms=330min", "tombstones-missed", "warning", {}),
        (f"{COMPACT} delete.retention.ms=30min", "tombstones-missed", "warning", {}),
        (f"{RESET} --to-latest", "offsets-moved", "note", {"skipped": 6, "repeated": 0, "lag_after": 0}),
        (f"{RESET} --to-earliest", "offsets-moved", "note", {"skipped": 0, "repeated": 4, "lag_before": 6}),
        (f"{RESET} --by-duration P1D", "offsets-moved", "note", {"repeated": 4}),
        (f"{RESET} --by-duration PT30M", "offsets-moved", "note", {"skipped": 6}),
        ("acl grant --principal User:ann --operation read --topic @", "others-locked-out", "warning", {}),
        ("group delete @", "offsets-lost", "note", {"unread": 6, "read": 4}),
    ],
)
def test_a_preview_counts_what_the_change_costs(logctl, line, kind, severity, figures):
    found = logctl.consequences(f"{line} {HARMS}")[kind]
    assert (found["severity"], {name: found["fields"][name] for name in figures}) == (severity, figures)


@pytest.mark.parametrize(
    ("line", "kind"),
    [
        (f"{COMPACT} delete.retention.ms=390min", "tombstones-missed"),
        (f"{COMPACT} retention.ms=1h", "records-deleted"),
        (f"{COMPACT},delete retention.ms=1d", "retention-unused"),
        (f"{SET} retention.ms=30d", "records-deleted"),
    ],
)
def test_a_preview_names_no_harm_that_cannot_happen(logctl, line, kind):
    assert kind not in logctl.consequences(f"{line} {HARMS}")


@pytest.mark.parametrize("line", ["topic trim @ --before 1d", "topic trim @:1 --to-latest"])
def test_a_trim_that_selects_no_record_has_no_step(logctl, line):
    assert logctl.plan(line)["steps"] == []


@pytest.mark.parametrize(
    ("line", "risk"),
    [
        (f"{SET} retention.ms=10d", "safe"),
        (f"{SET} retention.ms=-1", "safe"),
        (f"{SET} retention.ms=0", "destructive"),
        (COMPACT, "destructive"),
        ("quota set --client ann producer_byte_rate=1MiB", "safe"),
        ("quota set --client ann producer_byte_rate=10", "disruptive"),
        (f"{RESET} --to-latest", "disruptive"),
        ("group delete @", "destructive"),
    ],
)
def test_a_dry_run_gives_the_risk_and_writes_nothing(logctl, line, risk):
    assert [step["risk"] for step in logctl.plan(f"{line} {HARMS}")["steps"]] == [risk]


@pytest.mark.parametrize(
    ("line", "code", "reason"),
    [
        ("topic trim @:2 --to-latest", 1, "partition"),
        ("topic alter __consumer_offsets --partitions 2", 1, "coordinators"),
        ("compact trigger @", 1, "not compacted"),
        ("group reset @ --topic @:2 --to-latest", 2, "partitions 0 to 1"),
    ],
)
def test_an_impossible_change_is_refused_before_any_write(logctl, line, code, reason):
    assert reason in logctl(f"{line} -y", code).err
    assert logctl.writes == []


@pytest.mark.parametrize(
    ("line", "kind"),
    [
        (COMPACT, "keyless-records"),
        (f"{SET} max.message.bytes=100", "batches-refused"),
        ("quota set --user ann producer_byte_rate=1MiB", "quota-without-logins"),
        ("acl grant --principal User:ann --operation read --topic @", "others-locked-out"),
    ],
)
def test_measured_harm_is_refused_before_any_write(logctl, line, kind):
    assert logctl(f"{line} -y", 5).err.endswith(f"add --allow {kind}\n")
    assert logctl.writes == []


def test_a_commit_at_offset_zero_has_the_whole_log_as_lag(new_operator):
    logctl = new_operator()
    logctl.write("abc")
    logctl(f"{RESET} --to-earliest -y")
    assert [group["total_lag"] for group in logctl("group lag @ -o json").json["groups"]] == [3]


def test_a_broker_setting_reaches_only_topics_without_an_override(logctl, new_operator):
    overriding = new_operator()
    overriding(f"{SET} retention.ms=30d")
    found = logctl.consequences("config set --broker-defaults log.retention.ms=30min")
    assert {logctl.topic, overriding.topic} & {*found["setting-inherited"]["fields"]["topics"]} == {logctl.topic}
    assert "records-deleted" in found


@pytest.mark.parametrize(
    "line", ["topic delete {}", "topic alter {} --partitions 9", "config set --topic {} cleanup.policy=delete"]
)
def test_a_topic_with_only_the_name_of_a_service_gets_a_warning(logctl, line):
    logctl("topic create _schemas --partitions 1 --config cleanup.policy=compact --if-not-exists")
    assert logctl.consequences(line.format("_schemas"))["service-topic"]["severity"] == "warning"
