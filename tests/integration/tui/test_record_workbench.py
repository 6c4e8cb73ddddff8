"""Reading a record closely, columns from its fields, writing records, and the shell commands for all that."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.clients.filled_topics import fill
from support.clusters.node import running_node
from support.clusters.registry import avro_record, running_registry
from support.command_runner import run_command
from support.dashboard import dashboard
from textual.events import Paste

ORDER = b'{"id": %d, "total": 0.10, "card": "4111", "customer": {"name": "Ann", "city": "Oslo"}}'
BINARY = b"\x00\x00\x00\x00\x07\xff\r\n"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), {"message.max.bytes": str(8 << 20)}) as running:
        orders = [(b"order-%d" % n, ORDER % n) for n in range(1500)]
        fill(running.address, "orders", orders, partitions=2, headers=[("trace", b"t1")])
        yield running


def records_of(node, topic):
    done = run_command("record", "consume", "-o", "json", "--value-format", "hex", "-b", node.address, "--", topic)
    found = [json.loads(line) for line in done.out.splitlines()]
    return [record | {"value": record["value"] and bytes.fromhex(record["value"])} for record in found]


def in_shell(command):
    """Without the command's own flags, logctl would reach no cluster."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path, "LOGCTL_BOOTSTRAP_SERVER": "invalid:port"}
    done = subprocess.run(["bash", "-o", "pipefail", "-c", command], env=environment, capture_output=True, text=True)
    assert done.returncode == 0, f"{command}\n{done.stderr}"
    return done.stdout


def confirm(dash, preview):
    """Returns the job's shell command."""
    dash.wait_for(preview)
    dash.press("y")
    dash.wait_for("wrote record")
    return dash.app.jobs[-1].command


def test_the_detail_pane_has_the_record_under_the_cursor(node):
    with dashboard(node.address, "messages", "orders:1@7", size=(80, 24)) as dash:
        screen = dash.wait_for("headers  trace=t1")
        assert '{"id": 15, "total": 0.10, "card": "4111", "customer": {"name": "Ann",' in screen
        dash.press("down")
        dash.wait_for("key      order-17")


def test_json_is_folded_and_a_search_opens_the_fold(node):
    with dashboard(node.address, "messages", "orders:0@0", size=(80, 24)) as dash:
        dash.wait_for("order-0")
        dash.press("enter")
        assert '"total": 0.10,' in dash.wait_for('    "city": "Oslo"')
        dash.press("minus")
        assert "Oslo" not in dash.wait_for('"customer": { … 2 lines }')
        dash.burst("/", *"oSL", "enter")
        assert re.search(r'> +"city": "Oslo"', dash.wait_for("match 1 of 1"))
        dash.press("space")
        dash.wait_for("… 2 lines")


@pytest.mark.parametrize("size", [(80, 24), (40, 10)])
def test_every_character_is_shown_beside_the_scroll_bar(node, size):
    value = ",".join(map(str, range(1000, 1600)))
    fill(node.address, "digits", [(None, value.encode())])
    with dashboard(node.address, "messages", "digits", size=size) as dash:
        dash.wait_for("1000,1001")
        dash.press("enter")
        rows = re.findall(r"[\d,]{25,}", dash.wait_for(", text"))
    assert len(rows) > 2
    assert value.startswith("".join(rows))


def test_the_end_of_a_large_or_deep_document_is_found(node):
    wide = json.dumps([{"id": n, "text": "x" * 400} for n in range(10_000)] + ["needle"])
    deep = "[" * 20_000 + '"needle"' + "]" * 20_000
    assert len(wide) > 4 << 20
    fill(node.address, "large", [(None, wide.encode()), (None, deep.encode())], max_message_bytes=str(8 << 20))
    with dashboard(node.address, "messages", "large:0@0") as dash:
        dash.wait_for("all records")
        dash.press("enter")
        dash.wait_for("4.1 MiB, json")
        dash.burst("/", *"needle", "enter")
        dash.wait_for('>   "needle"')
        dash.press("right")
        dash.wait_for("39.1 KiB, json")
        dash.press("n")
        dash.wait_for('"needle"')


