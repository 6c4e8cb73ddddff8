"""The consequences of changes to topics, as the JSON of a dry run gives them; and trimming a compacted topic."""

from __future__ import annotations

import json
import time

import pytest
from confluent_kafka import Producer
from support.fixtures.cli import lines, make_topic

from logctl.admin.changes import executor
from logctl.admin.groups import topic_readers
from logctl.admin.topics import delete_records, trim_policy
from logctl.client.admin import offsets
from logctl.client.producing.partitioner import murmur2
from logctl.common.errors import Unreachable
from logctl.wire import connection
from logctl.wire.messages.offset_fetch import OffsetFetchResponse

DAY_MS = 86_400_000


def consequences(logctl, *words):
    done = logctl(*words, "--dry-run", "-o", "json")
    assert done.code == 0, done.err
    return {entry["kind"]: entry for entry in json.loads(done.out).get("consequences", ())}


def write_old_records(bootstrap, topic, keys, age_ms):
    producer = Producer({"bootstrap.servers": bootstrap})
    for key in keys:
        producer.produce(topic, key=key, value="v", timestamp=int(time.time() * 1000) - age_ms)
    assert producer.flush(30) == 0


def commit(logctl, group, topic, offset):
    assert logctl("group", "reset", group, "--topic", topic, "--to-offset", str(offset), "-y").code == 0


def own_settings(logctl, topic):
    return json.loads(logctl("topic", "describe", topic, "-o", "json").out)["topics"][0]["configs"]


def test_a_trim_counts_the_records_that_each_group_has_not_read(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(40)))
    commit(logctl, f"{topic}-behind", topic, 10)
    commit(logctl, f"{topic}-ahead", topic, 35)
    deleted = consequences(logctl, "topic", "trim", topic, "--before-offset", "30")["records-deleted"]
    assert deleted["severity"] == "warning"
    assert deleted["fields"] == {"topic": topic, "records": 30, "unread": {f"{topic}-behind": 20}}
    assert consequences(logctl, "topic", "trim", topic, "--before-offset", "5")["records-deleted"]["severity"] == "note"


@pytest.mark.parametrize("names_partitions", [True, False])
def test_the_preview_of_a_deletion_reads_nothing_about_other_topics(logctl, topic, monkeypatch, names_partitions):
    other, responses, decode = f"{topic}-other", [], connection.decode_response
    make_topic(logctl, other)
    logctl("record", "produce", topic, stdin=lines(range(40)))
    commit(logctl, f"{topic}-readers", topic, 10)
    commit(logctl, f"{topic}-readers", other, 0)
    monkeypatch.setattr(connection, "decode_response", lambda *args: responses.append(decode(*args)) or responses[-1])
    monkeypatch.setattr(offsets, "_NAMED_AT_MOST", 1 << 30 if names_partitions else 0)
    deleted = consequences(logctl, "topic", "delete", topic)["topic-deleted"]
    assert deleted["fields"]["unread"] == {f"{topic}-readers": 30}
    assert other not in repr(responses)
    groups = [group for response in responses if type(response) is OffsetFetchResponse for group in response.groups]
    assert [len(group.topics) for group in groups if group.group_id == f"{topic}-readers"] == [2 - names_partitions]


@pytest.mark.parametrize(
    ("setting", "change"),
    [
        ("retention.ms=-1", ("set", "retention.ms=1d")),
        ("retention.ms=-1", ("unset", "retention.ms")),
        ("cleanup.policy=compact", ("set", "cleanup.policy=delete")),
    ],
)
def test_a_retention_that_is_set_inherited_or_switched_on_deletes_old_records(logctl, bootstrap, name, setting, change):
    make_topic(logctl, name, "--config", setting)
    write_old_records(bootstrap, name, "abc", 30 * DAY_MS)
    deleted = consequences(logctl, "config", change[0], "--topic", name, change[1])["records-deleted"]
    assert (deleted["severity"], deleted["fields"]["records"]) == ("warning", 3)


def test_a_size_limit_deletes_an_active_segment_only_after_further_writes(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(40)))
    fields = consequences(logctl, "config", "set", "--topic", topic, "retention.bytes=10")["records-deleted"]["fields"]
    assert fields["after_writes_bytes"] == fields["size_bytes"] > 0
    fields = consequences(logctl, "config", "set", "--topic", topic, "retention.ms=1m")["records-deleted"]["fields"]
    assert (fields["records"], fields.get("after_writes_bytes")) == (40, None)


