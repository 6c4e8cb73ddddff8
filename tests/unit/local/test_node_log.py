"""The node's log: one sentence a line, whatever text is in it and however many there are."""

from __future__ import annotations

import io
import json

from logctl.common.process_log import LINES_PER_SECOND, ProcessLog


def test_an_entry_is_a_line_with_its_time_and_kind() -> None:
    out = io.StringIO()
    ProcessLog(out, clock=lambda: 1_700_000_000.25).log_event("topic", "Created orders")
    assert out.getvalue() == "2023-11-14T22:13:20.250Z topic       Created orders\n"


def test_as_json_an_entry_carries_facts() -> None:
    out = io.StringIO()
    ProcessLog(out, "json", clock=lambda: 1_700_000_000.25).log_event("ready", "Ready", addresses=["127.0.0.1:9092"])
    assert json.loads(out.getvalue()) == {
        "time": "2023-11-14T22:13:20.250Z",
        "kind": "ready",
        "message": "Ready",
        "addresses": ["127.0.0.1:9092"],
    }


def test_text_from_a_peer_stays_on_its_line() -> None:
    out = io.StringIO()
    ProcessLog(out).log_event("connection", "client \x1b[2J\r\nforged entry")
    assert out.getvalue().count("\n") == 1
    assert "\x1b" not in out.getvalue()
    assert "\\x1b[2J\\r\\nforged entry" in out.getvalue()


def test_repeated_entries_are_counted_instead_of_written() -> None:
    out, now = io.StringIO(), [100.0]
    node_log = ProcessLog(out, clock=lambda: now[0])
    for _ in range(500):
        node_log.log_event("limits", "Refused a connection")
    node_log.log_event("topic", "Created orders")
    now[0] = 101.0
    node_log.log_event("limits", "Refused a connection")
    lines = out.getvalue().splitlines()
    assert len(lines) == LINES_PER_SECOND + 3
    assert "Created orders" in lines[LINES_PER_SECOND]
    assert f"{500 - LINES_PER_SECOND} more log entries of the kind 'limits' were left out" in lines[-2]


def test_recovery_entries_are_exempt_from_the_rate_limit() -> None:
    out = io.StringIO()
    node_log = ProcessLog(out, clock=lambda: 100.0)
    for partition in range(2 * LINES_PER_SECOND):
        node_log.log_event("recovery", f"orders-{partition} has lost data")
    assert out.getvalue().count("has lost data") == 2 * LINES_PER_SECOND


def test_a_closed_pipe_does_not_stop_the_node() -> None:
    out = io.StringIO()
    out.close()
    ProcessLog(out).log_event("topic", "Created orders")