def test_a_field_of_the_record_becomes_a_column_and_is_removed_again(node):
    with dashboard(node.address, "messages", "orders", size=(80, 24)) as dash:
        dash.wait_for("order-1499")
        dash.press("T")
        dash.wait_for("header:trace")
        dash.burst(*"tot", "enter")
        assert "$.total" in dash.wait_for("order-1498  0.10")
        dash.press("T")
        dash.wait_for("[x] $.total")
        dash.press("enter")
        dash.wait_until_gone("$.total")


def test_a_new_record_is_written_and_its_command_writes_the_same(node):
    fill(node.address, "-new", [])
    with dashboard(node.address, "messages", "-new") as dash:
        dash.wait_for("the topic has no records")
        dash.press("n")
        dash.wait_for("Write a new record")
        dash.type("k'1")
        dash.press("tab")
        dash.type("a:hex=ff")
        dash.press("tab")
        dash.type("100% ä")
        dash.press("enter")
        in_shell(confirm(dash, "write a new record to topic -new"))
        dash.press("enter")
        dash.wait_for("key      k'1")
    header = {"key": "a", "value": "/w==", "value_encoding": "base64"}
    written = [(record["key"], record["value"], record["headers"]) for record in records_of(node, "-new")]
    assert written == [("k'1", "100% ä".encode(), [header])] * 2


@pytest.mark.parametrize("value", [BINARY, b'{ "a" : 1.10 }\r\n', None], ids=["binary", "json", "tombstone"])
def test_a_value_that_is_not_edited_is_sent_byte_for_byte(node, value, request):
    topic = request.node.callspec.id
    fill(node.address, topic, [(b"k", value)])
    with dashboard(node.address, "messages", topic) as dash:
        dash.wait_for("all records")
        dash.press("e")
        dash.wait_for("Write an edited copy")
        dash.click(30, 4)
        dash.press("end", "2", "ctrl+r")
        confirm(dash, "key      k2")
    assert [(record["key"], record["value"]) for record in records_of(node, topic)] == [("k", value), ("k2", value)]


def test_broken_json_is_not_sent_and_edited_json_keeps_its_digits(node):
    fill(node.address, "edited", [(b"k", b'{"a":1.10,"b":1e400}')])
    with dashboard(node.address, "messages", "edited") as dash:
        dash.wait_for("all records")
        dash.press("e")
        dash.wait_for("unchanged")
        dash.press("down", "end", "backspace", "0", "ctrl+r")
        dash.wait_for("the value is not valid JSON: expecting ',' delimiter (line 3, column 3)")
        dash.press("escape")
        dash.wait_for("press esc again to discard")
        dash.press("comma", "ctrl+r")
        confirm(dash, "write an edited copy of edited:0@0")
    assert records_of(node, "edited")[-1]["value"] == b'{"a":1.100,"b":1e400}'


def test_edited_json_keeps_its_spacing_or_is_declared_compact(node):
    fill(node.address, "spaced", [(b"k", b'{"n": 1, "f":1.10}\n')])
    with dashboard(node.address, "messages", "spaced") as dash:
        dash.wait_for("all records")
        dash.press("e")
        dash.wait_for("unchanged")
        dash.press("down", "end", *'"a":0,')
        dash.wait_for("sent as compact JSON")
        dash.press("ctrl+r")
        assert "sent as compact JSON" in dash.wait_for("y go ahead")
        dash.press("e")
        dash.wait_for("Write an edited copy")
        dash.press("down", "end", *["backspace"] * 8, "2", "comma", "ctrl+r")
        confirm(dash, "y go ahead")
    assert records_of(node, "spaced")[-1]["value"] == b'{"n": 2, "f":1.10}\n'


def test_a_value_with_a_schema_is_edited_as_json_and_encoded(node, monkeypatch):
    with running_registry() as registry:
        header = b"\0" + registry.register("encoded-value", avro_record("n")).to_bytes(4)
        fill(node.address, "encoded", [(b"k", header + b"\2")])
        monkeypatch.setenv("LOGCTL_REGISTRY_URL", registry.url)
        with dashboard(node.address, "messages", "encoded") as dash:
            dash.wait_for("all records")
            dash.wait_for('{"n":1}')
            dash.press("e")
            dash.wait_for("a registry schema will encode the record value")
            dash.press("down", "end", "2", "ctrl+r")
            dash.wait_for('the value is encoded with schema id 1: {"n":12}')
            in_shell(confirm(dash, "y go ahead"))
    assert [record["value"] for record in records_of(node, "encoded")][1:] == [header + b"\x18"] * 2