def test_a_short_retention_is_named_until_no_limit_deletes_new_records(logctl, topic):
    change = "config", "set", "--topic", topic
    limits = "retention.ms=1m", "retention.bytes=1MiB", "segment.bytes=3MiB"
    assert "new records" in consequences(logctl, *change, *limits)["records-deleted"]["message"]
    assert logctl(*change, *limits, "-y").code == logctl(*change, "retention.ms=7d", "-y").code == 0
    assert f"logctl config unset retention.bytes segment.bytes --topic {topic}" in logctl("cluster", "health").out
    assert logctl("config", "unset", "retention.bytes", "--topic", topic, "-y").code == 0
    assert f"Topic {topic} keeps" not in logctl("cluster", "health").out


def test_retention_has_no_effect_on_a_topic_that_is_only_compacted(logctl, name):
    make_topic(logctl, name, "--config", "cleanup.policy=compact")
    for words in (
        ("topic", "alter", name, "--config", "retention.ms=30d"),
        ("config", "set", "--topic", name, "retention.bytes=1GiB"),
        ("topic", "create", f"{name}-new", "--config", "cleanup.policy=compact", "--config", "retention.ms=1d"),
    ):
        assert consequences(logctl, *words)["retention-unused"]["severity"] == "warning"
    both = ("config", "set", "--topic", name, "retention.ms=30d", "cleanup.policy=compact,delete")
    assert "retention-unused" not in consequences(logctl, *both)


def test_the_share_of_keys_that_move_is_that_of_the_partitioner(logctl, name):
    make_topic(logctl, name, "--partitions", "4")
    logctl("record", "produce", name, stdin="no key\n")
    assert consequences(logctl, "topic", "alter", name, "--partitions", "6").keys() == {"keys-remapped"}
    logctl("record", "produce", name, "-K", ":", stdin="a:1\n")
    hashes = [murmur2(b"key %d" % number) & 0x7FFFFFFF for number in range(5000)]
    moved = sum(value % 4 != value % 6 for value in hashes) / len(hashes)
    share = consequences(logctl, "topic", "alter", name, "--partitions", "6")["keys-move"]["fields"]["share"]
    assert share == pytest.approx(moved, abs=0.03)


def test_a_minimum_of_replicas_that_the_topic_lacks_is_a_warning(logctl, topic):
    for words in (
        ("config", "set", "--topic", topic, "min.insync.replicas=2"),
        ("topic", "create", f"{topic}-new", "--config", "min.insync.replicas=2"),
    ):
        tolerance = consequences(logctl, *words)["write-tolerance"]
        assert tolerance["severity"] == "warning"
        assert (tolerance["fields"]["replication_factor"], tolerance["fields"]["min_insync_replicas"]) == (1, 2)


def test_compaction_names_what_goes_what_waits_and_who_misses_tombstones(logctl, bootstrap, name):
    make_topic(logctl, name, "--config", "cleanup.policy=compact", "--config", "min.compaction.lag.ms=1h")
    write_old_records(bootstrap, name, "aab", 3 * DAY_MS)
    write_old_records(bootstrap, name, "ac", 0)
    commit(logctl, f"{name}-behind", name, 1)
    commit(logctl, f"{name}-current", name, 3)
    commit(logctl, f"{name}-new", name, 0)
    found = consequences(logctl, "compact", "trigger", name)
    assert found["compaction-removes"]["fields"] == {"topic": name, "sampled": 5, "superseded": 2}
    assert found["compaction-waits"]["fields"] == {"topic": name, "records": 2, "cause": "min.compaction.lag.ms"}
    assert found["tombstones-missed"]["fields"]["groups"] == [f"{name}-behind"]


def test_a_compacted_topic_is_emptied_and_keeps_its_settings(logctl, name):
    make_topic(logctl, name, "--partitions", "2", "--config", "cleanup.policy=compact")
    logctl("record", "produce", name, "-K", ":", stdin=lines([f"{number}:v" for number in range(40)]))
    assert logctl("topic", "trim", name, "--to-latest", "-y").code == 0
    assert logctl("record", "consume", name, "--count").out == "0\n"
    assert own_settings(logctl, name) == {"cleanup.policy": "compact"}


