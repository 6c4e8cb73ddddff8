"""The pytest plugin: a Kafka broker as a fixture.

    def test_orders_are_read(kafka_node, kafka_topic):
        producer = Producer({"bootstrap.servers": kafka_node.bootstrap_servers})
        ...

`kafka_node` (per session; with pytest-xdist one for each worker) is a running `logctl.embedded.Node`. `kafka_topic` is
the name of a new topic, which is deleted after the test; the marker configures it:

    @pytest.mark.kafka_topic(partitions=3, configs={"cleanup.policy": "compact"})

Settings of the node come from the ini option `kafka_settings` (one NAME=VALUE a line) and from `--kafka-setting`;
`kafka_mode` or `--kafka-mode` selects a process or a thread. For anything else, override the fixture `kafka_node`.

`schema_registry` is an empty `logctl.embedded.SchemaRegistry` for one test. `kafka_admin` is a `logctl.api.Connection`
to `kafka_node`.

pytest loads this file in every session of an environment that has logctl, so everything else is imported by the
fixtures.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

import pytest

if TYPE_CHECKING:
    from logctl.api import Connection
    from logctl.embedded import Node, SchemaRegistry

_NAME_LENGTH: Final = 200
_numbers = itertools.count(1)


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("kafka", "options of logctl's Kafka test fixtures")
    group.addoption(
        "--kafka-setting",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="broker setting for the pytest fixture kafka_node; can be repeated",
    )
    group.addoption(
        "--kafka-mode",
        choices=("process", "thread"),
        help="run the kafka_node fixture's broker in a separate process or in a thread (default: process)",
    )
    parser.addini(
        "kafka_settings",
        "broker settings for the pytest fixture kafka_node, one NAME=VALUE per line",
        type="linelist",
        default=[],
    )
    parser.addini(
        "kafka_mode", "where the pytest fixture kafka_node runs its broker: process or thread", default="process"
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "kafka_topic(partitions=1, configs={}): mark a test to set the partition count and configs of the topic "
        "that the kafka_topic fixture creates",
    )


@pytest.fixture(scope="session")
def kafka_node(pytestconfig: pytest.Config) -> Iterator[Node]:
    """A Kafka broker for the session: `.bootstrap_servers`, `.create_topic()`, `.reset()`."""
    from logctl.embedded import Node

    mode = pytestconfig.getoption("--kafka-mode") or pytestconfig.getini("kafka_mode")
    with Node(mode=mode, settings=_settings(pytestconfig)) as node:
        yield node


@pytest.fixture
def kafka_topic(request: pytest.FixtureRequest, kafka_node: Node) -> Iterator[str]:
    """The name of a new topic, with one partition unless the marker `kafka_topic` says otherwise."""
    marker = request.node.get_closest_marker("kafka_topic")
    wanted = dict(marker.kwargs) if marker is not None else {}
    name = kafka_node.create_topic(_topic_name(request.node.name), **wanted)
    yield name
    _delete(kafka_node, name)


@pytest.fixture
def kafka_admin(
    kafka_node: Node, monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Connection]:
    """A `logctl.api` connection to `kafka_node`. During the test, logctl's default cluster is that node, and
    XDG_STATE_HOME, which holds the journal, is a temporary folder."""
    from logctl.api import connect

    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("logctl-state")))
    monkeypatch.setenv("LOGCTL_BOOTSTRAP_SERVER", kafka_node.bootstrap_servers)
    monkeypatch.delenv("LOGCTL_CONTEXT", raising=False)
    with connect() as connection:
        yield connection


@pytest.fixture
def schema_registry() -> Iterator[SchemaRegistry]:
    """An empty schema registry for this test, at `.url`."""
    from logctl.embedded import SchemaRegistry

    with SchemaRegistry() as registry:
        yield registry


def _delete(node: Node, name: str) -> None:
    """Delete the topic, unless the test has deleted it, or reset or stopped the node."""
    from logctl.common.errors import OperationFailed

    if not node.is_running:
        return
    try:
        node.delete_topic(name)
    except OperationFailed as failure:
        if failure.kafka_name != "UNKNOWN_TOPIC_OR_PARTITION":
            raise


def _topic_name(test: str) -> str:
    legal = re.sub(r"[^a-zA-Z0-9_-]+", "-", test)[:_NAME_LENGTH].strip("-")
    return f"{legal or 'test'}-{next(_numbers)}"


def _settings(config: pytest.Config) -> dict[str, str]:
    pairs = [*config.getini("kafka_settings"), *config.getoption("--kafka-setting")]
    settings = {}
    for pair in pairs:
        name, equals, value = pair.partition("=")
        if not equals:
            raise pytest.UsageError(f"the kafka_node setting {pair!r} must have the form NAME=VALUE")
        settings[name.strip()] = value.strip()
    return settings