def create_again(node, topic, values):
    assert run_command("topic", "delete", topic, "-y", "-b", node.address).code == 0
    fill(node.address, topic, [(None, value) for value in values])


@pytest.mark.parametrize("trigger", ["reload", "follow", "following", "idle"])
def test_the_records_of_a_deleted_topic_give_way_to_those_of_its_successor(node, trigger):
    fill(node.address, trigger, [(None, b"old-%d" % n) for n in range(3)])
    with dashboard(node.address, "messages", trigger) as dash:
        dash.wait_for("3 records")
        dash.wait_for("old-2")
        dash.press("g", "space", *{"following": "pf", "idle": ""}.get(trigger, "p"))
        create_again(node, trigger, [b"new-0", b"new-1"])
        dash.press(*{"reload": "r", "follow": "f"}.get(trigger, ""))
        screen = dash.wait_for("new-1")
        assert f"topic {trigger} was deleted and created again" in screen
        assert ("following new records" in screen) == trigger.startswith("follow")
        assert [row["VALUE"] for row in dash.rows()] == ["new-0", "new-1"]
        assert not dash.app.table.marks


def test_another_record_at_the_shown_offset_is_neither_copied_nor_opened_nor_exported(node, tmp_path):
    fill(node.address, "replaced", [(None, b"x" * (2 << 20) + b"old")])
    with dashboard(node.address, "messages", "replaced") as dash:
        dash.wait_for("1 record ")
        dash.wait_for("all records")
        dash.press("p")
        create_again(node, "replaced", [b"x" * (2 << 20) + b"new"])
        dash.press("enter")
        dash.wait_for("now has a different record")
        dash.press("escape")
        dash.burst("ctrl+e", "ctrl+u", *str(tmp_path / "out"), "enter")
        dash.wait_until_gone("Export 1")
        dash.wait_for("now has a different record")
        dash.burst("K", "enter")
        dash.wait_until(lambda: dash.app.jobs and dash.app.jobs[-1].state.over, "the copy to fail")
        assert "logctl record" not in dash.wait_for("now has a different record")
    assert not list(tmp_path.iterdir())


def test_nothing_is_written_read_only_or_from_a_masked_record(node):
    with dashboard(node.address, "messages", "orders", read_only=True) as dash:
        dash.wait_for("order-1499")
        dash.press("n")
        dash.wait_for("New: the dashboard was started with --read-only")
        dash.press("enter", "e")
        dash.wait_for("Edit and resend: the dashboard was started with --read-only")
    with dashboard(node.address, "messages", "orders", properties=["logctl.mask=value:$.card"]) as dash:
        dash.wait_for("order-1499")
        dash.press("e")
        dash.wait_for("a record changed by a masking rule cannot be edited")
        dash.press("K")
        assert "Write a copy" not in dash.wait_for("a record changed by a masking rule cannot be copied")
        assert not dash.app.jobs


def test_the_command_of_a_copy_writes_the_same_copy(node):
    fill(node.address, "copies", [], partitions=11)
    with dashboard(node.address, "messages", "orders:1@3") as dash:
        dash.wait_for("key      order-7")
        dash.press("K")
        dash.wait_for("Write a copy")
        dash.burst("ctrl+u", *"copies", "enter")
        command = confirm(dash, "to topic copies")
    assert command.startswith("logctl record copy orders copies")
    in_shell(f"{command} -y")
    by_dashboard, by_shell = records_of(node, "copies")
    assert by_dashboard["partition"] != 1
    assert by_shell["timestamp"] >= by_dashboard["timestamp"]
    assert by_shell | {"offset": 0, "timestamp": 0} == by_dashboard | {"timestamp": 0}