def test_a_saved_trim_does_not_restore_settings_that_were_changed_since(logctl, name, tmp_path):
    make_topic(logctl, name, "--config", "cleanup.policy=compact")
    logctl("record", "produce", name, "-K", ":", stdin="a:1\n")
    plan = tmp_path / "plan.json"
    plan.write_text(logctl("topic", "trim", name, "--to-latest", "--dry-run", "-o", "json").out)
    logctl("config", "set", "--topic", name, "retention.ms=90d", "-y")
    assert logctl("topic", "trim", "--plan", str(plan), "-y").code == 9
    assert own_settings(logctl, name) == {"cleanup.policy": "compact", "retention.ms": str(90 * DAY_MS)}
    logctl("config", "unset", "--topic", name, "retention.ms", "-y")
    assert logctl("topic", "trim", "--plan", str(plan), "-y").code == 0
    assert own_settings(logctl, name) == {"cleanup.policy": "compact"}


def test_a_change_without_a_question_prints_its_warnings_first_and_reports_them(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(4)))
    commit(logctl, f"{topic}-behind", topic, 1)
    done = logctl("topic", "trim", topic, "--before-offset", "3", "-y", "-o", "json")
    [deleted] = json.loads(done.out)["consequences"]
    assert deleted["fields"]["unread"] == {f"{topic}-behind": 2}
    assert done.err.startswith(f"warning: {deleted['message']}\n")
    assert "consequences" not in json.loads(logctl("topic", "create", f"{topic}-new", "-o", "json").out)


def test_a_setting_of_all_brokers_has_the_consequences_of_the_topics_that_inherit_it(logctl, topic):
    make_topic(logctl, f"{topic}-own", "--config", "retention.ms=1d", "--config", "min.insync.replicas=1")
    for setting in ("log.retention.ms=1d", "min.insync.replicas=2"):
        found = consequences(logctl, "config", "set", "--broker-defaults", setting)
        heirs = found["setting-inherited"]["fields"]["topics"]
        assert (topic in heirs, f"{topic}-own" in heirs) == (True, False)
        assert ("records-deleted" if "retention" in setting else "write-tolerance") in found


def test_a_playbook_step_on_a_topic_that_an_earlier_step_creates_has_consequences(logctl, name, tmp_path):
    steps = [
        {"change": "topic create", "with": {"topics": [name]}},
        {"change": "config set", "with": {"topic": [name], "settings": {"min.insync.replicas": "2"}}},
        {"change": "config set", "with": {"topic": [name], "settings": {"retention.ms": "1h"}}},
    ]
    (path := tmp_path / "new.yaml").write_text(json.dumps({"name": "new", "description": "A topic.", "steps": steps}))
    done = logctl("playbook", "plan", str(path), "-o", "json")
    assert done.code == 0, done.err
    kinds = [[entry["kind"] for entry in step["consequences"]] for step in json.loads(done.out)["steps"]]
    assert kinds == [["topic-created"], ["write-tolerance"], ["records-deleted", "topic-created"]]
    assert "! Step 2" in done.err


def interrupt_trim(logctl, topic, monkeypatch, *, after_deletion, restores):
    """End a trim before or after its DeleteRecords, with or without the time to restore the settings."""
    real = delete_records.delete_records

    def interrupted(*arguments):
        if after_deletion:
            real(*arguments)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(delete_records, "delete_records", interrupted)
        if not restores:
            patch.setattr(trim_policy, "_restore", lambda *arguments: None)
            patch.setattr(executor._Run, "_end", lambda run, *arguments: run._recorder._let_go(False))
        assert logctl("topic", "trim", topic, "--to-latest", "-y").code == 130


@pytest.mark.parametrize("after_deletion", [False, True])
@pytest.mark.parametrize(
    "way_on", ["ctrl-c", "again", "again after a new retention", "resume", "resume after a new retention"]
)
def test_an_interrupted_trim_of_a_compacted_topic_ends_with_its_settings(
    logctl, name, monkeypatch, way_on, after_deletion
):
    settings = {"cleanup.policy": "compact", "retention.ms": "1000"}
    make_topic(logctl, name, "--config", "cleanup.policy=compact", "--config", "retention.ms=1000")
    logctl("record", "produce", name, "-K", ":", stdin="a:1\n")
    interrupt_trim(logctl, name, monkeypatch, after_deletion=after_deletion, restores=way_on == "ctrl-c")
    assert (own_settings(logctl, name) == settings) == (way_on == "ctrl-c")
    plan_id = logctl("audit", "list", "--state", "interrupted", "-o", "name").out.strip()
    if way_on.endswith("retention"):
        settings["retention.ms"] = str(30 * DAY_MS)
        logctl("config", "set", "--topic", name, "retention.ms=30d", "-y")
    words = ("topic", "trim", name, "--to-latest") if way_on.startswith("again") else ("audit", "resume", plan_id)
    done = logctl(*words, "-y")
    assert done.code == 0, done.err
    assert (own_settings(logctl, name), logctl("record", "consume", name, "--count").out) == (settings, "0\n")


