"""The levels of a running node's loggers: who may change them, and what is refused."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from support.fakes.assembled import Assembled
from support.fakes.configs import APPEND, DELETE, LOGGER, SET, TOPIC, change, config, create, replace

import logctl.engine
from logctl.engine.broker.log_levels import LOGGERS, LogLevels
from logctl.wire import errors
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)


@pytest.fixture
def node(tmp_path: Path) -> Assembled:
    return Assembled(tmp_path)


def level(node: Assembled, logger: str) -> str | None:
    return config(node, LOGGER, "1", logger).value


def test_a_logger_follows_root_unless_it_has_a_level_of_its_own(node: Assembled) -> None:
    assert change(node, LOGGER, "1", ("root", SET, "ERROR"), ("tier", SET, "DEBUG"))[0] == errors.NONE
    assert (level(node, "tier"), level(node, "quorum")) == ("DEBUG", "ERROR")
    assert change(node, LOGGER, "1", ("tier", DELETE, None))[0] == errors.NONE
    assert level(node, "tier") == "ERROR"


@pytest.mark.parametrize(
    ("node_id", "wrong", "code"),
    [
        ("2", ("tier", SET, "WARN"), errors.INVALID_REQUEST),
        ("1", ("kafka.log", SET, "WARN"), errors.INVALID_CONFIG),
        ("1", ("tier", SET, "warn"), errors.INVALID_CONFIG),
        ("1", ("tier", SET, None), errors.INVALID_REQUEST),
        ("1", ("tier", APPEND, "WARN"), errors.INVALID_REQUEST),
        ("1", ("root", DELETE, None), errors.INVALID_REQUEST),
        ("1", ("disk", SET, "WARN"), errors.INVALID_REQUEST),
    ],
)
def test_a_wrong_change_refuses_the_whole_resource(node: Assembled, node_id: str, wrong: tuple, code: int) -> None:
    assert change(node, LOGGER, node_id, ("disk", SET, "FATAL"), wrong)[0] == code
    assert level(node, "disk") == "INFO"


def test_the_older_request_is_refused(node: Assembled) -> None:
    assert replace(node, LOGGER, "1", {"root": "WARN"}) == errors.INVALID_REQUEST


@pytest.mark.parametrize(("validate_only", "values"), [(False, ("WARN", "7")), (True, ("INFO", "604800000"))])
def test_a_request_may_change_a_logger_and_a_topic(node: Assembled, validate_only: bool, values: tuple) -> None:
    create(node, "orders")
    resources = [
        AlterConfigsResource(TOPIC, "orders", [AlterableConfig("retention.ms", SET, "7")]),
        AlterConfigsResource(LOGGER, "1", [AlterableConfig("root", SET, "WARN")]),
    ]
    answer = node.ask(IncrementalAlterConfigsRequest(resources, validate_only), 1)
    assert {part.resource_name: part.error_code for part in answer.responses} == {"orders": 0, "1": 0}
    assert (level(node, "root"), config(node, TOPIC, "orders", "retention.ms").value) == values


def test_a_level_hides_the_kinds_below_it_but_never_its_own_change() -> None:
    kinds: list[str] = []
    levels = LogLevels(lambda kind, message: kinds.append(kind))
    for root in ("INFO", "WARN", "FATAL"):
        levels.change("root", root, "User:ann")
        for kind in ("traffic", "topic", "tier", "disk"):
            levels.log_event(kind, "")
    assert kinds == ["settings", "topic", "tier", "disk", "settings", "tier", "disk", "settings"]


def test_every_kind_that_the_engine_writes_has_a_logger() -> None:
    files = (path for path in Path(logctl.engine.__file__).parent.rglob("*.py") if "simulation" not in path.parts)
    first_argument = re.compile(r'(?:log_event\(|log_event, )\s*"([^"]+)"[,)]')
    kinds = {kind for path in files for kind in first_argument.findall(path.read_text())}
    assert kinds - set(LOGGERS) == {"request", "authorization", "failed"}
    assert {"groups", "transactions"} < set(LOGGERS), "the coordinators log under the name of their content"
