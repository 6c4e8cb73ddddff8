"""A pytest plugin that selects the tests of a run and distributes them over worker processes.

    pytest                        the quick set: unit tests, short simulations and the smoke tests; needs Python alone
    pytest --stage integration    the other tests that need Python and at most small programs, such as sshd or zsh
    pytest --stage interop        the tests that need a JVM, another server, or a client in another language
    pytest --stage release        the long tests that tests/release_stage.txt lists
    pytest --rest                 the stages integration and interop in one run
    pytest --all                  every test
    pytest PATH                   every test of that file or folder, in one process unless -n is given

Each test is in exactly one stage. A test that starts a process fails unless its folder or a mark allows that, which
keeps the quick set quick.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Generator
from functools import cache
from pathlib import Path
from typing import Any, Final

import pytest
from support.scheduling import HalfForInterop

STAGES: Final = ("quick", "integration", "interop", "release")
PROCESS_FOLDERS: Final = ("tests/integration/", "tests/interop/")
"""The tests in these folders may start processes."""
LONGEST_FILES: Final = (
    "tests/interop/admin/remote/test_site_under_traffic.py",
    "tests/interop/services/mirror/test_migration.py",
    "tests/interop/windows/test_wine.py",
)
"""These take minutes in one worker. They start first, so that the other workers do not wait for them at the end."""
MAX_WORKERS: Final = 12

_started_programs: list[str] = []


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("logctl")
    group.addoption("--all", action="store_true", help="run every test, not only the quick set")
    group.addoption("--rest", action="store_true", help="run the stages integration and interop")
    group.addoption("--stage", choices=STAGES, help="run only the tests of this stage")


def pytest_configure(config: pytest.Config) -> None:
    if sum(map(bool, (config.option.all, config.option.rest, config.option.stage))) > 1:
        raise pytest.UsageError("--all, --rest and --stage exclude each other")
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


def _selected_stages(config: pytest.Config) -> tuple[str, ...]:
    if config.option.stage:
        return (config.option.stage,)
    if config.option.rest:
        return ("integration", "interop")
    return STAGES if config.option.all or config.option.file_or_dir or config.option.markexpr else ("quick",)


def _runs_quick_set(config: pytest.Config) -> bool:
    return _selected_stages(config) == ("quick",)


@pytest.hookimpl(tryfirst=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Integration tests mostly wait for other processes, so they get more workers than there are cores."""
    if config.option.file_or_dir:
        return 0
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(cores + 1 if _runs_quick_set(config) else 2 * cores, MAX_WORKERS)


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> HalfForInterop | None:
    return HalfForInterop(config, log) if config.option.dist == "loadgroup" else None


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave out files whose text shows that they have no selected test: every worker would have to import them."""
    if not collection_path.match("test_*.py"):
        return None
    if _runs_quick_set(config):
        return _has_no_quick_test(collection_path, config) or None
    return ("quick" not in _selected_stages(config) and _has_only_quick_tests(collection_path, config)) or None


def _has_no_quick_test(path: Path, config: pytest.Config) -> bool:
    source = path.read_text(encoding="utf-8")
    in_folder = path.relative_to(config.rootpath).as_posix().startswith(PROCESS_FOLDERS)
    is_marked = re.search(r"^pytestmark = .*mark\.(integration|java|slow)", source, re.MULTILINE)
    return bool(in_folder or is_marked) and "mark.smoke" not in source


def _has_only_quick_tests(path: Path, config: pytest.Config) -> bool:
    is_unit = path.is_relative_to(config.rootpath / "tests" / "unit")
    return is_unit and not re.search(r"mark\.(integration|java|slow)", path.read_text(encoding="utf-8"))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Each worker starts collecting at another folder. In a new checkout a file is then compiled by one worker, and
    the other workers read the cached result."""
    report = yield
    worker = getattr(collector.config, "workerinput", None)
    tests = collector.config.rootpath / "tests"
    if worker is not None and collector.path in (tests / "unit", tests / "integration", tests / "interop"):
        start = len(report.result) * int(worker["workerid"].removeprefix("gw")) // worker["workercount"]
        report.result = report.result[start:] + report.result[:start]
    return report


def pytest_itemcollected(item: pytest.Item) -> None:
    if "xdist_group" not in _marks(item):  # one worker runs the whole file, so the file's fixtures start once
        item.add_marker(pytest.mark.xdist_group(_file(item)))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    stages = _selected_stages(config)
    for path in {item.path for item in items if _stage(item) != "quick"}:
        if _has_only_quick_tests(path, config):
            raise pytest.UsageError(f"{path} has a test that no stage would run: write the test's mark in that file")
    config.hook.pytest_deselected(items=[item for item in items if _stage(item) not in stages])
    items[:] = [item for item in items if _stage(item) in stages]
    items.sort(key=_order)


def _order(item: pytest.Item) -> tuple[bool, list[str]]:
    """Return a sort key that gives all workers the same order, at whichever folder they started.

    Unit tests are sorted by file name, which mixes the folders. Tests that wait for a timeout are mostly in `admin`,
    `cli` and `client`, and the cores would be idle while all workers run those folders."""
    file = _file(item)
    place = ["tests", "unit", item.path.name, file] if file.startswith("tests/unit/") else file.split("/")[:3]
    return file not in LONGEST_FILES, place


def _stage(item: pytest.Item) -> str:
    marks = _marks(item)
    if _release_pattern(item.config.rootpath).match(item.nodeid):
        return "release"
    if "java" in marks or (item.nodeid.startswith("tests/interop/") and "smoke" not in marks):
        return "interop"
    if "slow" in marks or (_may_start_processes(item) and "smoke" not in marks):
        return "integration"
    return "quick"


@cache
def _release_pattern(root: Path) -> re.Pattern[str]:
    """Return a pattern for the ids of the tests in the stage `release`."""
    lines = (root / "tests" / "release_stage.txt").read_text(encoding="utf-8").splitlines()
    entries = (re.escape(line).replace(r"\*", ".*") for line in lines if line and not line.startswith("#"))
    return re.compile(f"tests/(?:{'|'.join(entries)})")


def _may_start_processes(item: pytest.Item) -> bool:
    return item.nodeid.startswith(PROCESS_FOLDERS) or bool(_marks(item) & {"integration", "java", "smoke"})


def _file(item: pytest.Item) -> str:
    return item.nodeid.partition("::")[0]


def _marks(item: pytest.Item) -> set[str]:
    return {mark.name for mark in item.iter_markers()}


def _record_process_start(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("subprocess.Popen", "os.posix_spawn", "os.system"):
        _started_programs.append(os.fsdecode(arguments[0]))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    _started_programs.clear()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    yield
    if _started_programs and not _may_start_processes(item):
        pytest.fail(f"the test started {_started_programs[0]}: move the test to tests/integration", pytrace=False)
