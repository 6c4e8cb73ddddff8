"""The history that a metadata log gives is the changes that were made, however the log is trimmed and read."""

import random
from types import SimpleNamespace

import msgspec
import pytest
from support.fakes.metadata import running

from logctl.admin.past_changes.folder_log import FolderLog
from logctl.admin.past_changes.log_replay import replay
from logctl.admin.past_changes.model import KINDS, UNKNOWN, History
from logctl.client.admin.metadata_log import BrokerLog
from logctl.common.errors import LogctlError
from logctl.engine.broker.handlers import describe_metadata_log
from logctl.engine.broker.metadata.snapshot_policy import Options
from logctl.engine.config.catalogue import broker_settings
from logctl.engine.controller.decision import Decision
from logctl.security.metadata_secrets import shown_value
from logctl.security.secrets import HIDDEN
from logctl.wire.stored.abort_transaction_record import AbortTransactionRecord
from logctl.wire.stored.begin_transaction_record import BeginTransactionRecord
from logctl.wire.stored.config_record import ConfigRecord
from logctl.wire.stored.end_transaction_record import EndTransactionRecord
from logctl.wire.stored.partition_change_record import PartitionChangeRecord
from logctl.wire.stored.remove_topic_record import RemoveTopicRecord
from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord

SECRET = "8675309123"
SECRET_SETTINGS = ("listener.name.a.ssl.key.password", "listener.name.a.plain.sasl.jaas.config", "vault.pin")


def write(node, *records):
    node.now_ms += 1000
    node.decide(lambda controller: Decision(list(records), None))


def served(node, answers=None):
    """Return a reader of what the node's handler serves, and collect the bytes in `answers`."""

    def ask(address, body, deadline):
        response = describe_metadata_log.handle(node, SimpleNamespace(body=body), 0)
        (answers if answers is not None else []).append(bytes(response.batches))
        return response

    return BrokerLog(SimpleNamespace(client=SimpleNamespace(ask=ask), entrance=lambda deadline: "here"), None)


def read(reader, history=None):
    return replay(reader, history or History(), lambda share: None)[0]


def edits(history):
    return [(one.at_ms, one.name, one.field, one.old, one.new) for one in history.changes if one.field]


def make_changes(node, chance, count, values):
    """Write settings and passwords, some in transactions, and return the changes that took effect."""
    made = []
    for _ in range(count):
        kind = chance.choice(("plain", "plain", "secret", "password", "committed", "aborted"))
        if kind == "password":
            write(node, UserScramCredentialRecord("ann", 2, *[SECRET.encode()] * 3, 4096))
            name, field, value = "ann", "SCRAM-SHA-512 password", HIDDEN
        elif kind == "secret":
            name, field, value = "1", chance.choice(SECRET_SETTINGS), HIDDEN
            write(node, ConfigRecord(4, name, field, SECRET))
        else:
            name, field, value = "orders", "retention.ms", chance.choice((None, "1", "2", "3"))
            record = ConfigRecord(2, name, field, value)
            end = EndTransactionRecord() if kind == "committed" else AbortTransactionRecord()
            for step in [record] if kind == "plain" else [BeginTransactionRecord(), record, end]:
                write(node, step)
        old = values.get((name, field))
        if kind != "aborted" and (old != value or value == HIDDEN):
            values[name, field] = value
            made += [(node.now_ms, name, field, old, value)] if (kind, old) != ("password", None) else []
    return made


@pytest.mark.parametrize("seed", range(4))
def test_each_source_has_the_changes_since_its_reach_and_no_secret(tmp_path, seed, monkeypatch):
    monkeypatch.setattr(describe_metadata_log, "_PIECE_BYTES", 200)
    chance, values, answers = random.Random(seed), {}, []
    node = running(tmp_path, Options(snapshot_interval_bytes=10**9, retention_bytes=(0, 5000, 9000, -1)[seed]))
    node.create("orders")
    began_ms, made, followed = node.now_ms, [], None
    for _ in range(8):
        made += make_changes(node, chance, chance.randint(1, 12), values)
        followed = msgspec.msgpack.decode(msgspec.msgpack.encode(read(served(node), followed)), type=History)
        followed.seen_ms = dict.fromkeys(KINDS, node.now_ms)
        node.metadata.begin_snapshot()
    made += make_changes(node, chance, 5, values)
    histories = [read(served(node, answers)), read(FolderLog(str(tmp_path))), read(served(node), followed)]
    for history in histories:
        since_ms = max(began_ms, *history.since_ms.values())
        assert [edit for edit in edits(history) if edit[0] > began_ms] == [edit for edit in made if edit[0] > since_ms]
    assert [history.is_whole for history in histories] == [seed == 3, seed == 3, True]
    assert SECRET.encode() in b"".join(node.files().values())
    assert SECRET.encode() not in b"".join([*answers, *map(msgspec.msgpack.encode, histories)])


