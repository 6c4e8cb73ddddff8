"""A pytest plugin that selects the tests of a run and distributes them over worker processes.

    pytest           the quick set: unit tests, short simulations and the smoke tests; needs Python alone
    pytest --all     every test
    pytest --rest    every test that is not in the quick set
    pytest PATH      every test of that file or folder, in one process unless -n is given

A test that starts a process fails unless it is an integration or smoke test, which keeps the quick set quick.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Any, Final

import pytest

INTEGRATION_FOLDERS: Final = ("tests/integration/", "tests/interop/")
"""Every test in these folders counts as marked `integration`."""
LONGEST_FILES: Final = ("tests/interop/admin/remote/test_site_under_traffic.py",)
"""These take minutes in one worker. They start first, so that the other workers do not wait for them at the end."""
MAX_WORKERS: Final = 12

_started_programs: list[str] = []


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("logctl")
    group.addoption("--all", action="store_true", help="run every test, not only the quick set")
    group.addoption("--rest", action="store_true", help="run only the tests that are not in the quick set")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.all and config.option.rest:
        raise pytest.UsageError("--all and --rest exclude each other")
    if hasattr(config, "workerinput") and not _has_terminal():
        # Linux shares the CPU between sessions, and every node has its own: workers in one session would starve.
        # On a terminal the workers stay in the session that receives Ctrl-C.
        os.setsid()
    sys.addaudithook(_record_process_start)


def _has_terminal() -> bool:
    try:
        os.close(os.open("/dev/tty", os.O_RDONLY))
    except OSError:
        return False
    return True


def pytest_report_header(config: pytest.Config) -> list[str]:
    return ["the quick set; `pytest --all` runs every test"] if _runs_quick_set(config) else []


def _runs_quick_set(config: pytest.Config) -> bool:
    return not (config.option.all or config.option.rest or config.option.file_or_dir or config.option.markexpr)


@pytest.hookimpl(tryfirst=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Integration tests mostly wait for other processes, so they get more workers than there are cores."""
    if config.option.file_or_dir:
        return 0
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(cores + 1 if _runs_quick_set(config) else 2 * cores, MAX_WORKERS)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """The quick set does not import files without a quick test: every worker would have to compile them."""
    if _runs_quick_set(config) and collection_path.match("test_*.py"):
        source = collection_path.read_text(encoding="utf-8")
        in_folder = collection_path.relative_to(config.rootpath).as_posix().startswith(INTEGRATION_FOLDERS)
        is_marked = re.search(r"^pytestmark = .*mark\.(integration|java|slow)", source, re.MULTILINE)
        if (in_folder or is_marked) and "mark.smoke" not in source:
            return True
    return None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Each worker starts collecting at another folder. In a new checkout a file is then compiled by one worker, and
    the other workers read the cached result."""
    report = yield
    worker = getattr(collector.config, "workerinput", None)
    if worker is not None and collector.path == collector.config.rootpath / "tests":
        start = len(report.result) * int(worker["workerid"].removeprefix("gw")) // worker["workercount"]
        report.result = report.result[start:] + report.result[:start]
    return report


def pytest_itemcollected(item: pytest.Item) -> None:
    marks = _marks(item)
    if item.nodeid.startswith(INTEGRATION_FOLDERS) or marks & {"java", "smoke"}:
        item.add_marker("integration")
    if "xdist_group" not in marks:  # one worker runs the whole file, so the file's fixtures start once
        item.add_marker(pytest.mark.xdist_group(item.nodeid.partition("::")[0]))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    wants_quick = _runs_quick_set(config)
    if wants_quick or config.option.rest:
        config.hook.pytest_deselected(items=[item for item in items if _is_quick(item) != wants_quick])
        items[:] = [item for item in items if _is_quick(item) == wants_quick]
    items.sort(key=lambda item: (not item.nodeid.startswith(LONGEST_FILES), item.nodeid.split("/")[:2]))


def _is_quick(item: pytest.Item) -> bool:
    marks = _marks(item)
    return not marks & {"java", "slow"} and ("smoke" in marks or "integration" not in marks)


def _marks(item: pytest.Item) -> set[str]:
    return {mark.name for mark in item.iter_markers()}


def _record_process_start(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("subprocess.Popen", "os.posix_spawn", "os.system"):
        _started_programs.append(os.fsdecode(arguments[0]))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    _started_programs.clear()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    yield
    if _started_programs and "integration" not in _marks(item):
        pytest.fail(f"the test started {_started_programs[0]}: mark the test `integration` or `smoke`", pytrace=False)
