"""A deletion with a backup store and its undo: on logctl, on the vendor models, and under a policy of Apache Kafka.

The command crashes before each journal entry, backup point and changing request. The topic must come back with its
settings, records and timestamps, and its group with the same unread records. After a crash, health must fail exactly if
the topic is closed.
"""

from contextlib import ExitStack, closing
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest
from support.change_laws.judge import Law
from support.change_laws.reader import StateReader
from support.change_laws.saved_deletion import SavedTopic
from support.clients.backups import read_topic
from support.clusters import apache
from support.clusters.engine_matrix import APACHE_SETTINGS, HEAP, OUR_SETTINGS
from support.clusters.real_cluster import running_nodes
from support.java import compile_java
from support.vendors.models import MODELS

from logctl.admin.topics.changes import delete_topic_by_id
from logctl.common.errors import OperationFailed
from logctl.local.apache import node as apache_process
from logctl.services.backup.admin.joining import TopicJoin

CAPPED = pytest.param("capped-apache", marks=[pytest.mark.java, pytest.mark.xdist_group("capped apache")])
CLUSTERS = ["logctl", *MODELS, CAPPED]
OWN = {"retention.ms": "7d", "max.message.bytes": "5000", "compression.type": "lz4"}
PINNED = {"cleanup.policy": "delete", "retention.bytes": "-1"}
"""A restore sets these inherited values on the topic where it cannot validate a creation to read the defaults."""
SMALL = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
DELETE_REQUEST = "logctl.admin.topics.changes.delete_topic_by_id"


@pytest.fixture(scope="module")
def one_node(tmp_path_factory):
    with running_nodes(tmp_path_factory.mktemp("node"), 1, OUR_SETTINGS | SMALL | {"log.flush.policy": "os"}) as nodes:
        yield nodes[1].port


@pytest.fixture(scope="module")
def capped_apache(tmp_path_factory):
    classes = compile_java([Path(apache.__file__).with_name("RetentionCap.java")])
    jars = [*map(Path, apache.classpath().split(":")), classes]
    policies = dict.fromkeys(("create.topic.policy.class.name", "alter.config.policy.class.name"), "RetentionCap")
    settings = APACHE_SETTINGS | SMALL | {"log.initial.task.delay.ms": "86400000"}  # no record expires
    node = apache.new_apache_node(tmp_path_factory.mktemp("apache"), settings, heap=HEAP)
    with apache._original_data_home():
        apache._format(node)  # the storage tool lacks the policy's class
    node.settings = {**node.settings, **policies}
    node.write_files()
    with patch.object(apache_process, "artifacts", return_value=jars), node:
        yield node.port


@pytest.fixture
def port(kind, request):
    return request.getfixturevalue("capped_apache" if kind == "capped-apache" else "one_node")


@pytest.fixture
def model(kind, port):
    with ExitStack() as stack:
        yield stack.enter_context(closing(MODELS[kind]([port]))) if kind in MODELS else None


@pytest.fixture
def own(model):
    """The settings that an owner could have given the topic on this cluster."""
    return {name: value for name, value in (OWN | PINNED).items() if not model.ignores(name)} if model else OWN


@pytest.fixture
def topic(port, model, tmp_path, monkeypatch):
    monkeypatch.setattr("logctl.admin.restoring.closing._QUIET_S", 0.001)
    monkeypatch.setattr("logctl.admin.restoring.guard._WATCH_S", 0.001)
    monkeypatch.setattr("logctl.services.backup.admin.deletions._WATCH_S", 0.001)
    address = f"127.0.0.1:{port}"
    with closing(StateReader(address)) as reader:
        topic = SavedTopic(reader, address, model.context_options if model else f"-b {address}", tmp_path)
        yield topic
        monkeypatch.setattr(DELETE_REQUEST, delete_topic_by_id)
        topic.run(f"{topic.deletion} --if-exists -y", topic.direct)


@pytest.mark.parametrize("kind", CLUSTERS)
def test_a_crash_at_each_write(topic, own):
    topic.create(own)
    for crash_after in count(1):
        if not topic.delete_and_undo(crash_after):
            break


@pytest.mark.parametrize("kind", CLUSTERS)
@pytest.mark.parametrize("policy", ["compact", "compact,delete"])
def test_a_compacted_topic_comes_back(topic, own, policy):
    topic.create(own | {"cleanup.policy": policy})
    topic.delete_and_undo()


@pytest.mark.parametrize("kind", CLUSTERS)
def test_a_refused_deletion_changes_nothing(topic, own, monkeypatch):
    topic.create(own)
    monkeypatch.setattr(DELETE_REQUEST, lambda *_: OperationFailed("the test refuses the deletion"))
    assert "the test refuses" in topic.run(f"{topic.deletion} -y", code=1).err
    topic.expect(Law.REFUSAL, topic.first_state)


@pytest.mark.parametrize("kind", ["msk-serverless", CAPPED])
def test_a_topic_that_stays_open_is_not_deleted_while_each_save_misses_a_record(topic, own, port, monkeypatch):
    def write_after_the_save(*_):
        assert not topic.direct.run(f"record produce {topic.name} --partition 0", stdin=b"late\n").code
        return []

    topic.create(own)
    monkeypatch.setattr("logctl.services.backup.admin.source.BackupSource.moved_groups", write_after_the_save)
    topic.run(f"{topic.deletion} -y", code=1)
    values = [value for records in read_topic(f"127.0.0.1:{port}", topic.name).values() for _, value, *_ in records]
    assert values.count(b"late") == 2
    topic.run(f"{topic.deletion} -y --allow last-writes-unsaved")


@pytest.mark.parametrize("kind", [CAPPED])
@pytest.mark.parametrize("age_days", [1, 40])
def test_the_preview_warns_of_records_that_are_older_than_the_cap(topic, age_days):
    topic.create(OWN, age_days)
    warnings = topic.run(f"{topic.deletion} --dry-run -o json").json["warnings"]
    assert any("come back" in warning for warning in warnings) == (age_days > 30), warnings


@pytest.mark.parametrize("kind", [CAPPED])
@pytest.mark.parametrize("partitions", [2, 3])
def test_a_replacement_without_a_seal_keeps_a_record_that_follows_the_save(topic, own, port, partitions, monkeypatch):
    def write(value):
        assert not topic.direct.run(f"record produce {topic.name} --partition 0", stdin=value).code

    monkeypatch.setattr("logctl.services.backup.admin.replacing._WATCH_S", 0.001)
    topic.create(own)
    topic.run(f"{topic.deletion} -y")
    topic.run(f"topic create {topic.name} --partitions {partitions}", topic.direct)
    write(b"early\n")
    monkeypatch.setattr("logctl.admin.restoring.closing.SEAL_SETTINGS", {"compression.type": "refused"})
    replace, commit = f"backup restore --topic {topic.name} --replace -y", TopicJoin.commit
    with patch.object(TopicJoin, "commit", lambda join: (commit(join), write(b"late\n"))):
        stopped = topic.operator.run(replace)
    assert stopped.code
    assert "cannot be closed to producers" in stopped.err
    topic.run(replace)
    values = [value for records in read_topic(f"127.0.0.1:{port}", topic.name).values() for _, value, *_ in records]
    assert sorted(values) == [b"early", b"late", *[b"value"] * 6]
