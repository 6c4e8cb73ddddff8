"""A pytest plugin that adds the time of each folder and of the costliest files to the report of `--durations`.

CPU time includes child processes, on Linux also those that still run. A process that outlives its parent, such as a
node of `logctl up --detach`, is not counted.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from typing import Final

import pytest

LISTED_FILES: Final = 40
"""With `--durations=0` every file is listed."""
_CPU_BEFORE_S: Final = pytest.StashKey[float]()
_ENDS_FILE: Final = pytest.StashKey[bool]()

_cpu_s: Counter[str] = Counter()
_elapsed_s: Counter[str] = Counter()


def _used_cpu_s() -> float:
    """Return the CPU time of this process and its descendants so far."""
    return sum(os.times()[:4]) + _ticks_of_children("self") / os.sysconf("SC_CLK_TCK")


def _ticks_of_children(pid: str) -> int:
    ticks = 0
    with suppress(OSError):  # the process has ended, or this is not Linux
        for thread in Path("/proc", pid, "task").iterdir():
            with suppress(OSError):
                for child in (thread / "children").read_text().split():
                    fields = Path("/proc", child, "stat").read_bytes().rpartition(b")")[2].split()
                    ticks += sum(map(int, fields[11:15])) + _ticks_of_children(child)  # utime to cstime
    return ticks


def pytest_collection_finish(session: pytest.Session) -> None:
    session.stash[_CPU_BEFORE_S] = _used_cpu_s()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    item.stash[_ENDS_FILE] = nextitem is None or nextitem.path != item.path


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add a file's CPU time to its last report, which a worker sends to the process that prints."""
    report = yield
    if item.stash.get(_ENDS_FILE, False) and item.config.option.durations is not None:
        used_s = _used_cpu_s()
        report.cpu_s = max(used_s - item.session.stash[_CPU_BEFORE_S], 0.0)
        item.session.stash[_CPU_BEFORE_S] = used_s
    return report


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    file = report.nodeid.partition("::")[0]
    for path in (file, f"{file.rpartition('/')[0]}/"):
        _elapsed_s[path] += report.duration
        _cpu_s[path] += getattr(report, "cpu_s", 0.0)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if config.option.durations is None:
        return
    paths = [path for path, _ in _cpu_s.most_common()]
    folders = [path for path in paths if path.endswith("/")]
    files = [path for path in paths if not path.endswith("/")][: LISTED_FILES if config.option.durations else None]
    for noun, listed in (("folder", folders), ("file", files)):
        terminalreporter.section(f"CPU time and elapsed time per {noun}, summed over the workers")
        for path in listed:
            terminalreporter.write_line(f"{_cpu_s[path]:7.1f}s {_elapsed_s[path]:7.1f}s {path}")