def test_a_killed_trim_does_not_change_a_later_topic_of_its_name(logctl, name, monkeypatch):
    make_topic(logctl, name, "--config", "cleanup.policy=compact")
    logctl("record", "produce", name, "-K", ":", stdin="a:1\n")
    interrupt_trim(logctl, name, monkeypatch, after_deletion=False, restores=False)
    settings = own_settings(logctl, name)
    logctl("topic", "delete", name, "-y")
    make_topic(logctl, name, *(f"--config={setting}={value}" for setting, value in settings.items()))
    logctl("record", "produce", name, "-K", ":", stdin="a:1\n")
    assert logctl("topic", "trim", name, "--to-latest", "-y").code == 0
    assert own_settings(logctl, name) == settings


def test_every_sum_names_the_records_of_partitions_without_an_offset(logctl, name):
    make_topic(logctl, name, "--partitions", "2")
    for partition, count in (("0", 50), ("1", 800)):
        logctl("record", "produce", name, "--partition", partition, stdin=lines(range(count)))
    commit(logctl, name, f"{name}:0", 20)
    fields = consequences(logctl, "topic", "delete", name)["topic-deleted"]["fields"]
    assert (fields["unread"], fields["without_offset"]) == ({name: 830}, {name: 800})
    for line in (
        f"topic delete {name} --dry-run",
        f"topic trim {name} --to-latest --dry-run",
        f"config set --topic {name} retention.ms=1m --dry-run",
        f"group delete {name} --dry-run",
        f"group reset {name} --topic {name}:0 --to-earliest --dry-run",
        f"topic describe {name} --usage",
    ):
        text = " ".join(logctl(*line.split()).out.split())
        assert "at least 30" in text
        assert "plus 800 records in partitions without an offset" in text, text


def test_a_silent_coordinator_is_named_beside_the_readers_that_were_found(logctl, topic, monkeypatch):
    logctl("record", "produce", topic, stdin=lines(range(4)))
    commit(logctl, topic, topic, 1)
    read, failures = topic_readers.lag_of_groups, {"broker 7": Unreachable("no answer")}
    monkeypatch.setattr(
        topic_readers, "lag_of_groups", lambda *args, **options: read(*args, **options)._replace(failures=failures)
    )
    for kind, words in (
        ("topic-deleted", ("delete", topic)),
        ("records-deleted", ("trim", topic, "--to-latest")),
        ("unchecked", ("alter", topic, "--partitions", "2", "--allow", "unchecked")),
    ):
        entry = consequences(logctl, "topic", *words)[kind]
        assert entry["severity"] == "warning"
        assert "broker 7" in entry["message"]


@pytest.mark.parametrize("policy", ["compact", "compact,delete", "delete"])
def test_every_trim_of_a_compacted_topic_warns_of_lost_keys(logctl, bootstrap, name, tmp_path, policy):
    make_topic(logctl, name, "--config", f"cleanup.policy={policy}")
    logctl("record", "produce", name, "-K", ":", stdin="a:1\nb:1\nc:1\nd:1\n")
    (cuts := tmp_path / "cuts.json").write_text(
        f'{{"partitions": [{{"topic": "{name}", "partition": 0, "offset": 3}}]}}'
    )
    step = f"{{change: topic trim, with: {{topics: [{name}], before_offset: 2}}}}"
    (playbook := tmp_path / "trim.yaml").write_text(f"name: trim\ndescription: Trim.\nsteps: [{step}]\n")
    for words in (
        ("topic", "trim", name, "--before-offset", "1", "--dry-run"),
        ("topic", "trim", name, "--before-offset", "1", "-y"),
        ("playbook", "run", str(playbook), "-y"),
        ("apache", "kafka-delete-records", "--bootstrap-server", bootstrap, "--offset-json-file", str(cuts)),
        ("topic", "trim", "--matching", name, "--to-latest", "-y"),
    ):
        done = logctl(*words)
        assert (done.code, "lose their only value" in done.out + done.err) == (0, policy != "delete"), done
