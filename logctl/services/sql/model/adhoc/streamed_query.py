"""Runs statements in a second thread while this thread feeds their tables, a chunk at a time.

DuckDB pulls rows from its own threads. Each pull is passed to the calling thread as a request, so the network, the
progress reports and Ctrl-C stay there, and no more than a chunk is in memory for each scan.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from queue import Empty, SimpleQueue
from typing import Any, Final, NamedTuple

import duckdb

from logctl.services.sql.model.arrow import PULL_FAILED, PulledStream

_TURN_S: Final = 0.1
ArrayScan = Generator[Any]


class TableFeed(NamedTuple):
    """`scan`: gives all Arrow arrays of the table, anew at each call."""

    schema: Any
    scan: Callable[[], ArrayScan]


class _PullRequest(NamedTuple):
    scan: ArrayScan
    reply: SimpleQueue[Any]


def run_streamed(
    database: duckdb.DuckDBPyConnection,
    statements: Iterable[str],
    feeds: Mapping[str, TableFeed],
    on_turn: Callable[[], None],
) -> None:
    """Raises what a statement, a scan or `on_turn` raises, after the statements have stopped. Closes the connection.
    The next statement is taken from `statements` in the second thread, after the previous statement has run."""
    requests: SimpleQueue[_PullRequest | None] = SimpleQueue()
    scans: list[ArrayScan] = []
    failures: list[Exception] = []
    is_stopped = threading.Event()

    def pull(scan: ArrayScan) -> Any:
        reply: SimpleQueue[Any] = SimpleQueue()
        requests.put(_PullRequest(scan, reply))
        while not is_stopped.is_set():
            with suppress(Empty):
                return reply.get(timeout=_TURN_S)
        return PULL_FAILED

    def open_scan(feed: TableFeed) -> Callable[[], Any]:
        scans.append(scan := feed.scan())
        return partial(pull, scan)

    streams = {name: PulledStream(feed.schema, partial(open_scan, feed)) for name, feed in feeds.items()}

    def execute() -> None:
        try:
            with database:
                for name, stream in streams.items():
                    database.register(name, stream)
                for statement in statements:
                    database.execute(statement).fetchall()
        except Exception as error:
            failures.append(error)
        finally:
            requests.put(None)

    worker = threading.Thread(target=execute, name="sql-adhoc", daemon=True, context=copy_context())
    worker.start()
    try:
        _serve(requests, on_turn)
    except BaseException:
        is_stopped.set()
        while worker.is_alive():  # an interrupt reaches only the statement that is running
            with suppress(duckdb.ConnectionException):
                database.interrupt()
            worker.join(_TURN_S)
        raise
    finally:
        worker.join()
        for scan in scans:
            scan.close()
    if failures:
        raise failures[0]


def _serve(requests: SimpleQueue[_PullRequest | None], on_turn: Callable[[], None]) -> None:
    while True:
        on_turn()
        try:
            request = requests.get(timeout=_TURN_S)
        except Empty:
            continue
        if request is None:
            return
        request.reply.put(next(request.scan, None))
