from __future__ import annotations

import itertools
from collections.abc import Iterator

import pytest
from support.clusters.engines import Node, started
from support.clusters.registry_process import NODE_SETTINGS

_numbers = itertools.count()


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, pytestconfig: pytest.Config) -> Iterator[Node]:
    """A logctl node, or Apache Kafka with `--engine apache`."""
    engine = "apache" if pytestconfig.getoption("--engine") == "apache" else "logctl"
    with started(engine, tmp_path_factory.mktemp("node"), NODE_SETTINGS) as running:
        yield running


@pytest.fixture
def topic() -> str:
    return f"schemas-{next(_numbers)}"
