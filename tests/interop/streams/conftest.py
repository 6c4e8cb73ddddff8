"""A node for the tests of stream processing: logctl, unless `--engine`, `on_both` or `clusters` names Apache Kafka."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from support.clients.shop import NODE_SETTINGS
from support.clusters.engines import ENGINES, started


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "engine" in metafunc.fixturenames:
        marker = metafunc.definition.get_closest_marker
        chosen = metafunc.config.getoption("--engine") or ("both" if marker("on_both") else "logctl")
        engines = ENGINES if chosen == "both" else (chosen,)
        metafunc.parametrize("engine", marker("clusters").args if marker("clusters") else engines, scope="module")


@pytest.fixture(scope="module")
def bootstrap(engine: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with started(engine, tmp_path_factory.mktemp(engine), NODE_SETTINGS) as node:
        yield node.address