@pytest.mark.parametrize(
    ("keys", "shown"),
    [
        ((), "newest records shown"),
        (("t", *"30", "enter"), "press O for older records, N for newer"),
        (("/", *'$.id<40 !"er-1"', "enter"), "29 match"),
    ],
    ids=["end", "seek", "search"],
)
def test_the_copied_command_reads_the_shown_records_with_their_masks(node, keys, shown):
    with dashboard(node.address, "messages", "orders", properties=["logctl.mask=value:$.card"]) as dash:
        dash.wait_for("newest records shown")
        dash.burst(*keys)
        dash.wait_for(shown)
        dash.wait_until_gone("reading records; press x to stop")
        dash.press("C")
        rows, command = [item["name"] for item in dash.app.table.shown], dash.app.clipboard
    printed = in_shell(command)
    assert sorted("{partition}:{offset}".format(**json.loads(line)) for line in printed.splitlines()) == sorted(rows)
    assert "4111" not in printed


@pytest.mark.parametrize(
    "words",
    [
        "consume orders --offsets 0:5-2",
        "consume orders --offsets 0:1-2,0:3-4",
        "consume orders --offsets 9:1-2",
        "consume orders --offsets 0:1-2 --from 5",
        "consume orders --offsets 0:1-2 --follow",
        "consume orders --search re:(",
        "produce orders --as-new",
    ],
)
def test_flags_that_cannot_be_carried_out_are_refused(node, words):
    done = run_command("record", *words.split(), "-b", node.address)
    assert (done.code, done.out) == (2, "")


def test_pasted_json_and_a_field_find_their_record_and_new_records_are_counted(node):
    fill(node.address, "pasted", [(b"order-%d" % n, ORDER.replace(b" ", b"") % n) for n in range(20)])
    with dashboard(node.address, "messages", "pasted", size=(80, 24)) as dash:
        dash.wait_for("all records")
        dash.press("/")
        dash.app.post_message(Paste('  "id": 7,\n  "total": 0.10,\n'))
        dash.wait_for(" 1 match ")
        dash.wait_for("""search: the text '"id": 7, "total": 0.10,'""")
        dash.wait_until(lambda: any(style.underline for style in dash.styles()), "a highlighted match")
        dash.type("x")
        dash.wait_for("no record matches the search for the text")
        dash.press("escape")
        dash.wait_for("all records")
        dash.press("enter")
        dash.wait_for("filter by field")
        dash.wait_for('"id": 19,')
        dash.press("j", "j", "j", "j", "*")
        dash.wait_for("search: $.id == 19")
        dash.wait_for(" 1 match ")
        fill(node.address, "pasted", [(b"late", b"1"), (b"late", b"2")])
        dash.wait_for("about 2 new records not searched, press *")


def test_a_number_is_shown_and_its_tombstone_goes_to_every_partition_with_the_key(node):
    fill(node.address, "numbered", [((42).to_bytes(8), b"personal")] * 2, partitions=2, cleanup_policy="compact")
    with dashboard(node.address, "messages", "numbered") as dash:
        dash.wait_for("000000000000002a")
        dash.press("#")
        dash.wait_for("Formats: string")
        dash.burst(*"key=long", "enter")
        dash.wait_until(lambda: [row["KEY"] for row in dash.rows()] == ["42", "42"], "keys as numbers")
        dash.press("e")
        dash.wait_for("long")
        dash.press("ctrl+t")
        dash.wait_for("tombstone")
        dash.press("down", "down", "enter")
        dash.wait_for("by key")
        dash.press("ctrl+r")
        confirm(dash, "partitions 0, 1")
        dash.wait_until(lambda: len(records_of(node, "numbered")) == 4, "both tombstones")
    assert {record["partition"] for record in records_of(node, "numbered") if record["value"] is None} == {0, 1}


def test_committed_offsets_are_decoded(node):
    run_command("record", "consume", "orders", "-n", "1", "--group", "browsed", "-b", node.address)
    with dashboard(node.address, "messages", "__consumer_offsets") as dash:
        dash.wait_for('{"type":"Offs')
        dash.burst("/", *"key:$.group=browsed $.offset=1", "enter")
        dash.wait_for(" 1 match")
