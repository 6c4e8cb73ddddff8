"""Runs one continuous query against a node, step by step, as instances of the SQL service would."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext
from pathlib import Path

import pytest
from support.clusters.sql_service import PATIENCE_S, SqlTopics
from support.generators.sql_oracle import START_MS, OracleEvent
from support.waiting import wait_until

from logctl.client.consuming.group_member import ClassicMembership, GroupMember
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError
from logctl.services.sql.model.continuous.replay import StateFingerprint
from logctl.services.sql.model.database import DEFAULT_MEMORY_BYTES
from logctl.services.sql.model.status import QueryStatus
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.changelog_topic import ChangelogTopic
from logctl.services.sql.server.checkpoint import PartitionProgress, QueryCheckpoint, new_token
from logctl.services.sql.server.commits import QueryCommitter
from logctl.services.sql.server.inputs import StepLimits
from logctl.services.sql.server.problems import QueryProblem, problem_of
from logctl.services.sql.server.query_run import QueryRun
from logctl.services.sql.server.state_folder import query_folder
from logctl.services.sql.server.worker import QuerySettings, QueryWorker, WorkerHost

_numbers = itertools.count()


class QueryCase:
    """A query over a stream `s` and a table `t` of its own, each with one partition."""

    def __init__(self, topics: SqlTopics, folder: Path, statement: str) -> None:
        number = next(_numbers)
        self.topics, self.folder = topics, folder
        self.s, self.t, self.sink = f"S{number}", f"T{number}", f"R{number}"
        self.messages: list[str] = []
        self.is_state_saved: bool | None = None
        declared = {
            "{s}": f"CREATE STREAM {self.s} (id VARCHAR KEY, v VARCHAR)",
            "{t}": f"CREATE TABLE {self.t} (id VARCHAR PRIMARY KEY, v VARCHAR)",
        }
        script = [
            f"{text} WITH (KAFKA_TOPIC='{text.split()[2]}', VALUE_FORMAT='JSON', PARTITIONS=1);"
            for name, text in declared.items()
            if name in statement
        ]
        topics.sql(f"{' '.join(script)} CREATE {statement.format(**vars(self))} EMIT CHANGES;")
        self.query = topics.query(self.sink)

    def send(self, topic: str, *texts: str, second: int = 0, partition: int = 0) -> None:
        """Each text is `key` or `key=value`."""
        pairs = [text.partition("=") for text in texts]
        time_ms = START_MS + second * 1000
        self.topics.produce(OracleEvent(topic, partition, time_ms, key, {"v": value}) for key, _, value in pairs)

    @contextmanager
    def run(self, instance: str = "one", reported_read: int = 0) -> Iterator[QueryRun]:
        limits, lifetime, chains = StepLimits(idle_s=3600, interval_s=0), Deadline(float("inf")), QueryChains()
        with (
            self.topics.cluster() as cluster,
            closing(QueryRun(cluster, self.query, None, self.folder / instance, limits, lifetime, chains)) as run,
        ):
            reported = QueryStatus(self.query.id, "starting", read=reported_read, is_state_saved=self.is_state_saved)
            run.open(DEFAULT_MEMORY_BYTES, reported, lambda _, message: self.messages.append(message))
            yield run

    def worker_folder(self, instance: str) -> str:
        """Return the name under which `run` uses the state of this instance's worker."""
        (self.folder / instance).mkdir(exist_ok=True)
        return str(query_folder(Path(instance), self.query.id))

    @contextmanager
    def worker(self, instance: str, *, is_paused: bool) -> Iterator[QueryWorker]:
        self.worker_folder(instance)
        host = WorkerHost(self.folder / instance, self.topics.client, lambda: True, lambda *_: None, QueryChains())
        query, status = self.query._replace(is_paused=is_paused), QueryStatus(self.query.id, "starting")
        worker = QueryWorker(query, status, QuerySettings(nullcontext), host)
        worker.thread.start()
        try:
            yield worker
        finally:
            worker.stop()
            worker.thread.join()

    def read(self, run: QueryRun, count: int) -> None:
        wait_until(lambda: run.checkpoint.totals.read >= count or run.advance(), f"{count} records", PATIENCE_S)
        assert run.checkpoint.totals.read == count

    def run_until(self, count: int, instance: str = "one", reported_read: int = 0) -> None:
        with self.run(instance, reported_read) as run:
            self.read(run, count)

    def problem(self, instance: str = "one", reported_read: int = 0) -> QueryProblem:
        with pytest.raises(LogctlError) as caught:
            self.run_until(1 << 30, instance, reported_read)
        return problem_of(caught.value, self.query, self.folder)

    def failure(self, instance: str = "one", reported_read: int = 0) -> str:
        problem = self.problem(instance, reported_read)
        assert problem.is_final, problem
        return problem.text

    def results(self) -> list[tuple[str, object]]:
        """Every committed record: the first letter of its key, and its last field."""
        with self.topics.cluster() as cluster:
            QueryCommitter(cluster, self.query, Deadline(PATIENCE_S))  # awaits the markers
        records = self.topics.records(self.sink)
        return [(key[:1].decode(), value and [*json.loads(value).values()][-1]) for key, value in records]

    def compact(self, topic: str, records_left: int) -> None:
        settings = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "segment.ms": "1"}
        self.topics.admin.change("topic", topic, settings | {"max.compaction.lag.ms": "1"})

        def is_compacted() -> bool:
            self.topics.produce([OracleEvent(topic, 0, START_MS + next(_numbers) * 10_000, "roll", {})], aborts=True)
            return len(self.topics.records(topic)) == records_left

        wait_until(is_compacted, f"the compaction of {topic}", PATIENCE_S)
        self.topics.admin.change("topic", topic, {"cleanup.policy": "delete"})

    @contextmanager
    def without_changelog(self) -> Iterator[None]:
        """The query begins with the checkpoint of a release without changelogs, and cannot use a changelog topic."""
        self.query = self.query._replace(version=1)
        with self.topics.cluster() as cluster, pytest.MonkeyPatch.context() as patch:
            committer = QueryCommitter(cluster, self.query, Deadline(PATIENCE_S))
            progress = {(topic, 0): PartitionProgress(0) for topic in self.query.input_topics}
            committer.commit(
                QueryCheckpoint(progress, committer.sink_id(), new_token(), fingerprint=StateFingerprint())
            )
            patch.setattr(ChangelogTopic, "check", lambda _, creates=True: None)
            yield

    def reset_offsets(self) -> None:
        with self.topics.cluster() as cluster:
            member = GroupMember(Coordinators(cluster), self.query.group_id, ClassicMembership("", "", ""))
            member.commit({(self.s, 0): 0}, Deadline(PATIENCE_S))
