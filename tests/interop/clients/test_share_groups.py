"""Java, librdkafka and franz-go as members of share groups: alone, together, and through a kill of the leader."""

from __future__ import annotations

import os
import signal
import threading
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Producer
from support.clients.librdkafka import SILENCE
from support.clients.share_workers import Job, LibrdkafkaWorker, LogctlWorker, ShareWorker, franz_worker, java_worker
from support.clusters.apache import apache_cluster
from support.clusters.engines import started
from support.clusters.local_cluster import several_up
from support.clusters.metadata_barrier import MetadataBarrier
from support.clusters.share_settings import ONE_STATE_REPLICA, QUICK_SHARES
from support.fixtures.cli import run_in_process
from support.waiting import settles, wait_until

from logctl.client.admin.offsets import fetch_start_offsets
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.share_session import ShareOutcome
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.local import local_nodes

pytestmark = pytest.mark.xdist_group("clients-java")

LIBRARIES = ("java", "librdkafka", "franz-go")
PATIENCE_S = 120
SETTINGS = QUICK_SHARES | {"group.share.record.lock.duration.ms": "60000"}
"""No lock expires while a test waits for a slow member."""
ACCEPT, RELEASE, REJECT = ShareOutcome.ACCEPT, ShareOutcome.RELEASE, ShareOutcome.REJECT


@pytest.fixture(scope="module")
def bootstrap(engine: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with started(engine, tmp_path_factory.mktemp("shares"), SETTINGS | ONE_STATE_REPLICA) as node:
        yield node.address


class Queue:
    """A topic with one partition, and a share group of the same name that starts at the first record."""

    def __init__(self, bootstrap: str, name: str, cast: Callable[[str], Any], *topic_flags: str) -> None:
        self.bootstrap, self.name, self._cast = bootstrap, name, cast
        self.logctl("topic", "create", name, *(topic_flags or ("--partitions", "1")))
        self.logctl("config", "set", "--group", name, "share.auto.offset.reset=earliest", "-y")
        self._producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "logger": SILENCE})
        self.values: list[str] = []

    def logctl(self, *words: str) -> None:
        done = run_in_process(*words, bootstrap=self.bootstrap)
        assert done.code == 0, done.err

    def add(self, *values: str) -> None:
        for value in values:
            self._producer.produce(self.name, value.encode())
        assert self._producer.flush(PATIENCE_S) == 0
        self.values += values

    def add_numbers(self, count: int) -> None:
        """Each value is its record's offset."""
        self.add(*map(str, range(len(self.values), len(self.values) + count)))

    def worker(self, library: str, *, explicit: bool = True) -> closing[ShareWorker]:
        place = self.bootstrap, self.name, self.name
        makers = {
            "java": lambda: java_worker(self._cast("java"), *place, explicit),
            "librdkafka": lambda: LibrdkafkaWorker(*place, explicit),
            "franz-go": lambda: franz_worker(*place),
            "logctl": lambda: LogctlWorker(*place),
        }
        return closing(makers[library]())

    def lag(self) -> int | None:
        with Client(parse_addresses(self.bootstrap)) as client:
            starts = fetch_start_offsets(Coordinators(Cluster(client)), [self.name], {}, Deadline(30))
        return next((start.lag for start in starts.get(self.name, {}).values()), None)


@pytest.fixture
def queue(bootstrap: str, topic_name: str, cast: Callable[[str], Any]) -> Queue:
    return Queue(bootstrap, topic_name, cast)


def next_jobs(worker: ShareWorker) -> list[Job]:
    jobs: list[Job] = []

    def has_jobs() -> bool:
        jobs.extend(worker.poll())
        return bool(jobs)

    wait_until(has_jobs, "a job", PATIENCE_S)
    return jobs


@pytest.mark.parametrize("library", LIBRARIES)
def test_with_default_settings_each_record_comes_once_and_is_accepted(queue: Queue, library: str) -> None:
    queue.add_numbers(2500)  # more than the leader locks at a time
    jobs: list[Job] = []
    with queue.worker(library, explicit=False) as worker:
        while len(jobs) < len(queue.values):
            jobs += next_jobs(worker)
        wait_until(lambda: jobs.extend(worker.poll()) or queue.lag() == 0, "the last acceptance", PATIENCE_S)
    assert sorted(jobs) == [(offset, value, 1) for offset, value in enumerate(queue.values)]


@pytest.mark.parametrize("library", LIBRARIES)
def test_a_released_record_returns_up_to_the_limit_and_a_rejected_record_does_not(queue: Queue, library: str) -> None:
    outcomes = {"good": [ACCEPT], "bad": [REJECT], "shaky": [RELEASE, ACCEPT], "hopeless": [RELEASE] * 5}
    queue.add(*outcomes)
    counts: dict[str, list[int]] = defaultdict(list)
    with queue.worker(library) as worker:

        def is_finished() -> bool:
            if jobs := worker.poll():
                for job in jobs:
                    counts[job.value].append(job.delivery_count)
                assert worker.acknowledge([outcomes[job.value][job.delivery_count - 1] for job in jobs])
            return not jobs and queue.lag() == 0

        wait_until(is_finished, "the end of all deliveries", PATIENCE_S)
    assert counts == {"good": [1], "bad": [1], "shaky": [1, 2], "hopeless": [1, 2, 3, 4, 5]}


