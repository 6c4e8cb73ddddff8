"""Runs the functions of `checks` in worker processes, so that a slow or crashing parser cannot delay a lookup.

A worker starts with its first job. It reads pickled calls from its standard input and ends when that closes. An alarm
signal ends a worker whose job takes too long, also inside a library's native code.
"""

from __future__ import annotations

import asyncio
import os
import pickle
import signal
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from queue import LifoQueue
from typing import Any, Final, Protocol

from logctl.services.registry.model.errors import Code, RegistryError

JOB_TIMEOUT_S: Final = 30.0
_RECURSION_LIMIT: Final = 3000
"""Pickle needs several frames for each level of references."""


class Workers(Protocol):
    async def run[Result](self, function: Callable[..., Result], *arguments: Any) -> Result: ...

    def close(self) -> None: ...


class WorkerThreads:
    """For tests of applications: no process is started, and a job has no time limit."""

    async def run[Result](self, function: Callable[..., Result], *arguments: Any) -> Result:
        return await asyncio.to_thread(function, *arguments)

    def close(self) -> None:
        pass


class WorkerProcesses:
    def __init__(self, timeout_s: float = JOB_TIMEOUT_S, count: int = 3) -> None:
        sys.setrecursionlimit(max(sys.getrecursionlimit(), _RECURSION_LIMIT))
        self.timeout_s = timeout_s
        self._workers = [_Worker() for _ in range(count)]
        self._threads = ThreadPoolExecutor(count, "schema-checks")
        self._idle: LifoQueue[_Worker] = LifoQueue()
        for worker in self._workers:
            self._idle.put(worker)

    async def run[Result](self, function: Callable[..., Result], *arguments: Any) -> Result:
        result: Result = await asyncio.wrap_future(self._threads.submit(self._call, function, arguments))
        return result

    def _call(self, function: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
        worker = self._idle.get()
        try:
            return worker.call(function, arguments, self.timeout_s)
        finally:
            self._idle.put(worker)

    def close(self) -> None:
        self._threads.shutdown(wait=False, cancel_futures=True)
        for worker in self._workers:
            worker.is_closed = True
            if (process := worker.process) is not None:
                process.kill()
        self._threads.shutdown()
        for worker in self._workers:
            worker.stop()


class _Worker:
    def __init__(self) -> None:
        self.is_closed = False
        self.process: subprocess.Popen[bytes] | None = None

    def call(self, function: Callable[..., Any], arguments: tuple[Any, ...], timeout_s: float) -> Any:
        if self.process is None or self.process.poll() is not None:
            self.stop()
            command = [sys.executable, "-P", "-m", __name__]
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0)
        if self.is_closed:  # after the start, so that either `close` sees the process or this sees the flag
            self.process.kill()
        assert self.process.stdin is not None
        assert self.process.stdout is not None
        try:
            self.process.stdin.write(pickle.dumps((timeout_s, function, arguments)))
            self.process.stdin.flush()
            result = pickle.load(self.process.stdout)
        except OSError, EOFError, pickle.UnpicklingError:
            raise self._failure(self.stop(), timeout_s) from None
        if isinstance(result, RegistryError):
            raise result
        return result

    def _failure(self, exit_code: int, timeout_s: float) -> RegistryError:
        if exit_code == -signal.SIGALRM:
            message = f"Parsing or comparing the schema took longer than the limit of {timeout_s:g} s"
            return RegistryError(Code.INVALID_SCHEMA, message)
        message = f"The schema registry's process that parses schemas ended with exit code {exit_code}"
        return RegistryError(Code.STORE_FAILED, message)

    def stop(self) -> int:
        process, self.process = self.process, None
        if process is None:
            return 0
        with suppress(OSError), process:
            pass
        return process.wait()


def _serve() -> None:
    results = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # a library may print
    with suppress(EOFError, BrokenPipeError), results:
        while True:
            timeout_s, function, arguments = pickle.load(sys.stdin.buffer)
            signal.setitimer(signal.ITIMER_REAL, timeout_s)
            try:
                result = function(*arguments)
            except RegistryError as error:
                result = error
            signal.setitimer(signal.ITIMER_REAL, 0)
            results.write(pickle.dumps(result))
            results.flush()


if __name__ == "__main__":
    _serve()
