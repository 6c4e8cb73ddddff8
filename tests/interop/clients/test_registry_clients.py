"""The registry clients of franz-go and kafkajs: schemas with references, and records exchanged with logctl."""

from __future__ import annotations

import json
import subprocess
from base64 import b64encode
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from support.clients import kafkajs
from support.clients.go import franz_program
from support.clusters.registry import RegistryClient, running_registry
from support.command_runner import run_command

pytestmark = pytest.mark.xdist_group("sarama")

VALUE = {"amount": {"cents": 99}}
CASES = {
    "AVRO": {
        "reference": "shop.Money",
        "part": '{"type":"record","name":"Money","namespace":"shop","fields":[{"name":"cents","type":"int"}]}',
        "schema": '{"type":"record","name":"Pay","namespace":"shop","fields":[{"name":"amount","type":"shop.Money"}]}',
        "payload": b64encode(b"\xc6\x01").decode(),
    },
    "JSON": {
        "reference": "money.json",
        "part": '{"$id":"money.json","type":"object","properties":{"cents":{"type":"integer"}}}',
        "schema": '{"type":"object","properties":{"amount":{"$ref":"money.json"}}}',
        "payload": b64encode(b'{"amount":{"cents":99}}').decode(),
    },
    "PROTOBUF": {
        "reference": "money.proto",
        "part": 'syntax = "proto3"; package shop; message Money { int32 cents = 1; }',
        "schema": 'syntax = "proto3"; package shop; import "money.proto"; message Pay { Money amount = 1; }',
        "payload": b64encode(b"\x0a\x02\x08\x63").decode(),
        "index": [0],
    },
}

Exchange = Callable[[list, str], tuple[int, Any]]


@pytest.fixture(scope="module")
def registry() -> Iterator[RegistryClient]:
    with running_registry() as running:
        yield running


@pytest.fixture
def exchange(registry: RegistryClient, bootstrap: str, topic: str) -> Exchange:
    """Has logctl decode a client's record, and the client decode logctl's. Returns the id and the client's result."""

    def record(*arguments: str, stdin: str = "") -> list[Any]:
        done = run_command("record", *arguments, "-b", bootstrap, stdin=stdin.encode())
        assert done.code == 0, done.err
        return [json.loads(line)["value"] for line in done.out.splitlines() if arguments[0] == "consume"]

    def run(command: list, schema_type: str) -> tuple[int, Any]:
        case = {**CASES[schema_type], "type": schema_type, "subject": f"{topic}-value", "value": VALUE}
        with subprocess.Popen(
            [*command, registry.url], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as client:
            print(json.dumps(case), file=client.stdin, flush=True)
            written = json.loads(client.stdout.readline())
            assert written["id"] == written["looked_up"]
            record(
                "produce", topic, "--json", stdin=json.dumps({"value": written["record"], "value_encoding": "base64"})
            )
            record("produce", topic, "--encode", "--registry", registry.url, stdin=json.dumps(VALUE))
            decoded = record("consume", topic, "--decode", "--registry", registry.url, "-o", "json")
            assert decoded == [VALUE, VALUE]
            encoded = record("consume", topic, "--value-format", "base64", "-o", "json")[1]
            return written["id"], json.loads(client.communicate(json.dumps(encoded) + "\n", timeout=90)[0])

    return run


@pytest.mark.parametrize("schema_type", CASES)
def test_franz_go(exchange: Exchange, topic: str, schema_type: str) -> None:
    schema_id, result = exchange([franz_program(), "registry"], schema_type)
    assert result["payload"] == CASES[schema_type]["payload"]
    assert (f"{topic}-value", schema_id) in [(entry["subject"], entry["id"]) for entry in result["referrers"]]


@pytest.mark.parametrize("schema_type", ["AVRO", "JSON"])
def test_kafkajs(exchange: Exchange, monkeypatch: pytest.MonkeyPatch, schema_type: str) -> None:
    """This client's Protobuf records lack the message indexes of Confluent's wire format."""
    monkeypatch.setenv("NODE_PATH", str(kafkajs.modules()))
    assert exchange(["node", kafkajs.HERE / "registry.js"], schema_type)[1] == VALUE
