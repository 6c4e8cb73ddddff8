"""The six duties with default options: each change reaches its aim or is refused, as independent clients see it."""

import json
import subprocess
import sys
import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ConfigResource,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from support.allowances import ANY_ACL, NO_LOGINS
from support.clients.librdkafka import SILENCE
from support.clusters.engine_matrix import APACHE, APACHE3, BESIDE_OTHER_TESTS, ONE_NODE, OURS, OURS3, only
from support.waiting import settles, wait_until

from logctl.admin.compaction.superseded import find_uncompacted
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.client.routing import Cluster

DAY_MS = 86_400_000


@pytest.fixture
def settings(cluster):
    return {"bootstrap.servers": cluster.bootstrap, "logger": SILENCE}


@pytest.fixture
def admin(settings):
    return AdminClient(settings)


@pytest.fixture
def refusal(logctl):
    """Return the kinds for which a dry run is refused, after checking that the change itself is refused too."""

    def kinds(*words):
        logctl(*words, "-y", code=5)
        entries = json.loads(logctl(*words, "--dry-run", "-o", "json", code=5).out)["consequences"]
        allowed = {kind for word in words for kind in word.removeprefix("--allow=").split(",")}
        return {entry["kind"] for entry in entries if entry["category"] in ("harm", "unmet")} - allowed

    return kinds


@pytest.fixture
def topic(logctl, fresh):
    name = fresh("pay-cards")
    logctl("topic", "create", name, "--partitions", "1")
    return name


def write(settings, topic, records, partition=0, age_ms=0):
    producer = Producer(settings)
    for key, value in records:
        producer.produce(topic, value, key, partition, timestamp=int(time.time() * 1000) - age_ms)
    assert not producer.flush(30)


def read(settings, topic):
    """Return the records of partition 0 and its end offset."""
    with closing(Consumer({**settings, "group.id": "reader", "enable.partition.eof": True})) as consumer:
        consumer.assign([TopicPartition(topic, 0, -2)])
        records = []
        while not (message := consumer.poll(30)).error():
            records.append((message.key(), message.value()))
        return records, message.offset()


def acls_of(admin, principal):
    any_acl = ResourceType.ANY, None, ResourcePatternType.ANY, principal, None, AclOperation.ANY, AclPermissionType.ANY
    return sorted(acl.permission_type.name for acl in admin.describe_acls(AclBindingFilter(*any_acl)).result(30))


def setting(admin, kind, name, key):
    [future] = admin.describe_configs([ConfigResource(kind, name)]).values()
    return future.result(30)[key].value


# -- access ------------------------------------------------------------------------------------------------------------


@ONE_NODE
def test_a_user_is_deleted_only_with_its_access(logctl, refusal, admin, fresh, topic):
    user = fresh("bob")
    logctl("user", "create", user, "--password", "-", "--mechanism", "SCRAM-SHA-256", stdin="secret\n")
    logctl("acl", "grant", "--principal", f"User:{user}", "--operation", "read", "--topic", topic, ANY_ACL)
    logctl("acl", "grant", "--deny-principal", f"User:{user}", "--operation", "write", "--topic", topic, "-y", ANY_ACL)
    assert refusal("user", "delete", user) == {"user-keeps-access"}
    assert acls_of(admin, f"User:{user}") == ["ALLOW", "DENY"]
    logctl("user", "delete", user, "--revoke", "-y")
    assert acls_of(admin, f"User:{user}") == ["DENY"]
    assert user not in admin.describe_user_scram_credentials().result(30)


@ONE_NODE
def test_a_denial_that_misses_what_it_names_is_refused(logctl, refusal, admin, fresh, topic):
    user = f"User:{fresh('intern')}"
    logctl("acl", "grant", "--principal", user, "--operation", "read", "--topic", topic, ANY_ACL)
    deny = "acl", "grant", "--operation", "read", ANY_ACL, "--deny-principal"
    for words in (
        (user, "--topic", "pay-"),
        (user, "--topic", topic.replace("-", "_")),
        (user.replace("intern", "Intern"), "--topic", topic),
        (f"User:{user}", "--topic", topic),
    ):
        assert refusal(*deny, *words) == {"denial-unmatched"}, words
        assert "DENY" not in acls_of(admin, words[0])
    logctl(*deny, user, "--topic", f"{topic}-next", "-y")
    assert acls_of(admin, user) == ["ALLOW", "DENY"]


