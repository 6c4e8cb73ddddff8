"""A partition whose newest record is above the high watermark, as in a busy topic, has a last write."""

import json

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec
from support.clusters.data_folder import data_folder
from support.shared.record_copies import Stored, write

from logctl.client.deadline import now_ms

AGES_MS = {"old": 3_600_000, "new": 0}


@pytest.fixture(scope="module")
def written_ms():
    return now_ms()


@pytest.fixture(scope="module")
def folder(tmp_path_factory, written_ms):
    """Each topic has a committed record, and a newer record that a stopped follower keeps uncommitted."""
    with data_folder(tmp_path_factory.mktemp("last-write") / "data") as folder:
        folder.up("--nodes", 3)
        folder.admin("topic", "create", *AGES_MS, "--replica-assignment", "1:2", "--config", "min.insync.replicas=2")
        for topic, age_ms in AGES_MS.items():
            write(folder.address, topic, [Stored(0, None, b"a", timestamp=written_ms - age_ms)])
        folder.manage("node", "stop", 2, "--blocking")
        admin = AdminClient({"bootstrap.servers": folder.address})
        for topic in AGES_MS:
            write(folder.address, topic, [Stored(0, None, b"b", timestamp=written_ms + 1)], acks=1)
            [answer] = admin.list_offsets({TopicPartition(topic, 0): OffsetSpec.max_timestamp()}).values()
            assert answer.result(60).offset == -1
        yield folder


def last_write_ms(folder, topic):
    [described] = json.loads(folder.admin("topic", "describe", topic, "--usage", "-o", "json").out)["topics"]
    return described["usage"]["last_write_ms"]


def test_the_last_committed_record_counts(folder, written_ms):
    assert last_write_ms(folder, "old") == written_ms - AGES_MS["old"]


def test_a_recent_record_is_found_without_reading(folder, written_ms, monkeypatch):
    monkeypatch.setattr("logctl.admin.records.last_write._BUSY_MS", AGES_MS["old"])
    monkeypatch.delattr("logctl.admin.records.sample.glance")
    assert last_write_ms(folder, "new") == written_ms


@pytest.mark.parametrize("flags", [(), ("--time", "max-timestamp")])
def test_the_offsets_show_the_last_committed_record(folder, written_ms, flags):
    assert str(written_ms) in folder.admin("record", "offsets", "new", *flags, "-o", "json").out