def test_members_hold_different_records_of_one_partition_at_the_same_time(queue: Queue) -> None:
    held: dict[str, list[Job]] = {}
    with ExitStack() as members:
        workers = {library: members.enter_context(queue.worker(library)) for library in LIBRARIES}

        def all_hold_records() -> bool:
            queue.add_numbers(1)
            held.update({name: jobs for name in workers.keys() - held.keys() if (jobs := workers[name].poll())})
            return len(held) == len(workers)

        wait_until(all_hold_records, "a record for each member", PATIENCE_S)
        assert all(workers[name].acknowledge([ACCEPT] * len(jobs)) for name, jobs in held.items())
        delivered = [job for jobs in held.values() for job in jobs]

        def is_finished() -> bool:
            for worker in workers.values():
                if jobs := worker.poll():
                    delivered.extend(jobs)
                    assert worker.acknowledge([ACCEPT] * len(jobs))
            return queue.lag() == 0

        wait_until(is_finished, "the other records", PATIENCE_S)
    assert sorted(delivered) == [(offset, value, 1) for offset, value in enumerate(queue.values)]


class Ledger:
    """What the members of several threads have received, and which acceptances were confirmed to whom."""

    def __init__(self) -> None:
        self.delivered: list[Job] = []
        self.confirmed: list[tuple[str, int]] = []
        self.is_over = threading.Event()

    def work(self, queue: Queue, library: str) -> None:
        with queue.worker(library) as worker:
            while not self.is_over.is_set():
                if jobs := worker.poll():
                    self.delivered += jobs
                    if worker.acknowledge([ACCEPT] * len(jobs)):
                        self.confirmed += [(library, job.offset) for job in jobs]


def state_leader(bootstrap: str) -> int:
    with Client(parse_addresses(bootstrap)) as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(30), ["__share_group_state"])
        return cluster.leaders["__share_group_state", 0].node_id


def test_a_kill_of_the_leader_loses_no_record_and_no_confirmed_acknowledgement(
    engine: str, tmp_path: Path, cast: Callable[[str], Any]
) -> None:
    """The killed node is also the share coordinator. A member holds the first record throughout, so the start offset
    cannot move, and the acknowledgements must survive as ranges."""
    nodes = apache_cluster(tmp_path, SETTINGS, nodes=3) if engine == "apache" else several_up(tmp_path, SETTINGS, 3)
    libraries, ledger = (*LIBRARIES, "logctl"), Ledger()
    with nodes as bootstrap, ThreadPoolExecutor(len(libraries)) as threads, ExitStack() as at_the_end:
        at_the_end.callback(ledger.is_over.set)
        first = Queue(bootstrap, "first", cast)
        first.logctl("record", "consume", "first", "--share-group", "first", "--idle", "1ms", "--timeout", "2m")
        victim = state_leader(bootstrap)
        replicas = ":".join(map(str, [victim, *({1, 2, 3} - {victim})]))
        queue = Queue(bootstrap, "jobs", cast, "--replica-assignment", replicas)
        MetadataBarrier([address.port for address in parse_addresses(bootstrap)]).wait()
        queue.add_numbers(1)
        holder = at_the_end.enter_context(queue.worker("logctl"))
        assert next_jobs(holder) == [(0, "0", 1)]
        runs = [threads.submit(ledger.work, queue, library) for library in libraries]

        def feed_until_all_have_worked() -> None:
            before = len(queue.values)

            def have_worked() -> bool:
                assert not [run.result() for run in runs if run.done()]
                queue.add_numbers(1)
                return len({library for library, offset in ledger.confirmed[:] if offset >= before}) == len(libraries)

            wait_until(have_worked, "a confirmed acknowledgement of each member", PATIENCE_S)

        feed_until_all_have_worked()
        queue.add_numbers(50)
        confirmed = [offset for _, offset in ledger.confirmed[:]]
        os.kill(local_nodes.describe(local_nodes.log_dir_of(tmp_path, victim)).pid, signal.SIGKILL)
        feed_until_all_have_worked()
        settles(queue.lag, 0, PATIENCE_S)
        ledger.is_over.set()
        for run in runs:
            run.result()
    deliveries = Counter(job.offset for job in ledger.delivered)
    assert {(job.offset, job.value) for job in ledger.delivered} == set(enumerate(queue.values))
    assert [offset for offset in confirmed if deliveries[offset] != 1] == []