@ONE_NODE
def test_a_grant_on_everything_asks_and_its_title_names_the_acl(logctl, admin, fresh):
    user = f"User:{fresh('data')}"
    grant = "acl", "grant", "--principal", user, "--operation", "all", "--topic", "*", ANY_ACL
    logctl(*grant, code=5)
    assert acls_of(admin, user) == []
    plan = logctl(*grant, "--dry-run", "-o", "json").json
    assert user in plan["title"]


# -- topics ------------------------------------------------------------------------------------------------------------


@ONE_NODE
def test_a_running_consumer_gets_the_first_records_of_new_partitions(logctl, settings, topic):
    logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y")
    with closing(Consumer({**settings, "group.id": topic, "topic.metadata.refresh.interval.ms": 500})) as consumer:
        consumer.subscribe([topic], on_revoke=lambda *_: None)  # the member then rejoins only in a poll
        wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), "an assignment")
        logctl("topic", "alter", topic, "--partitions", "2", "-y")
        write(settings, topic, [(None, b"first")] * 20, partition=1)
        values = []
        wait_until(lambda: values.extend(consumer.consume(20, 0.1)) or len(values) >= 20, "the first records")
    assert [message.value() for message in values] == [b"first"] * 20


@ONE_NODE
def test_a_change_that_stops_producers_or_splits_keys_is_refused(logctl, refusal, settings, admin, topic, table):
    records = [(None, b"x" * 5000)] * 3
    write(settings, topic, records)
    assert refusal("config", "set", "--topic", topic, "cleanup.policy=compact") == {"keyless-records"}
    assert refusal("config", "set", "--topic", topic, "max.message.bytes=2000") == {"batches-refused"}
    assert refusal("topic", "alter", table, "--partitions", "2") == {"keys-split"}
    write(settings, topic, records)
    assert read(settings, topic)[0] == records * 2
    assert len(admin.list_topics(table, 30).topics[table].partitions) == 1


@ONE_NODE
def test_the_offsets_topic_gets_no_partitions(logctl, cluster, admin, topic):
    logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y")
    before = len(admin.list_topics(timeout=30).topics["__consumer_offsets"].partitions)
    logctl("topic", "alter", "__consumer_offsets", "--partitions", "60", "-y", code=5 if cluster.name == APACHE else 1)
    assert len(admin.list_topics(timeout=30).topics["__consumer_offsets"].partitions) == before


@ONE_NODE
def test_a_topic_that_is_written_with_old_timestamps_is_in_use(logctl, cluster, admin, topic):
    logctl("config", "set", "--topic", topic, "retention.ms=-1", "-y")
    source = (
        "import sys, time, confluent_kafka\n"
        "producer = confluent_kafka.Producer({'bootstrap.servers': sys.argv[1]})\n"
        "while True:\n"
        f"    producer.produce(sys.argv[2], b'old', timestamp=int(time.time() * 1000) - {80 * DAY_MS})\n"
        "    producer.flush()\n"
        "    print(flush=True)\n"
    )
    with subprocess.Popen([sys.executable, "-c", source, cluster.bootstrap, topic], stdout=subprocess.PIPE) as importer:
        try:
            importer.stdout.readline()
            preview = logctl("topic", "delete", topic, "--dry-run", "-o", "json").json
            logctl("playbook", "run", "retire-topic", "-p", f"topic={topic}", "-p", "grace=1s", "-y", code=1)
        finally:
            importer.kill()
    assert "topic-writer" in [entry["kind"] for entry in preview["consequences"]]
    assert not [entry for entry in logctl("audit", "list", "-o", "json").out.splitlines() if "deny User:*" in entry]
    assert topic in admin.list_topics(timeout=30).topics


@only(OURS)
def test_a_topic_whose_import_has_just_ended_is_not_idle(logctl, settings, topic):
    logctl("config", "set", "--topic", topic, "retention.ms=-1", "-y")
    write(settings, topic, [(None, b"old")], age_ms=80 * DAY_MS)
    assert logctl("topic", "list", topic, "--idle", "30d", "--for", "1ms", "-o", "json").json["topics"] == []


