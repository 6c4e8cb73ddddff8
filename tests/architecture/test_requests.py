"""Only the client and the engine build Kafka requests, and the client builds each admin request in one function."""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

import logctl
from logctl.wire.api import BY_NAME

PACKAGE = Path(logctl.__file__).parent
APIS = {f"{name}Request": name for name in BY_NAME}
BY_TABLE = "a request from the table of APIs"

OPENING_A_CONNECTION = {
    BY_TABLE: "wire/connection.py",
    "SaslHandshake": "security/sasl/exchange.py",
    "SaslAuthenticate": "security/sasl/exchange.py",
}
NOT_ADMIN = {
    *("Produce", "Fetch", "OffsetForLeaderEpoch", "InitProducerId", "AddPartitionsToTxn"),
    *("JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup", "ConsumerGroupHeartbeat"),
    *("ShareGroupHeartbeat", "ShareFetch", "ShareAcknowledge"),
}
"""The requests of producers, consumers and group members."""


def requests_in(source: str) -> set[tuple[str, str]]:
    """The API and the outermost function of each use of a request class as a value. Annotations do not count."""
    tree = ast.parse(source)
    imports = (node for node in ast.walk(tree) if isinstance(node, ast.ImportFrom))
    names = {alias.asname or alias.name: alias.name for node in imports for alias in node.names}

    def uses(node: ast.AST, function: str) -> Iterator[tuple[str, str]]:
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef() if not function:
                function = f"{node.name}:{node.lineno}"
            case ast.Name(id=name) if names.get(name) in APIS:
                yield APIS[names[name]], function
            case ast.Attribute(attr=name) if name in APIS:
                yield APIS[name], function
            case ast.Call(func=ast.Attribute(attr="request", value=ast.Subscript(value=ast.Name("API" | "BY_NAME")))):
                yield BY_TABLE, function
        annotations = getattr(node, "annotation", None), getattr(node, "returns", None)
        for child in ast.iter_child_nodes(node):
            if child not in annotations:
                yield from uses(child, function)

    return set(uses(tree, ""))


@cache
def builders() -> dict[str, set[tuple[str, str]]]:
    """By API: the file and the function of each use outside the engine."""
    places = defaultdict(set)
    for path in PACKAGE.rglob("*.py"):
        name, source = path.relative_to(PACKAGE).as_posix(), path.read_text()
        if not name.startswith("engine/") and ("wire.messages" in source or "].request(" in source):
            for api, function in requests_in(source):
                places[api].add((name, function))
    return places


@pytest.mark.slow
def test_no_request_is_built_outside_the_client_and_the_engine() -> None:
    outside = {
        (api, path) for api, places in builders().items() for path, _ in places if not path.startswith("client/")
    }
    assert outside == set(OPENING_A_CONNECTION.items())


def test_each_admin_request_is_built_in_one_function() -> None:
    admin = {api: places for api, places in builders().items() if api not in {*NOT_ADMIN, *OPENING_A_CONNECTION}}
    assert "CreateTopics" in admin
    assert {api: places for api, places in admin.items() if len(places) > 1 or not min(places)[1]} == {}


@pytest.mark.parametrize(
    ("source", "apis"),
    [
        ("from logctl.wire.messages.fetch import FetchRequest\nFetchRequest()", {"Fetch"}),
        ("from logctl.wire.messages.produce import ProduceRequest as Request\nsend(Request)", {"Produce"}),
        ("from logctl.wire.messages import metadata as wire\nkinds = [wire.MetadataRequest]", {"Metadata"}),
        ("BY_NAME['Fetch'].request()", {BY_TABLE}),
        ("from logctl.wire.messages.fetch import FetchRequest\ndef size(request: FetchRequest): ...", set()),
    ],
    ids=["called", "renamed and passed", "of a module", "from the table", "annotation"],
)
def test_a_request_class_is_found_wherever_it_is_a_value(source: str, apis: set[str]) -> None:
    assert {api for api, _ in requests_in(source)} == apis
