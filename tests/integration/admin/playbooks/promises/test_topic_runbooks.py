"""compact-now, move-group-to-topic and retire-topic."""

from contextlib import closing
from secrets import token_hex

import pytest
from confluent_kafka import Consumer, Producer
from support.untidy.access import acls_of, can_write
from support.untidy.approvals import at_approval
from support.untidy.cluster import APPLICATION, TIMEOUT_S
from support.untidy.contents import DAY_MS
from support.waiting import wait_until

REPLICAS = [(1, 2, 3), (2, 3, 1), (3, 1, 2)]


@pytest.fixture(autouse=True)
def writers_forgotten(monkeypatch):
    """Take the writers that a node reports for older than the records that these tests write."""
    monkeypatch.setattr("logctl.admin.topics.topic_writers._REPORTED_MS", 40 * DAY_MS)


@pytest.fixture
def name(untidy):
    """A name for a group and for topics. The topics that begin with it are deleted afterwards."""
    yield (name := f"own-{token_hex(3)}")
    untidy.settle()
    if topics := [topic for topic in untidy.metadata().topics if topic.startswith(name)]:
        untidy.ask("delete_topics", topics)


@pytest.mark.judges("compact-now")
def test_compaction_keeps_the_newest_record_of_each_key(untidy, name):
    untidy.create_topic(name, REPLICAS[:1], {"cleanup.policy": "compact", "delete.retention.ms": DAY_MS})
    untidy.write(name, [(0, f"item-{n % 20}", str(n)) for n in range(100)])
    settings = untidy.topic_settings(name)
    untidy.play("compact-now", compacted=f"{name},orders", code=1)
    assert len(untidy.records(name)) == 100
    with untidy.live_clients(name):
        untidy.play("compact-now", compacted=name)
        values = [int(value) for key, value in untidy.records(name).values() if key.startswith(b"item-")]
    assert values == list(range(80, 100))
    records = untidy.records(name)
    untidy.play("compact-now", compacted=name)
    untidy.settle()
    assert (untidy.records(name), untidy.topic_settings(name)) == (records, settings)


def move(untidy, name, **options):
    return untidy.play("move-group-to-topic", "--approve", group=name, old=name, new=f"{name}-v2", **options)