@pytest.mark.parametrize("seed", range(3))
def test_before_the_only_known_snapshot_just_the_first_former_values_are_unknown(tmp_path, seed):
    chance, values = random.Random(seed), {}
    node = running(tmp_path, Options(snapshot_interval_bytes=10**9))
    node.create("orders", "doomed")
    make_changes(node, chance, 20, values)
    start_offset, began_ms = node.metadata.log_end, node.now_ms
    made = make_changes(node, chance, 20, values)
    node.create("new", "brief", partitions=2)
    for name in ("doomed", "brief"):
        write(node, RemoveTopicRecord(node.metadata.image.topics[name].topic_id))
    node.metadata.begin_snapshot()
    snapshot = node.metadata.log_end, max(node.log_directory.glob("*.checkpoint")).read_bytes()
    made += make_changes(node, chance, 5, values)
    reader = served(node)
    reader.start_offset, reader.snapshot = start_offset, lambda: snapshot
    history = read(reader)
    exact = [edit for edit in edits(read(served(node))) if edit[0] > began_ms]
    rewound = {edit[:3]: edit[3:] for edit in edits(history)}
    assert all(rewound[edit[:3]] in (edit[3:], (UNKNOWN, edit[4])) for edit in exact)
    assert exact == made
    assert 0 < sum(old == UNKNOWN for old, _ in rewound.values()) <= len(values) + 1
    topics = [(one.action, one.name.split()[0]) for one in history.changes if one.kind == "topic" and not one.field]
    assert topics == [("created", "new"), ("created", "brief"), ("deleted", UNKNOWN), ("deleted", "brief")]
    assert history.resources == read(served(node)).resources


def test_a_gap_between_two_reads_becomes_an_interval(tmp_path):
    node = running(tmp_path, Options(retention_bytes=0))
    node.create("orders")
    history, seen_ms = read(served(node)), node.now_ms
    history.seen_ms = dict.fromkeys(KINDS, seen_ms)
    for value in "1234":
        write(node, ConfigRecord(2, "orders", "retention.ms", value))
        node.metadata.begin_snapshot()
    last = [(one.after_ms, one.at_ms, one.old, one.new) for one in read(served(node), history).changes[-2:]]
    assert last == [(seen_ms, seen_ms + 3000, None, "3"), (None, seen_ms + 4000, "3", "4")]


def test_a_cluster_that_was_made_again_with_the_same_id_begins_a_new_history(tmp_path):
    nodes = [running(tmp_path / name) for name in "ab"]
    nodes[1].now_ms += 1
    for node, topic in zip(nodes, ("old", "new"), strict=True):
        node.create(topic)
        node.create("both")
    history = read(served(nodes[1]), read(served(nodes[0])))
    assert [change.name for change in history.changes if change.kind == "topic"] == ["new", "both"]


def test_an_open_transaction_is_listed_only_after_its_end(tmp_path):
    node = running(tmp_path)
    node.create("orders")
    write(node, BeginTransactionRecord(), ConfigRecord(2, "orders", "retention.ms", "5"))
    history = read(served(node))
    assert history.resources["topic"]["orders"].values == {}
    write(node, EndTransactionRecord())
    assert edits(read(served(node), history))[-1] == (node.now_ms, "orders", "retention.ms", None, "5")


def test_a_move_is_one_change_and_its_cancellation_another(tmp_path):
    node = running(tmp_path)
    node.create("orders")
    [topic] = node.metadata.image.topics.values()
    for step in (
        {"replicas": [2, 1], "removing_replicas": [1], "adding_replicas": [2]},
        {"replicas": [1], "removing_replicas": [], "adding_replicas": []},
        {"replicas": [1, 2]},
        {"removing_replicas": [2]},
        {"replicas": [1], "removing_replicas": []},
    ):
        count = len(step.get("replicas", ()))
        directories = [bytes(16)] * count if count else None
        write(node, PartitionChangeRecord(0, topic.topic_id, directories=directories, **step))
    moves = [edit[3:] for edit in edits(read(served(node))) if edit[1] == "orders"]
    assert moves == [("1", "2"), ("2", "1"), ("1", "1,2"), ("1,2", "1")]


@pytest.mark.parametrize("damage", ["no snapshot", "no segment", "changed byte", "short snapshot"])
def test_an_incomplete_or_damaged_copy_is_refused(tmp_path, damage):
    node = running(tmp_path, Options(retention_bytes=0))
    for name in "abcde":
        node.create(name)
        node.metadata.begin_snapshot()
        node.create(name * 2)
    segments, snapshots = (sorted(node.log_directory.glob(pattern)) for pattern in ("*.log", "*.checkpoint"))
    if damage == "no snapshot":
        for path in snapshots:
            path.unlink()
    elif damage == "no segment":
        segments[0].write_bytes(b"")
    elif damage == "changed byte":
        segments[0].write_bytes(segments[0].read_bytes().replace(b"dd", b"xx"))
    else:
        snapshots[0].write_bytes(snapshots[0].read_bytes()[:-10])
    with pytest.raises(LogctlError):
        read(FolderLog(str(node.log_directory)))


def test_a_dynamic_setting_of_a_broker_is_shown_unless_it_concerns_logins_or_plugins():
    hidden = {name for name, known in broker_settings().items() if {*"cb"} & {*known.marks}}
    hidden = {name for name in hidden if shown_value(4, name, "1") == HIDDEN}
    assert {name.partition(".")[0] for name in hidden} == {"sasl", "ssl", "config", "principal"}
    passwords = [name for name, known in broker_settings().items() if known.type.name == "PASSWORD"]
    assert {shown_value(4, name, "1") for name in passwords} == {HIDDEN}
