"""Default consumers of librdkafka and of Java get each result of a query once, although they restart, and although the
service was killed, frozen, or of release 0.8.0."""

import itertools
import json
import shutil

import pytest
from released.archives import released_program
from support.clients.default_consumers import read_by_java, read_by_librdkafka
from support.clusters.engines import started
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.clusters.stopped_writers import frozen_writer, kill_writer
from support.shared.record_copies import Stored, read, write
from support.waiting import wait_until

COUNT = 300
NUMBERS = itertools.count()


@pytest.fixture(scope="module", params=["logctl", "apache"])
def topics(request, tmp_path_factory):
    with started(request.param, tmp_path_factory.mktemp("node"), SQL_NODE_SETTINGS) as node:
        yield SqlTopics(node.address)


class Query:
    """A query whose results differ each time that they are computed, in three partitions."""

    def __init__(self, topics, folder):
        self.topics, self.folder, self.written = topics, folder, 0
        self.source, self.sink = (f"{name}{next(NUMBERS)}" for name in ("INPUT", "RESULT"))
        topics.sql(
            f"CREATE STREAM {self.source} (id VARCHAR KEY, n INT) "
            f"WITH (KAFKA_TOPIC='{self.source}', VALUE_FORMAT='JSON', PARTITIONS=3);"
            f"CREATE STREAM {self.sink} WITH (VALUE_FORMAT='DELIMITED') AS "
            f"SELECT id, CAST(n AS VARCHAR) + '-' + UUID() AS v FROM {self.source} EMIT CHANGES;"
        )

    def words(self, machine):
        return ["sql", "run", "-b", self.topics.address, "--state-dir", str(self.folder / machine / "state")]

    def add_input(self):
        numbers, self.written = range(self.written, self.written + COUNT), self.written + COUNT
        write(
            self.topics.address, self.source, [Stored(n % 3, b"%d" % n, json.dumps({"n": n}).encode()) for n in numbers]
        )

    def finish(self, machine):
        with SqlServiceProcess(self.folder / machine, self.topics.address) as service:
            wait_until(lambda: len(read(self.topics.address, self.sink)) >= self.written, "the results", PATIENCE_S)
            self.topics.wait_for(self.topics.query(self.sink), written=self.written)
            service.stop()

    def assert_once(self, values):
        assert sorted(int(value.partition(b"-")[0]) for value in values) == list(range(self.written))


@pytest.fixture
def query(topics, tmp_path):
    yield Query(topics, tmp_path)
    topics.sql("TERMINATE ALL;")


def test_a_query_that_is_killed_loses_its_state_and_is_frozen(query, topics, tmp_path):
    for moment, count in ("before", 1), ("after", 1):
        query.add_input()
        kill_writer(tmp_path / "one", query.words("one"), query.sink, moment, count)
        for folder in (tmp_path / "one" / "state").glob("*/*/query-*"):
            shutil.rmtree(folder)
    query.add_input()
    with frozen_writer(tmp_path / "one", query.words("one"), query.sink, "before", 2) as frozen:
        query.finish("two")
        frozen.process.terminate()
        frozen.wake()
    query.assert_once(read_by_librdkafka(topics.address, query.sink, COUNT + 1))
    query.assert_once(read_by_java(topics.address, query.sink, query.written))


def test_a_killed_query_of_0_8_0_goes_on(query, topics, tmp_path):
    (program := tmp_path / "released").mkdir()
    query.add_input()
    kill_writer(tmp_path / "one", query.words("one"), query.sink, "after", 1, **released_program("v0.8.0", program))
    query.finish("one")
    query.assert_once(record.value for record in read(topics.address, query.sink))
