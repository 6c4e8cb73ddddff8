"""A socket that kafka-python drops is closed without a warning, and no other socket is."""

from __future__ import annotations

import gc
import socket
import warnings
from collections.abc import Callable

from kafka.net.inet import KafkaNetSocket


def warnings_after_dropping(create: Callable[..., socket.socket]) -> list[type[Warning]]:
    with socket.create_server(("127.0.0.1", 0)) as server, warnings.catch_warnings(record=True) as seen:
        warnings.simplefilter("always")
        cycle: list[object] = [dropped := create(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)]
        cycle.append(cycle)
        dropped.connect(server.getsockname())
        port = dropped.getsockname()[1]
        del cycle, dropped
        gc.collect()
        with server.accept()[0] as peer:
            assert peer.recv(1) == b""
    return [warning.category for warning in seen if f", {port})" in str(warning.message)]


def test_a_socket_of_kafka_python_causes_no_warning() -> None:
    assert warnings_after_dropping(KafkaNetSocket().socket) == []


def test_any_other_socket_causes_a_warning() -> None:
    assert warnings_after_dropping(socket.socket) == [ResourceWarning]
