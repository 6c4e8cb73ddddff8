"""The records of a topic in the dashboard, on a real node."""

from __future__ import annotations

import json

import pytest
from support.clients.filled_topics import fill
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.common.errors import UsageError
from logctl.tui.records.record_address import parse_address

LARGEST_BYTES = 20 << 20


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    settings = {"message.max.bytes": str(LARGEST_BYTES)}
    with running_node(tmp_path_factory.mktemp("node"), settings) as running:
        orders = [(b"order-%d" % n, b'{"id": %d, "card": "4111-%d", "state": "paid"}' % (n, n)) for n in range(3000)]
        fill(running.address, "orders", orders, partitions=3, headers=[("trace", b"t1")])
        yield running


def test_it_opens_on_the_last_records(node):
    with dashboard(node.address, "messages", "orders") as dash:
        screen = dash.wait_for("newest records shown")
        assert "order-2999" in screen
        assert '{"id": 2999, "card": "4111-2999", "state": "paid' in screen
        assert "trace=t1" in screen
        assert "2023-11-14T23:03:19.000Z" in screen


def test_it_fits_a_small_terminal(node):
    with dashboard(node.address, "messages", "orders", size=(80, 24)) as dash:
        screen = dash.wait_for("newest records shown")
        assert "order-2999" in screen
        assert '{"id": 2999' in screen


def test_older_and_newer_pages(node):
    with dashboard(node.address, "messages", "orders:1") as dash:
        dash.wait_for("newest records shown")
        dash.press("O")
        dash.wait_for("oldest records shown; press N for newer ones")
        dash.press("N")
        dash.wait_for("newest records shown")
        dash.wait_for("order-1141 ")


@pytest.mark.parametrize(
    ("position", "first"),
    [("beginning", "order-0 "), ("500", "order-1500 "), ("2023-11-14T22:30:00Z", "order-1000 "), ("-9", "order-2999 ")],
)
def test_going_to_a_position(node, position, first):
    with dashboard(node.address, "messages", "orders") as dash:
        dash.wait_for("newest records shown")
        dash.press("t")
        dash.wait_for("Read from")
        dash.type(position)
        dash.press("enter")
        dash.wait_for(first)


def test_an_offset_opens_with_the_cursor_on_its_record(node):
    with dashboard(node.address, "records", "orders:1@400", size=(80, 24)) as dash:
        dash.wait_for("order-1192 ")
        assert "order-1192 " in dash.wait_for("order-1201 ")
        assert dash.app.table.current["name"] == "1:400"


def test_an_offset_without_a_record_opens_the_nearest_record_and_gives_the_reason(node):
    records = [(b"%d" % min(n, 20), b"v%d" % n) for n in range(60)]
    fill(node.address, "gaps", records, cleanup_policy="compact,delete", retention_ms="-1")
    for command in ("compact trigger gaps --wait", "topic trim gaps:0 --before-offset 10"):
        assert run_command(*command.split(), "-y", "-b", node.address).code == 0
    for offset, name, notice in [
        (5, "0:10", "offset 5 was deleted; next offset: 10"),
        (30, "0:59", "offset 30 was compacted away, aborted, or is a transaction marker"),
        (60, "0:59", "offset 60 is not written or not committed yet"),
    ]:
        with dashboard(node.address, "messages", f"gaps:0@{offset}", size=(80, 24)) as dash:
            dash.wait_for(notice)
            assert dash.app.table.current["name"] == name


@pytest.mark.parametrize("address", ["orders@5", "orders:x", "orders:1@", "orders:1@-4", f"orders:1@{1 << 63}"])
def test_a_malformed_address_is_refused(address):
    with pytest.raises(UsageError):
        parse_address(address)


def test_a_position_that_is_none_is_named_while_it_is_typed(node):
    with dashboard(node.address, "messages", "orders") as dash:
        dash.press("t")
        dash.wait_for("Read from")
        dash.type("noon")
        dash.wait_for("'noon' is not a position in a partition")


def test_a_search_looks_at_the_whole_topic(node):
    with dashboard(node.address, "messages", "orders") as dash:
        dash.wait_for("newest records shown")
        dash.press("slash")
        dash.type("$.id=17")
        screen = dash.wait_for("searched all 3,000 records in 3 partitions")
        assert "1 match " in screen
        dash.wait_for("order-17 ")
        dash.press("escape")
        dash.wait_for("order-2999")


def test_an_expression_that_is_wrong_is_named_while_it_is_typed(node):
    with dashboard(node.address, "messages", "orders") as dash:
        dash.wait_for("newest records shown")
        dash.press("slash")
        dash.type("value~(")
        dash.wait_for("'(' is not a regular expression")


def test_new_records_are_followed(node):
    fill(node.address, "followed", [(None, b"first")])
    with dashboard(node.address, "messages", "followed") as dash:
        dash.wait_for("all records")
        dash.press("f")
        dash.wait_for("following new records")
        fill(node.address, "followed", [(None, b"second")])
        dash.wait_for("second")
        dash.press("f")
        dash.wait_until_gone("following new records")


