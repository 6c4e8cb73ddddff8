"""Apache's tools before a node of ours, or with --engine before one of Apache's."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from support.clients.tools import Shell, Tools, shared_tools
from support.clusters.engines import ENGINES, started

SETTINGS = {"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "3"}


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "shell" in metafunc.fixturenames:
        chosen = metafunc.config.getoption("--engine") or "logctl"
        metafunc.parametrize("shell", ENGINES if chosen == "both" else [chosen], indirect=True, scope="package")


@pytest.fixture(scope="package")
def tools() -> Tools:
    return shared_tools()


@pytest.fixture(scope="package")
def shell(request: pytest.FixtureRequest, tools: Tools, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    with started(request.param, tmp_path_factory.mktemp(f"scripts-{request.param}"), SETTINGS) as node:
        yield Shell(tools, node)