@ONE_NODE
def test_a_retention_preview_names_the_future_timestamp_and_its_remedy(logctl, settings, topic):
    logctl("config", "set", "--topic", topic, f"message.timestamp.after.max.ms={500 * DAY_MS}", "-y")
    write(settings, topic, [(None, b"ahead")], age_ms=-400 * DAY_MS)
    write(settings, topic, [(None, b"old")], age_ms=DAY_MS)
    preview = logctl("config", "set", "--topic", topic, "retention.ms=1h", "--dry-run", "-o", "json").json
    [held] = (entry for entry in preview["consequences"] if entry["kind"] == "retention-held")
    logctl(*held["advice"].split("`")[1].split()[1:], "-y")
    assert read(settings, topic) == ([(None, b"old")], 2)


@ONE_NODE
def test_a_local_time_trims_nothing_without_a_zone(logctl, settings, topic):
    write(settings, topic, [(None, b"kept")], age_ms=3_600_000)
    in_tokyo = time.strftime("%Y-%m-%dT%H:%M", time.gmtime(time.time() + (9 - 10) * 3600))
    trim = [sys.executable, "-m", "logctl", "topic", "trim", topic, "-y", "-b", settings["bootstrap.servers"]]
    for spelling, code in (in_tokyo, 2), (in_tokyo[-5:], 2), ("today", 2), (f"{in_tokyo}+09:00", 0):
        assert subprocess.run(["env", "TZ=JST-9", *trim, "--before", spelling], check=False).returncode == code
    assert read(settings, topic) == ([(None, b"kept")], 1)


@ONE_NODE
def test_topics_that_collide_are_refused_before_the_first_is_created(logctl, admin, fresh):
    name = fresh("twin")
    logctl("topic", "create", f"{name}.a", f"{name}_a", code=2)
    assert not [topic for topic in admin.list_topics(timeout=30).topics if topic.startswith(name)]
    assert "retention.ms" in logctl("topic", "create", name, "-c", "retention.m=1", code=1).err


@ONE_NODE
def test_a_pattern_compares_namesakes(logctl, cluster, fresh):
    name = fresh("shop")
    for suffix, days in ("a", 30), ("b", 1):
        logctl("topic", "create", f"{name}.{suffix}", "-c", f"retention.ms={days}d")
    diff = "config", "diff", "--topics-matching", f"{name}.*", "-o", "json"
    assert logctl(*diff, "--to-bootstrap", cluster.bootstrap).json["differences"] == []
    logctl(*diff, "--to-bootstrap", cluster.bootstrap, "--topic", f"{name}.typo", code=1)
    assert [entry["name"] for entry in logctl(*diff).json["differences"]] == ["retention.ms"]


# -- quotas ------------------------------------------------------------------------------------------------------------


@ONE_NODE
def test_a_quota_is_stored_as_meant_or_refused(logctl, refusal, reference, fresh):
    user = fresh("erin")

    def stored():
        return reference.script("kafka-configs", "--describe", "--entity-type", "users")

    logctl("quota", "set", NO_LOGINS, "--user", f"User:{user}", "producer_byte_rate=10MiB", "request_percentage=50")
    assert (f"'{user}'" in stored(), f"User:{user}" in stored()) == (True, False)
    lower = "quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=1MiB", "--dry-run", "-o", "json"
    assert "10 MiB/s -> 1 MiB/s" in logctl(*lower).json["title"]
    for name in f"{user}-*", f"{user},gina", "default":
        assert refusal("quota", "set", NO_LOGINS, "--user", name, "producer_byte_rate=1MiB") == {"quota-unmatchable"}
    logctl("quota", "delete", "--user", f"User:{user}", code=5)
    logctl("quota", "delete", "--user", f"User:{user}", "-y")
    assert user not in stored()


# -- moves -------------------------------------------------------------------------------------------------------------


@only(OURS3, APACHE3)
def test_partitions_move_beside_a_cordon_and_not_onto_it(logctl, refusal, admin, fresh):
    name = fresh("beside")
    logctl("topic", "create", name, "--replica-assignment", "2:3,1:2")

    def replicas():
        return [entry.replicas for entry in admin.list_topics(name, 30).topics[name].partitions.values()]

    logctl("config", "set", "--broker", "3", "cordoned.log.dirs=*", "-y")
    try:
        wait_until(lambda: logctl("logdir", "list", "-o", "json").out.count('"cordoned": true'), "the cordon")
        assert refusal("reassign", "move", f"{name}:1", "--to", "1,3", *BESIDE_OTHER_TESTS) == {"broker-cordoned"}
        assert refusal("reassign", "move", f"{name}:1", "--to", "1", *BESIDE_OTHER_TESTS) >= {"fewer-replicas"}
        for target in [1, 3], [3, 1]:
            logctl("reassign", "move", f"{name}:0", "--to", ",".join(map(str, target)), "-y", *BESIDE_OTHER_TESTS)
            settles(replicas, [target, [1, 2]])
            settles(lambda: setting(admin, "broker", "3", "cordoned.log.dirs"), "*")
    finally:
        logctl("config", "unset", "--broker", "3", "cordoned.log.dirs", "-y")
        probe = NewTopic(f"{name}-probe", 1, 3)  # the controller hears of the change with the broker's next heartbeat
        wait_until(lambda: not admin.create_topics([probe], validate_only=True)[probe.topic].exception(), "no cordon")


