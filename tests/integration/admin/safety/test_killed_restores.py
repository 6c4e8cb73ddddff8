"""A colleague repeats a restore of release 0.8.0 that was killed inside its transaction."""

import re
import shlex
from unittest.mock import patch

import pytest
from support.allowances import FIRST_ACL
from support.clusters.scram_node import scram_node
from support.command_runner import run_command

from logctl.admin.restoring import guard, writer
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transactions import TransactionalProducer

LOGIN = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 -X sasl.password=env:P"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with scram_node(tmp_path_factory.mktemp("node"), {"super.users": "User:ANONYMOUS;User:root"}) as node:
        for line in (
            "user create root --password env:P",
            "user create ann --password env:P",
            f"acl grant {FIRST_ACL} --principal User:ann --topic * --group * --operation all",
            f"acl grant {FIRST_ACL} --principal User:ann --cluster --operation alter --operation describe",
            f"acl grant {FIRST_ACL} --principal User:shop --topic * --transactional-id * --operation write",
        ):
            done = node.logctl(*line.split(), "-y", P="plum")
            assert not done.code, done.err
        yield node


@pytest.fixture
def run(node, tmp_path, monkeypatch):
    def run(user, line, code=0):
        words = shlex.split(f"{line} -b {node.login_address} {LOGIN} -X sasl.username={user}")
        done = run_command(*words, env={"HOME": str(tmp_path / user), "P": "plum"}, stdin=b"a\nb\n")
        assert done.code == code, done.err
        return done

    monkeypatch.setattr(guard, "_WATCH_S", 0.001)
    monkeypatch.setattr(guard, "honour_closed_topics", lambda *_: False)  # as on Apache Kafka
    for name in "root", "ann", "store":
        (tmp_path / name).mkdir()
    return run


def write_as_0_8_0(appender, batch):
    """Write a batch in the restore's transaction, and stop."""
    topic, number = appender._lane.partition
    producer = TransactionalProducer(appender._cluster, f"logctl-restore-{topic}", ProduceOptions(), now_ms)
    producer.init(Deadline(60))
    lanes = producer.topic(topic, Deadline(60))
    producer.begin()
    for line, record in enumerate(batch.new_records()):
        lanes.add(record, line, number)
    producer.flush()
    raise KeyboardInterrupt


def killed_restore(run, name, store):
    """Leave an open transaction and temporary ACLs, and return the restore's command."""
    run("root", f"topic create {name} --partitions 1")
    run("root", f"record produce {name}")
    run("root", f"backup create --topic {name} --store {store}")
    run("root", f"topic delete {name} -y")
    restore = f"backup restore --topic {name} --store {store} -y"
    with (
        patch.object(writer.PartitionAppender, "_send", write_as_0_8_0),
        patch.object(guard.RestoreGuard, "interrupted"),
    ):
        run("root", restore, 130)
    return restore


def is_denied(run, name):
    return "logctl-restore/User:shop" in run("root", f"acl list --topic {name} -o json").out


@pytest.mark.parametrize("way_out", ["acl grant", "txn terminate"])
def test_the_missing_right_is_named_the_denials_stay_and_each_way_out_works(run, tmp_path, way_out):
    name = way_out.replace(" ", "-")
    restore = killed_restore(run, name, tmp_path / "store")
    for option in "", "--replace":
        refusal = run("ann", f"{restore} {option}", 8).err
        assert f"transactional id logctl-restore-{name}" in refusal
        assert is_denied(run, name)
    run("root", re.findall(f"`logctl ({way_out} [^`]+)`", refusal)[0] + " -y")
    run("ann", restore)
    assert not is_denied(run, name)
    assert run("root", f"record consume {name} --isolation read_committed").out.split() == ["a", "b"]


def test_a_record_of_another_producer_does_not_lift_the_denials_of_the_killed_run(run, tmp_path):
    restore = killed_restore(run, "disturbed", tmp_path / "store")
    run("root", "record produce disturbed")
    assert "--replace" in run("root", restore, 4).err
    assert is_denied(run, "disturbed")


def test_giving_up_needs_no_right_to_the_transaction(run, tmp_path):
    run("ann", killed_restore(run, "dropped", tmp_path / "store") + " --give-up")
    assert not is_denied(run, "dropped")
