"""`logctl up --with` chooses ports, and starts services side by side unless they need the registry at once."""

from __future__ import annotations

import socket
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.ports import free_port

from logctl.cli.local import folder_services
from logctl.cli.service import background
from logctl.local.services import LocalService


@pytest.mark.parametrize(
    ("services", "has_sql_state", "expected"),
    [
        ("registry,sql,metrics", False, "+registry +sql +metrics registry sql metrics"),
        ("registry,sql,metrics", True, "+registry registry +sql +metrics sql metrics"),
        ("registry,connect,metrics", False, "+registry registry +connect +metrics connect metrics"),
    ],
)
def test_order_of_starts_and_waits(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, services: str, has_sql_state: bool, expected: str
) -> None:
    events: list[str] = []

    @contextmanager
    def starting(words: Sequence[str], data: Path) -> Iterator[Callable[[float], LocalService]]:
        def wait(timeout_s: float) -> LocalService:
            events.append(words[0])
            return LocalService(words[0], words[0])

        events.append(f"+{words[0]}")
        yield wait

    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(background, "starting_service", starting)
    if has_sql_state:
        (tmp_path / "sql").mkdir()
    folder_services._start_services(tmp_path, folder_services.parse_services(services), defaultdict(list), 60.0, True)
    assert " ".join(events) == expected


def test_a_picked_port_is_kept_while_it_is_free(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ports: list[int] = []

    @contextmanager
    def starting(words: Sequence[str], data: Path) -> Iterator[Callable[[float], LocalService]]:
        ports.append(int(words[words.index("--port") + 1]) or free_port())
        yield lambda timeout_s: LocalService("metrics", "metrics", url=f"http://127.0.0.1:{ports[-1]}")

    def start(free_ports: bool = False) -> int:
        folder_services._start_services(tmp_path, {"metrics": None}, {"metrics": []}, 60.0, free_ports)
        return ports[-1]

    monkeypatch.setattr(background, "starting_service", starting)
    monkeypatch.setitem(folder_services.DEFAULT_PORTS, "metrics", default := free_port())
    with socket.create_server(("127.0.0.1", default)):
        assert start() != default
    assert start() == default
    picked = start(free_ports=True)
    assert start() == picked != default
    with socket.create_server(("127.0.0.1", picked)):
        other = start()
    assert start() == other not in (picked, default)