# -- groups ------------------------------------------------------------------------------------------------------------


@ONE_NODE
def test_a_reset_that_would_skip_records_or_not_last_is_refused(logctl, refusal, settings, admin, topic):
    write(settings, topic, [(None, b"unread")] * 5)
    logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y")
    reset, misspelt = ("group", "reset", "--topic", topic), topic.replace("cards", "cadrs")
    assert refusal(*reset, topic, "--to-offset", "9000") == {"offset-beyond-end"}
    assert refusal(*reset, topic, "--to-datetime", "2072-01-01T00:00Z") == {"time-in-future"}
    assert refusal(*reset, misspelt, "--to-earliest") == {"group-misspelt"}
    assert misspelt not in [group.group_id for group in admin.list_consumer_groups().result(30).valid]
    with closing(Consumer({**settings, "group.id": topic})) as consumer:
        producer = Producer({**settings, "transactional.id": topic})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 4)], consumer.consumer_group_metadata(), 60)
        assert refusal(*reset, topic, "--to-offset", "2") == {"offsets-pending"}
        producer.abort_transaction(60)
        assert consumer.committed([TopicPartition(topic, 0)], 30)[0].offset == 0


# -- compaction --------------------------------------------------------------------------------------------------------


@pytest.fixture
def table(logctl, settings, fresh):
    name = fresh("table")
    logctl("topic", "create", name, "--partitions", "1", "-c", "cleanup.policy=compact")
    write(settings, name, [(b"ann", b"1"), (b"bob", b"1"), (b"bob", b"2")], age_ms=3_600_000)
    return name


@only(APACHE)
def test_a_quiet_partition_is_refused_at_once_and_gets_no_marker_before_its_readers(logctl, refusal, settings, table):
    assert refusal("compact", "trigger", table) == {"partitions-uncompacted"}
    logctl("group", "reset", table, "--topic", table, "--to-earliest", "-y")
    assert refusal("compact", "trigger", table, "--close-segments") == {"marker-skips-records"}
    assert read(settings, table)[1] == 3


@ONE_NODE
def test_an_erasure_writes_no_marker(logctl, settings, table):
    logctl("group", "reset", table, "--topic", table, "--to-earliest", "-y")
    logctl("playbook", "run", "erase-key", "-p", f"topic={table}", "-p", "key=env:KEY", "-y", env={"KEY": "bob"})
    records, end = read(settings, table)
    assert [record for record in records if record[1]] == [(b"ann", b"1")]
    assert end == 3 + records.count((b"bob", None))
    with Client(parse_addresses(settings["bootstrap.servers"])) as client:  # no later trigger misses its aim
        left = find_uncompacted(Cluster(client), {(table, 0): Range(0, end)}, Deadline(30))
    assert left == (set(), set())


# -- rollbacks ---------------------------------------------------------------------------------------------------------


@ONE_NODE
def test_a_rollback_undoes_the_steps_that_it_can(logctl, admin, topic, tmp_path):
    steps = [
        {"change": "config set", "with": {"topic": [topic], "settings": {name: "2000000000"}}}
        for name in ("segment.ms", "retention.ms")
    ]
    (path := tmp_path / "window.yaml").write_text(
        json.dumps({"name": "window", "description": "Two settings.", "steps": steps})
    )
    before = setting(admin, "topic", topic, "segment.ms")
    logctl("playbook", "run", str(path), "-y")
    logctl("config", "set", "--topic", topic, "retention.ms=3000000000", "-y")
    logctl("playbook", "rollback", "last", "--dry-run")
    logctl("playbook", "rollback", "last", "-y", code=4)
    assert [setting(admin, "topic", topic, name) for name in ("segment.ms", "retention.ms")] == [before, "3000000000"]
