"""The tests of the data that `v0.5.0/write_data.py` lists, for that release and each later release."""

import json

import pytest
from released.archives import opened, unpack
from released.clients import values
from released.since_v0_3 import committed_offset, rows
from released.since_v0_4_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from support.clusters.flush_journal import end_offsets
from support.clusters.node import Node
from support.ports import free_port
from support.waiting import settles

GUARDED = "127.0.0.1:9608"


@pytest.fixture(scope="module")
def guarded(release, tmp_path_factory):
    with opened(release, tmp_path_factory.mktemp("guarded"), "guarded", None) as cluster:
        yield cluster


def test_a_backup_gives_back_a_deleted_topic_and_its_group(guarded):
    guarded("backup", "verify")
    guarded("backup", "restore", "--topic", "letters", "-y")
    assert values(GUARDED, "letters") == ["a", "b", "c"]
    assert committed_offset(GUARDED, "readers", "letters") == 1


def test_rules_mutes_and_listings_still_hold(guarded):
    assert not guarded.changed_answers()
    assert "Ask the shops first" in guarded.run("topic", "delete", "sales", "-y").err


def test_a_window_stays_open_by_the_time_of_its_partition(guarded):
    guarded("record", "produce", "sales", "--partition", "0", "-K", "=", stdin=b'north={"sold": 2000}\n')
    settles(lambda: rows(guarded, "SELECT shop, total FROM minutes ORDER BY 1"), ["north,2", "south,1"], 60)


def test_the_flush_journal_restores_the_ends_of_segments(release, tmp_path):
    unpack(release, tmp_path)
    with Node(tmp_path / "killed", free_port(), {"log.retention.ms": "-1"}) as node:
        assert end_offsets(node) == {json.loads((tmp_path / "killed.json").read_bytes())}