@pytest.mark.judges("move-group-to-topic")
def test_a_group_moves_once_it_has_read_everything_and_is_never_rewound(untidy, name):
    """Partition 0 ends with a transaction marker, partition 1 has no commit at first, and partition 2 is empty."""
    new = f"{name}-v2"
    untidy.create_topic(name, REPLICAS, {"retention.ms": 3 * DAY_MS})
    with closing(Producer(untidy.client_settings() | {"transactional.id": name})) as producer:
        producer.init_transactions(TIMEOUT_S)
        producer.begin_transaction()
        producer.produce(name, "value", partition=0)
        producer.commit_transaction(TIMEOUT_S)
    untidy.write(name, [(1, "key", "value")])
    untidy.commit(name, name, {0: 1})
    move(untidy, name, code=1)
    assert (new in untidy.metadata().topics, untidy.committed(name)) == (False, {(name, 0): 1})

    own = {"group.id": name, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    with closing(Consumer(untidy.client_settings(APPLICATION) | own)) as consumer:
        consumer.subscribe([name])
        wait_until(lambda: consumer.poll(0.05), "the unread record")
        assert f"User:{APPLICATION} may read" in move(untidy, name, code=1).err
        assert new not in untidy.metadata().topics
        untidy.add_acls(APPLICATION, f"read topic {new}")
        untidy.settle()
        move(untidy, name, patience="1s", code=1)
        untidy.settle()
        untidy.write(new, [(0, "key", "value")] * 3)
        consumer.commit(asynchronous=False)
        with at_approval(consumer.close):
            move(untidy, name)
    assert untidy.committed(name) == {(new, 0): 0, (new, 1): 0, (new, 2): 0}
    assert untidy.topic_settings(new) == untidy.topic_settings(name)
    untidy.commit(name, new, {0: 2})
    move(untidy, name)
    assert untidy.committed(name)[new, 0] == 2


def test_a_late_record_stops_the_move_and_offsets_in_the_new_topic_stay(untidy, name):
    new = f"{name}-v2"
    for topic in (name, new):
        untidy.create_topic(topic, REPLICAS[:2])
        untidy.write(topic, [(0, "key", "value")])
        untidy.commit(name, topic, {0: 1})
    with at_approval(lambda: untidy.write(name, [(0, "key", "late")])):
        move(untidy, name, code=1)
    assert untidy.committed(name) == {(name, 0): 1, (new, 0): 1}
    move(untidy, name, skip_unread="true")
    assert untidy.committed(name) == {(new, 0): 1, (new, 1): 0}


def retire(untidy, topic, **options):
    done = untidy.play("retire-topic", "--approve", topic=topic, grace="1ms", **options)
    assert "did not show" not in done.err
    return done


@pytest.fixture
def unused(untidy, name):
    untidy.create_topic(name, REPLICAS[:1], {"retention.ms": -1})
    untidy.write(name, [(0, "key", "value")], 8 * DAY_MS)
    return name


@pytest.mark.parametrize("doubt", ["all records were deleted", "older than the retention allows", "never written"])
def test_a_doubt_stops_the_retirement_until_the_operator_decides(untidy, name, doubt):
    untidy.create_topic(name, REPLICAS[:1], {"retention.ms": 7 * DAY_MS})
    if doubt == "older than the retention allows":
        untidy.write(name, [(0, "key", "value")], 30 * DAY_MS)
    if doubt == "all records were deleted":
        untidy.write(name, [(0, "key", "value")], 6 * DAY_MS)  # retention must not overtake the trim
        untidy.run("topic", "trim", name, "--before", "1ms", "-y")
    acls = acls_of(untidy)
    refusal = " ".join(retire(untidy, name, code=1).err.split())
    assert "-p accept_doubt=true" in refusal
    assert doubt in refusal or "all records were deleted" in refusal  # retention may have run meanwhile
    assert (acls_of(untidy), name in untidy.metadata().topics) == (acls, True)
    retire(untidy, name, accept_doubt="true")
    untidy.settle()
    assert name not in untidy.metadata().topics


def test_a_topic_in_use_is_not_blocked(untidy, unused):
    acls, topics = acls_of(untidy), set(untidy.metadata().topics)
    untidy.commit(unused, unused, {0: 1})
    assert "may still read" in retire(untidy, unused, code=1).err
    assert "may still read" in retire(untidy, "orders", quiet="1ms", code=1).err
    assert "does not exist" in retire(untidy, "ordres", code=1).err
    assert "was written" in retire(untidy, "scratch", code=1).err
    assert "Kafka Streams" in retire(untidy, "__consumer_offsets", quiet="1ms", code=1).err
    assert (acls_of(untidy), set(untidy.metadata().topics)) == (acls, topics)


@pytest.mark.judges("retire-topic")
def test_a_topic_is_blocked_reopened_and_then_deleted_with_its_acls(untidy, unused):
    for option in ("--principal=User:reader", "--principal=User:other", "--deny-principal=User:banned"):
        untidy.run("acl", "grant", option, "--topic", unused, "--operation", "read", "-y")
    untidy.settle()
    acls, own_acls = acls_of(untidy), acls_of(untidy, resource=unused)
    with at_approval(lambda: None, answer=False):
        retire(untidy, unused, code=5)
    assert not can_write(untidy, APPLICATION, unused)
    untidy.run("playbook", "rollback", "last", "-y")
    assert (acls_of(untidy), len(untidy.records(unused))) == (acls, 1)
    with untidy.live_clients():
        with at_approval(lambda: None, answer=False):
            retire(untidy, unused, code=5)
        assert "did not show" not in untidy.run("playbook", "resume", "last", "--approve", "-y").err
        untidy.settle()
        untidy.play("retire-topic", topic=unused)
    assert unused not in untidy.metadata().topics
    assert acls_of(untidy) == [acl for acl in acls if acl not in own_acls]


def test_a_super_users_write_or_commit_in_the_grace_period_keeps_the_topic(untidy, unused):
    acls = acls_of(untidy)
    for use in (
        lambda: untidy.write(unused, [(0, "key", "backdated")], 9 * DAY_MS),
        lambda: untidy.commit(unused, unused, {0: 1}),
    ):
        with at_approval(use):
            retire(untidy, unused, code=1)
        assert (acls_of(untidy), len(untidy.records(unused))) == (acls, 2)