def test_what_is_masked_is_neither_shown_nor_found_nor_exported(node, tmp_path):
    path = tmp_path / "orders.jsonl"
    with dashboard(node.address, "messages", "orders", properties=["logctl.mask=value:$.card"]) as dash:
        dash.wait_for("masked: value:$.card")
        screen = dash.wait_for("2999")
        assert "4111-" not in screen
        assert '"card":"***"' in screen
        dash.press("ctrl+e")
        dash.wait_for("Export")
        dash.press("ctrl+u")
        dash.type(str(path))
        dash.press("enter")
        dash.wait_for("records to")
        dash.press("enter")
        assert "4111-" not in dash.wait_for('  "card": "***"')
        dash.press("escape", "slash")
        dash.type("4111-17")
        assert "0 matches" in dash.wait_for("searched all 3,000 records in 3 partitions")
    assert all(json.loads(json.loads(line)["value"])["card"] == "***" for line in path.read_text().splitlines())


def test_a_file_is_replaced_only_when_that_is_confirmed(node, tmp_path):
    path = tmp_path / "kept.jsonl"
    path.write_text("kept")
    with dashboard(node.address, "messages", "orders") as dash:
        dash.wait_for("newest records shown")
        dash.press("space", "ctrl+e")
        dash.wait_for("Export 1 marked record")
        dash.press("ctrl+u")
        dash.type(str(path))
        dash.press("enter")
        dash.wait_for("the export file exists; press enter again to replace it")
        assert path.read_text() == "kept"
        dash.press("enter")
        dash.wait_for("wrote 1 record to")
    [line] = path.read_text().splitlines()
    assert json.loads(line)["key"] == "order-2999"


def test_a_record_in_its_forms(node):
    fill(node.address, "forms", [((5).to_bytes(8, "big"), b'{"a": [1, 2]}')])
    with dashboard(node.address, "messages", "forms", size=(80, 24)) as dash:
        dash.wait_for("all records")
        dash.press("enter")
        dash.wait_for("[auto]")
        assert '"a": [' in dash.wait_for("13 B, json")
        dash.press("4")
        dash.wait_for('00000000 7b 22 61 22 3a 20 5b 31 2c 20 32 5d 7d          {"a": [1, 2]}')
        dash.press("tab", "5")
        dash.wait_for("long    5")


def test_a_copy_is_written_after_a_preview(node):
    with dashboard(node.address, "messages", "orders") as dash:
        dash.wait_for("newest records shown")
        dash.press("K")
        dash.wait_for("Write a copy of orders")
        dash.press("ctrl+u")
        dash.type("copies")
        fill(node.address, "copies", [])
        dash.press("enter")
        dash.wait_for("to topic copies")
        dash.press("y")
        dash.wait_for("wrote record copies:0@0")
    with dashboard(node.address, "messages", "copies") as dash:
        dash.wait_for("order-2999")


def test_a_read_only_context_browses_and_writes_no_copy(node):
    with dashboard(node.address, "messages", "orders", read_only=True) as dash:
        dash.wait_for("order-2999")
        dash.press("K")
        dash.wait_for("Copy record to a topic: the dashboard was started with --read-only")


def open_large_records(node):
    """Returns the screen of the record of 10 MB, and the longest stall for tests/bench/dash_large_records.py."""
    large = [(b"%d" % size, b'{"text": "' + b"\xc3\xa4" * (size // 2) + b'"}') for size in (1_000_000, 10_000_000)]
    fill(node.address, "large", [*large, (b"small", b"s")], max_message_bytes=str(LARGEST_BYTES))
    with dashboard(node.address, "messages", "large") as dash:
        dash.wait_for("all records")
        dash.stall_ms = 0.0
        dash.press("up", "enter")
        screen = dash.wait_for("showing the first")
        dash.press("left")
        dash.wait_for("large:0@0")
        dash.wait_for("json")
        dash.press("pagedown", "end")
        return screen, dash.stall_ms


def test_a_large_record_is_shown_up_to_a_limit(node):
    screen, _ = open_large_records(node)
    assert "showing the first 1,024 of 9,766 KiB; export the record to see all" in screen


def test_text_of_a_record_stays_text_and_columns_stay_in_place(node):
    hostile = [b"\x1b[31mred\x1b]0;title\x07", b"[bold]markup[/bold]"]
    hostile += ["漢字 e\u0301 😀".encode(), "\u202eright".encode()]
    fill(node.address, "hostile", [(value, value) for value in hostile], headers=[("end", b"|")])
    with dashboard(node.address, "messages", "hostile") as dash:
        screen = dash.wait_for("all records")
        assert "\\x1b[31mred" in screen
        assert "[bold]markup[/bold]" in screen
        assert "\\u202eright" in screen
        from rich.cells import cell_len

        dash.press("v")
        screen = dash.wait_until_gone("headers")
        ends = {cell_len(line[: line.index("end=|")]) for line in screen.splitlines() if "end=|" in line}
        assert len(ends) == 1
