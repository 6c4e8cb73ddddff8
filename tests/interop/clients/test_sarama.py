"""Sarama, a client for Go. It leaves the max timestamp of its batches at -1, for the broker to fill in."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Callable
from typing import Any

import pytest
from support.clients.go import sarama_program
from support.clients.librdkafka import Librdkafka

from logctl.wire.compression import NAMES

pytestmark = pytest.mark.xdist_group("sarama")

BASE_MS = int(time.time() * 1000) - 60_000
RECORDS = [{"key": f"k{number}", "value": "é" * number, "timestamp": BASE_MS + 100 * number} for number in range(20)]

Sarama = Callable[..., Any]


@pytest.fixture(scope="module")
def sarama() -> Sarama:
    """Runs `go/main.go` with RECORDS as its input."""
    program = sarama_program()

    def run(*arguments: str) -> Any:
        output = subprocess.check_output([program, *arguments], input=json.dumps(RECORDS).encode(), timeout=90)
        return json.loads(output or "null")

    return run


@pytest.mark.parametrize("codec", NAMES)
def test_its_records_are_found_by_their_time(sarama: Sarama, bootstrap: str, topic: str, codec: str) -> None:
    sarama(bootstrap, "produce", topic, codec)
    found = [Librdkafka().offset_at(bootstrap, topic, 0, BASE_MS + ms) for ms in (0, 701, 1900, 1901)]
    assert found == [0, 8, 19, None]


def test_a_group_reads_the_records_and_continues_at_its_commit(sarama: Sarama, bootstrap: str, topic: str) -> None:
    sarama(bootstrap, "produce", topic, "lz4")
    assert sarama(bootstrap, "consume", topic, "12") == RECORDS[:12]
    assert sarama(bootstrap, "consume", topic, "8") == RECORDS[12:]
