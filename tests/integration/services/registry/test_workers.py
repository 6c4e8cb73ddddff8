"""The processes that parse schemas."""

from __future__ import annotations

import asyncio
import os
import time
from contextlib import closing

import pytest

from logctl.services.registry.model.errors import RegistryError
from logctl.services.registry.server.workers import WorkerProcesses


def test_a_job_that_never_ends_delays_no_other_job_and_no_stop() -> None:
    async def run() -> None:
        with closing(WorkerProcesses(timeout_s=3600)) as workers:
            endless = asyncio.create_task(workers.run(time.sleep, 3600))
            await asyncio.sleep(0)
            assert (await workers.run(abs, -1), endless.done()) == (1, False)
        with pytest.raises(RegistryError):
            await endless

    asyncio.run(run())


@pytest.mark.parametrize(
    ("job", "timeout_s", "message"),
    [((time.sleep, 3600), 0.5, "longer than the limit of 0.5 s"), ((os._exit, 3), 60, "ended with exit code 3")],
)
def test_a_worker_is_replaced_after_a_timeout_or_a_crash(job: tuple, timeout_s: float, message: str) -> None:
    with closing(WorkerProcesses(timeout_s)) as workers:
        with pytest.raises(RegistryError, match=message):
            asyncio.run(workers.run(*job))
        workers.timeout_s = 60
        assert asyncio.run(workers.run(abs, -1)) == 1
