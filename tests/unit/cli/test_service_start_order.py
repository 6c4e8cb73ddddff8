"""`logctl up --with` starts services side by side, except those that need the registry at once."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest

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
    folder_services._start_services(tmp_path, folder_services.parse_services(services), 60.0, free_ports=True)
    assert " ".join(events) == expected
