"""The addresses that an inventory gives a client."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.inventory_addresses import client_addresses
from logctl.admin.contexts.target import ClusterTarget, recorded_target
from logctl.client.connection.client import parse_addresses

TWO = ["CONTROLLER://:9093", "INTERNAL://:9094", "INSIDE://:1000", "SSL://0.0.0.0:2000", "OUTSIDE://:3000"]


@pytest.mark.parametrize(
    ("fields", "bootstrap", "protocol", "expected"),
    [
        ({}, "balancer:443", "PLAINTEXT", "a:9092,b:9092"),
        ({}, "a:19092", "PLAINTEXT", "a:19092,b:19092"),
        ({"listeners": TWO}, "balancer:443", "PLAINTEXT", "a:1000,b:1000"),
        ({"listeners": TWO}, "balancer:443", "SSL", "a:2000,b:2000"),
        ({"listeners": TWO}, "a:3000", "SSL", "a:3000,b:3000"),
        ({"listeners": TWO, "settings": {"advertised.listeners": "INSIDE://[::1]:7"}}, "c:1", "PLAINTEXT", "[::1]:7"),
        ({"settings": {"listeners": "INSIDE://:${env:PORT}"}}, "c:1", "PLAINTEXT", "a:9092,b:9092"),
    ],
)
def test_each_broker_is_asked_at_the_listener_of_the_context(fields, bootstrap, protocol, expected) -> None:
    nodes = {"a": {"node_id": "1"}, "b": {"node_id": "2"}, "c0": {"node_id": "3", "roles": ["controller"]}, "jump": {}}
    context = Context("prod", node_defaults=fields, nodes=nodes)
    assert client_addresses(context, parse_addresses(bootstrap), protocol) == parse_addresses(expected)


@pytest.mark.parametrize(("brokers", "expected"), [("b:2,a:1", "a:1,b:2"), ("", "a:1")])
def test_a_recorded_change_is_continued_at_any_recorded_broker(brokers: str, expected: str) -> None:
    record = SimpleNamespace(context=None, command_config=None, bootstrap="a:1", brokers=brokers)
    assert recorded_target(ClusterTarget(), record).bootstrap == expected
