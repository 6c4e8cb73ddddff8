"""A query that may have missed a table's tombstones fails instead of keeping deleted rows."""

import pytest
from support.clusters.mirrors import MirrorSide
from support.clusters.node import running_node
from support.clusters.sql_service import SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.waiting import wait_until

from logctl.wire.records import NewRecord

TABLES = """
CREATE TABLE people (id STRING PRIMARY KEY, age INT) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='JSON');
CREATE TABLE adults AS SELECT * FROM people WHERE age > 17;
"""


@pytest.mark.parametrize("is_compacted", [False, True])
def test_a_query_that_was_behind_for_too_long_continues_only_if_compaction_has_removed_nothing(tmp_path, is_compacted):
    with running_node(tmp_path / "node", SQL_NODE_SETTINGS) as node:
        topics, side = SqlTopics(node.address), MirrorSide(node.address)
        side.create("people", 1, {"cleanup.policy": "compact", "delete.retention.ms": "1"})
        side.produce("people", [NewRecord(b"ann", b'{"age": 30}')])
        topics.sql(TABLES)
        query = topics.query("ADULTS")
        with SqlServiceProcess(tmp_path / "service", node.address) as service:
            topics.wait_for(query, state="running")
            wait_until(lambda: topics.statuses()[query.id].caught_up_ms and topics.records("ADULTS"), "the first row")
            service.stop()
            side.produce("people", [NewRecord(b"ann", None), NewRecord(b"bob", b'{"age": 40}')])
            while is_compacted and len(topics.records("people")) > 1:
                topics.logctl("compact", "trigger", "people")
            service.launch()
            if is_compacted:
                topics.wait_for(query, state="failed")
                assert [key for key, _ in topics.records("ADULTS")] == [b"ann"]
            else:
                wait_until(lambda: (b"ann", None) in topics.records("ADULTS"), "the tombstone")
