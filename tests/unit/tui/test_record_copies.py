"""The partition of a record that the record browser copies to another topic."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from logctl.admin.contexts.session import Session
from logctl.admin.records import key_placement, single_write
from logctl.admin.records.browse import BrowsedRecord
from logctl.admin.records.placement_rule import KeyLayout
from logctl.admin.records.search.filters import NO_SCHEMAS
from logctl.client.deadline import Deadline
from logctl.client.producing.partitioner import KEY_HASHES, partition_for
from logctl.tui.records import write_actions
from logctl.wire.records import Record

PARTITIONS = 12
RECORD = BrowsedRecord(0, Record(7, 1000, b"key", b"value", ()), 8)


def layout(partitioner):
    """Return the layout of a topic that this partitioner has filled, or of an empty topic for None."""
    keys = [b"key-%d" % number for number in range(40 if partitioner else 0)]
    return KeyLayout({(key, partition_for(key, PARTITIONS, partitioner)) for key in keys}, PARTITIONS)


def copy_run(monkeypatch, layouts):
    """Copy a record of the topic `source`, enter `target` in the dialog, and return the job's run."""
    monkeypatch.setattr(single_write, "check_target", lambda *_: None)
    monkeypatch.setattr(key_placement, "partition_count", lambda *_: PARTITIONS)
    monkeypatch.setattr(key_placement, "topic_layout", lambda cluster, topic: layouts[topic])
    monkeypatch.setattr(write_actions, "AskScreen", lambda title, lines, take, *_: take("target", False))
    app = Mock(call_later=lambda function, *arguments: function(*arguments))
    browsing = Mock(topic="source", decoder=NO_SCHEMAS, format=SimpleNamespace(decoded=lambda record: record))
    browsing.read_again.return_value = RECORD
    write_actions.write_copy(app, browsing, RECORD)
    _, _, make = app.jobs.start.call_args.args
    return make(Session(Mock(), Deadline(30), 30, {}))


@pytest.mark.parametrize("partitioner", KEY_HASHES)
def test_a_copy_to_an_empty_topic_uses_the_hash_of_its_source(monkeypatch, partitioner):
    assert copy_run(monkeypatch, {"source": layout(partitioner), "target": layout(None)}).partitioner == partitioner


def test_the_evident_hash_of_the_target_comes_first(monkeypatch):
    of_source, of_target, *_ = KEY_HASHES
    assert copy_run(monkeypatch, {"source": layout(of_source), "target": layout(of_target)}).partitioner == of_target
