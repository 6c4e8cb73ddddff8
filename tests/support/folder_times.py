"""A pytest plugin that adds the time of each test folder to the report of `--durations`."""

from __future__ import annotations

from collections import Counter

import pytest

_seconds: Counter[str] = Counter()


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    _seconds[report.nodeid.partition("::")[0].rpartition("/")[0]] += report.duration


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if config.option.durations is not None:
        terminalreporter.section("time per folder, summed over the workers")
        for folder, seconds in _seconds.most_common():
            terminalreporter.write_line(f"{seconds:6.0f}s {folder}")
