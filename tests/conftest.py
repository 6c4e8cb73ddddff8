"""What every test may rely on: which engine to test, no skip that nobody meant, and a home of its own.

    pytest --engine apache    the client and peer tests against Apache Kafka instead of logctl ("both" for both)
    pytest --record-apache    ask Apache Kafka again for the answers that are recorded (support/recording.py)
    pytest --no-skips         a skipped test is a failure (continuous integration has everything a test needs)

XDG_STATE_HOME and XDG_CONFIG_HOME name folders that no other test uses and that do not exist before somebody makes
them: in the test's process and in those it starts. There, the volume of the temporary folder appears half full.
"""

from __future__ import annotations

import gc
import importlib
import itertools
import os
import signal
import sys
from collections.abc import Generator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import pytest
from hypothesis import HealthCheck, given, settings, strategies
from hypothesis.internal.conjecture import providers

from logctl.common.advice import selected_cluster

# Without bytecode files, each worker and each process that a test starts would compile all its imports.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

pytest.register_assert_rewrite("support.fixtures", "support.shared")
settings.register_profile("repeatable", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("repeatable")
# Hypothesis would parse every imported module for constants to try. That takes seconds in a new checkout, and a test's
# examples would depend on the tests that its worker has run before.
providers.is_local_module_file = lambda path: False

MEANT_TO_BE_SKIPPED: tuple[str, ...] = (
    "network namespaces need root",  # cables between nodes are cut everywhere, those of clients only here
    "a small disk needs the right to mount",
    "there are no network namespaces here",
)
"""Beginnings of the reasons that are accepted even with --no-skips; each comes with the excuse beside it."""


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("logctl")
    group.addoption("--engine", choices=("logctl", "apache", "both"), help="run the tests of clients on this engine")
    group.addoption("--record-apache", action="store_true", help="replace the recorded answers of Apache Kafka")
    group.addoption("--no-skips", action="store_true", help="a skip whose reason is not on the list is a failure")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "on_both: runs on a logctl node and on Apache Kafka unless --engine names one")
    config.addinivalue_line("markers", "apache_alone: checks a test's expectations; runs with --engine apache or both")
    config.addinivalue_line("markers", "needs(feature, ...): only for clients that do not lack these")
    config.addinivalue_line("markers", "clusters(name, ...): the test runs on these clusters only")
    config.addinivalue_line("markers", "judges(playbook, ...): checks the promises of these bundled playbooks")
    gc.set_threshold(50_000)
    # A shell starts background jobs with SIGINT ignored. The commands that tests stop with Ctrl-C would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    config.add_cleanup(_HOMES.cleanup)
    _use_new_home()
    _hide_free_space(Path(config.option.basetemp or _HOMES.name).absolute().parent)


def _hide_free_space(folder: Path) -> None:
    """Give the folder's volume a fixed size and usage, in this process and in the Python processes that it starts."""
    site = Path(__file__).parent / "support" / "site"
    os.environ["LOGCTL_TESTS_DEVICE"] = str(folder.stat().st_dev)
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (str(site), os.environ.get("PYTHONPATH"))))
    importlib.import_module("support.site.sitecustomize")


@given(strategies.none())
def _register_hypothesis_generator(_: None) -> None:
    """The first property of a process registers Hypothesis's random generator, and must run before `gc.freeze()`.

    Hypothesis warns if `gc.get_referrers` finds no reference to the generator, and that search skips frozen objects.
    On Python 3.14 the thread-local dictionary that holds the generator is frozen too.
    """


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Modules and test items stay until the end, and each full garbage collection would visit them for 0.4 s."""
    _register_hypothesis_generator()
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.getoption("--engine") not in ("apache", "both"):
        config.hook.pytest_deselected(items=[item for item in items if item.get_closest_marker("apache_alone")])
        items[:] = [item for item in items if not item.get_closest_marker("apache_alone")]


class Folder(pytest.Package):
    """A folder without `__init__.py` as a package, so that its shared clusters stop when a worker leaves the folder."""

    def setup(self) -> None:
        """There is no module to import."""


def pytest_collect_directory(path: Path, parent: pytest.Collector) -> Folder:
    return Folder.from_parent(parent, path=path)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    _use_new_home()
    selected_cluster.set(None)


_HOMES: Final = TemporaryDirectory(prefix="logctl-homes-")
_numbers = itertools.count()


def _use_new_home() -> None:
    home = Path(_HOMES.name, str(next(_numbers)))
    os.environ["XDG_STATE_HOME"] = str(home / "state")
    os.environ["XDG_CONFIG_HOME"] = str(home / "config")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    return _fail_unexpected_skip(item.config, (yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    return _fail_unexpected_skip(collector.config, (yield))


def _fail_unexpected_skip[Report: (pytest.TestReport, pytest.CollectReport)](
    config: pytest.Config, report: Report
) -> Report:
    if report.skipped and config.getoption("--no-skips") and not hasattr(report, "wasxfail"):
        reason = str(report.longrepr[2]) if isinstance(report.longrepr, tuple) else str(report.longrepr)
        reason = reason.removeprefix("Skipped: ")
        if not reason.startswith(MEANT_TO_BE_SKIPPED):
            report.outcome = "failed"
            report.longrepr = f"unexpected skip: {reason}"
    return report
