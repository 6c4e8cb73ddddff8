"""A pytest plugin: `--duty-coverage` prints the branch coverage of the administration's main folders.

Tracing slows all Python code, so only the tests of these folders are traced. The figures are therefore lower bounds.
"""

from pathlib import Path

import pytest

FOLDERS = ("topics", "configs", "moves", "compaction", "acls", "quotas", "users", "groups", "effects", "changes")
FOLDERS += ("lag", "journal", "partitions", "copying", "state")
TRACED_TESTS = ("tests/integration/admin/", *(f"tests/unit/admin/{folder}/" for folder in FOLDERS))


def pytest_addoption(parser):
    parser.getgroup("logctl").addoption(
        "--duty-coverage", action="store_true", help="print the branch coverage of the main folders of logctl/admin"
    )


def pytest_configure(config):
    if config.option.duty_coverage:
        config.pluginmanager.register(DutyCoverage(config.rootpath / "logctl" / "admin"))


class DutyCoverage:
    def __init__(self, admin: Path):
        from coverage import Coverage

        self._folders = [admin / folder for folder in FOLDERS]
        self._coverage = Coverage(data_file=None, branch=True, include=[f"{folder}/*" for folder in self._folders])
        self._coverage.set_option("run:disable_warnings", ["no-data-collected"])

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item):
        if not item.nodeid.startswith(TRACED_TESTS):
            return (yield)
        with self._coverage.collect():
            return (yield)

    def pytest_sessionfinish(self, session):
        if hasattr(session.config, "workeroutput"):
            data = self._coverage.get_data()
            session.config.workeroutput["arcs"] = {file: data.arcs(file) for file in data.measured_files()}

    def pytest_testnodedown(self, node):
        self._coverage.get_data().add_arcs(getattr(node, "workeroutput", {}).get("arcs", {}))

    def pytest_terminal_summary(self, terminalreporter, config):
        if hasattr(config, "workeroutput"):
            return
        terminalreporter.section("branch coverage")
        self._coverage.get_data().add_arcs({})  # branches are counted even if no test was traced
        for folder in self._folders:
            lines = [line for file in folder.rglob("*.py") for line in self._coverage.branch_stats(str(file)).values()]
            total, taken = map(sum, zip(*lines, strict=True))
            terminalreporter.write_line(f"{taken / total:4.0%} {taken:4} of {total:4} logctl/admin/{folder.name}")
