"""Jobs in threads: the bounds on their number and their rate, errors, cancellation."""

from __future__ import annotations

from queue import SimpleQueue
from threading import Barrier, Event
from types import SimpleNamespace

import pytest

from logctl.engine.broker.jobs import JobPool
from logctl.engine.storage import job_threads
from logctl.engine.storage.job_threads import JobThreads


class PostedJobs:
    """The test's thread is that of the broker."""

    def __init__(self):
        self.posted, self.outcomes = SimpleQueue(), []
        self.threads = JobThreads(lambda *call: self.posted.put(call), lambda: None)

    def submit(self, pool, work):
        return pool.submit(work, self.outcomes.append, lambda error: self.outcomes.append(error.message))

    def reported(self, count):
        while len(self.outcomes) < count:
            callback, *arguments = self.posted.get(timeout=30)
            callback(*arguments)
        return self.outcomes


@pytest.fixture
def jobs():
    yield (jobs := PostedJobs())
    jobs.threads.close()


def test_a_pool_runs_as_many_jobs_at_once_as_it_has_threads(jobs):
    pool, together = JobPool(jobs.threads, lambda: 2), Barrier(2, timeout=30)
    for _ in range(4):
        jobs.submit(pool, lambda rest: together.wait())
    assert (pool.running, pool.queued) == (2, 2)
    assert sorted(jobs.reported(4)) == [0, 0, 1, 1]


def test_a_job_that_hangs_does_not_delay_another_pool(jobs):
    released = Event()
    jobs.submit(JobPool(jobs.threads, lambda: 1), lambda rest: released.wait(30))
    jobs.submit(JobPool(jobs.threads, lambda: 1), lambda rest: 1 // 0)
    assert "internal error" in jobs.reported(1)[0]
    released.set()


def test_the_rate_bounds_the_bytes_also_after_an_idle_time(jobs, monkeypatch):
    clock = SimpleNamespace(now_s=0.0)
    clock.monotonic = lambda: clock.now_s
    clock.sleep = lambda seconds: setattr(clock, "now_s", clock.now_s + max(seconds, 1e-6))
    monkeypatch.setattr(job_threads, "time", clock)

    def transfer(rest):
        begun_s = clock.now_s
        for _ in range(11):
            rest(500)
        taken_s, clock.now_s = clock.now_s - begun_s, clock.now_s + 3600
        return round(taken_s, 1)

    pool = JobPool(jobs.threads, lambda: 1, lambda: 1000)
    jobs.submit(pool, transfer), jobs.submit(pool, transfer)
    assert jobs.reported(2) == [5.0, 4.0]


def test_a_job_that_waits_for_the_rate_can_be_cancelled(jobs):
    waiting = Event()
    job = jobs.submit(JobPool(jobs.threads, lambda: 1, lambda: 1), lambda rest: (rest(10**6), waiting.set(), rest(1)))
    assert waiting.wait(30)
    job.is_cancelled = True
    assert jobs.reported(1) == ["The broker's tiered storage job was cancelled"]
