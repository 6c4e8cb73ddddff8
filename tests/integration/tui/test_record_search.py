"""Searches in the dashboard name their range and their counts, in a terminal of 80x24."""

from __future__ import annotations

import json
import socket

import cbor2
import msgspec
import pytest
from support.clients.filled_topics import fill
from support.clusters.node import running_node
from support.dashboard import dashboard

SMALL = (80, 24)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        cities = (b"Austin", b"Boston", b"Denver", b"Dallas", b"Fresno")
        orders = [(b"order-%04d" % n, b'{"id": %d, "city": "%s"}' % (n, cities[n % 5])) for n in range(6000)]
        fill(running.address, "orders", orders, partitions=2)
        yield running


def title(screen):
    return next(line for line in screen.splitlines() if "╭" in line)


def sentences(screen):
    """The screen's text without frames and line breaks."""
    return " ".join(screen.replace("│", " ").split())


def test_a_search_from_a_time_names_its_range_and_one_key_searches_the_rest(node):
    with dashboard(node.address, "messages", "orders", size=SMALL) as dash:
        dash.wait_for("newest records shown")
        dash.burst("t", *"2023-11-14T23:36:40Z", "enter")
        dash.wait_for("order-5000")
        dash.burst("/", *"order-0017", "enter")
        screen = dash.wait_for("no record matches")
        assert "searched 1,000 of 6,000 from 2023-11-14T23:36Z" in title(screen)
        assert (
            "among 1,000 of 6,000 records from 2023-11-14T23:36Z in 2 partitions; press * to search the other 5,000"
            in sentences(screen)
        )
        dash.press("*")
        screen = dash.wait_for("searched all 6,000 records in 2 partitions")
        assert '{"id": 17,' in screen
        assert "1 match " in screen


def test_a_search_that_stops_at_a_full_page_says_so(node):
    with dashboard(node.address, "messages", "orders", size=SMALL) as dash:
        dash.wait_for("newest records shown")
        dash.burst("/", *"re:ston|stin", "enter")
        screen = dash.wait_for("800 matches; press * to search the other 4,000")
        assert "searched newest 2,000 of 6,000, page full" in title(screen)
        dash.press("O")
        assert "2,000 of 6,000 from offset 1,000, page full" in title(dash.wait_for("from offset"))
        dash.press("*")
        dash.wait_for("searched all 6,000")
        dash.wait_for("2,400 matches")


def test_a_search_while_following_counts_only_its_matches(node):
    with dashboard(node.address, "messages", "orders", size=SMALL) as dash:
        dash.wait_for("newest records shown")
        dash.press("f")
        dash.wait_for("following new records")
        dash.burst("/", *"order-0017", "enter")
        dash.wait_for("no record matches")
        screen = dash.wait_for("0 matches; press * to search the other 4,000")
        assert "searched newest 2,000 of 6,000" in title(screen)
        assert "following new records; press f to stop" in screen
        dash.press("*")
        dash.wait_for("1 match; following new records")
        assert "searched all 6,000" in title(dash.wait_for('{"id": 17,'))


def test_an_unfinished_search_is_refused_on_enter_only(node):
    with dashboard(node.address, "messages", "orders", size=SMALL) as dash:
        dash.wait_for("newest records shown")
        dash.burst("/", *"($.id = 17 or $.id = 18")
        dash.wait_for("2 matches")
        dash.press("enter")
        assert "this parenthesis is not closed" in sentences(dash.wait_for("closed"))


def test_records_that_cannot_be_examined_are_counted(node):
    fill(node.address, "mixed", [(None, b'{"id": 1}'), (None, b"\xff\xfe"), (None, b'{"id": ')])
    with dashboard(node.address, "messages", "mixed", size=SMALL) as dash:
        dash.wait_for("all records")
        dash.burst("/", *"$.id=2", "enter")
        dash.wait_for("no examined record matches")
        dash.wait_for("2 records not examined: the value is binary")


@pytest.mark.parametrize(
    ("form", "encode"),
    [
        ("msgpack", msgspec.msgpack.encode),
        ("cbor", cbor2.dumps),
        ("python:{folder}/formats.py:read", msgspec.msgpack.encode),
        ("schema:{folder}/order.avsc", lambda order: bytes([2 * order["id"], 12]) + order["card"].encode()),
    ],
    ids=["msgpack", "cbor", "function", "schema"],
)
def test_a_format_is_shown_searched_and_exported_with_masks(node, tmp_path, form, encode):
    topic, exported = form.partition(":")[0], tmp_path / "out.jsonl"
    (tmp_path / "formats.py").write_text("from msgspec.msgpack import decode as read\n")
    fields = [{"name": "id", "type": "int"}, {"name": "card", "type": "string"}]
    (tmp_path / "order.avsc").write_text(json.dumps({"type": "record", "name": "Order", "fields": fields}))
    fill(node.address, topic, [(None, encode({"id": n, "card": "4111-1"})) for n in range(3)])
    properties = [f"logctl.format={topic}:value={form.format(folder=tmp_path)}", "logctl.mask=value:$.card"]
    with dashboard(node.address, "messages", topic, properties=properties) as dash:
        dash.wait_for('{"id":2,"card":"***"}')
        dash.burst("/", *"$.id=1 or $.card=4111-1", "enter")
        assert '{"id":1,"card":"***"}' in dash.wait_for(" 1 match; masked")
        dash.press("ctrl+e")
        dash.wait_for("Export")
        dash.burst("ctrl+u", *str(exported), "enter")
        dash.wait_for("wrote 1 record")
    assert json.loads(exported.read_text())["value"] == {"id": 1, "card": "***"}


def test_a_registry_that_does_not_answer_is_an_error(node):
    fill(node.address, "avro", [(None, b"\x00\x00\x00\x00\x07\x02")])
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        properties = [f"schema.registry.url=http://127.0.0.1:{closed.getsockname()[1]}"]
        with dashboard(node.address, "messages", "avro", properties=properties, size=SMALL) as dash:
            dash.wait_for("all records")
            dash.burst("/", *"$.id=1", "enter")
            screen = dash.wait_for("press r to retry")
    assert "registry" in screen
    assert "match" not in screen
