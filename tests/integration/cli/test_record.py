"""logctl record on a logctl node: records are written and read back; other clusters: tests/interop/behaviour."""

from __future__ import annotations

import base64
import json
import signal
import subprocess
import time
from functools import partial
from pathlib import Path

import pytest
from support.clients.live_groups import dead_member
from support.clusters.node import running_node
from support.fixtures.cli import Logctl, command, environment, lines, make_topic, run
from support.waiting import wait_until

# -- in and out --------------------------------------------------------------------------------------------------------


def test_lines_go_in_and_come_out(logctl: Logctl, topic: str) -> None:
    assert logctl("record", "produce", topic, stdin="one\n\nthree") == (
        0,
        "",
        f"3 records acknowledged in topic {topic} (partition 0: offsets 0 to 2)\n",
    )
    assert logctl("record", "consume", topic) == (0, "one\n\nthree\n", "")


def test_a_value_on_the_command_line_and_the_fields_before_a_value(logctl: Logctl, topic: str) -> None:
    assert logctl("produce", topic, "-k", "a", "--value", "two\nlines", "-H", "h:1").code == 0
    assert logctl("produce", topic, "-k", "b", "--value", "").code == 0
    assert logctl("produce", topic, "-k", "c", "--null-value").code == 0
    printed = logctl(
        "consume", topic, "--from-timestamp", "1h", "--print", "offset,headers", "--print-keys", "-Z", "null"
    )
    assert printed == (0, "0\th=1\ta\ttwo\nlines\n1\t\tb\t\n2\t\tc\tnull\n", "")
    assert logctl("consume", topic, "-k", "-o", "json") == logctl("consume", topic, "-o", "json")
    assert logctl("consume", topic, "--print", "size").code == logctl("produce", topic, "--value", "a", "b").code == 2


def test_files_are_read_in_the_order_they_are_named(logctl: Logctl, topic: str, tmp_path: Path) -> None:
    (tmp_path / "a").write_text("a1\na2\n")
    (tmp_path / "b").write_text("b1")
    done = logctl("record", "produce", topic, str(tmp_path / "b"), "-", str(tmp_path / "a"), stdin="in\n")
    assert done.code == 0, done.err
    assert logctl("record", "consume", topic).out == "b1\nin\na1\na2\n"


def test_what_is_masked_is_neither_printed_nor_found(logctl: Logctl, topic: str) -> None:
    logctl("record", "produce", topic, stdin='{"card": "4111", "sum": 7}\n')
    read = "record", "consume", topic, "-X", "logctl.mask=value:$.card"
    assert logctl(*read) == (0, '{"card":"***","sum":7}\n', "")
    assert logctl(*read, "--grep", "4111").out == ""
    wrong = logctl("record", "consume", topic, "-X", "logctl.mask=card")
    assert wrong.code == 2
    assert "masking rule 'card'" in wrong.err


@pytest.mark.parametrize(
    ("acks", "said"), [("0", "sent, unacknowledged,"), ("1", "acknowledged"), ("all", "acknowledged")]
)
def test_every_kind_of_acknowledgement(logctl: Logctl, topic: str, acks: str, said: str) -> None:
    done = logctl("record", "produce", topic, "--acks", acks, stdin="x\ny\n")
    assert done.code == 0
    assert done.err.startswith(f"2 records {said} in topic {topic}")
    deadline = time.monotonic() + 10
    while logctl("record", "consume", topic).out != "x\ny\n":
        assert time.monotonic() < deadline, "records sent without waiting arrive all the same"


def test_more_than_a_batch_can_hold_arrives_once_and_in_order(logctl: Logctl, topic: str, tmp_path: Path) -> None:
    (tmp_path / "many").write_text(lines(f"{number:0100}" for number in range(30_000)))  # type: ignore[arg-type]
    done = logctl("record", "produce", topic, str(tmp_path / "many"))
    assert done.err == f"30,000 records acknowledged in topic {topic} (partition 0: offsets 0 to 29999)\n"
    assert logctl("record", "consume", topic).out == (tmp_path / "many").read_text()


# -- keys, headers, null -----------------------------------------------------------------------------------------------


def test_keys_go_where_the_java_client_puts_them(logctl: Logctl, name: str, bootstrap: str) -> None:
    make_topic(logctl, name, "--partitions", "7")
    keys = ["a", "ab", "abc", "abcd", "foobar", "order-1"]
    assert logctl("record", "produce", name, "-K", "=", stdin=lines(f"{key}=x" for key in keys)).code == 0  # type: ignore[arg-type]
    found = dict(line.split() for line in logctl("record", "consume", name, "--format", "%k %p\\n").out.splitlines())
    assert found == {"a": "5", "ab": "0", "abc": "4", "abcd": "5", "foobar": "0", "order-1": "4"}


def test_null_is_not_empty(logctl: Logctl, topic: str) -> None:
    assert logctl("record", "produce", topic, "-K", "\\t", "-Z", "NULL", stdin="k\tNULL\nNULL\tv\nk\t\n").code == 0
    rows = [json.loads(line) for line in logctl("record", "consume", topic, "-o", "json").out.splitlines()]
    assert [(row["key"], row["value"]) for row in rows] == [("k", None), (None, "v"), ("k", "")]
    assert logctl("record", "consume", topic, "-Z", "NULL").out == "NULL\nv\n\n"
    assert logctl("record", "consume", topic, "--format", "%K %S;").out == "1 -1;-1 1;1 0;"


def test_a_table_is_loaded_up_to_its_bad_row_and_its_export_loads_again(logctl: Logctl, topic: str) -> None:
    done = logctl("record", "produce", topic, "--csv", "--key-column", "id", stdin='id;a\n007;"x\ny"\nbad\n8;z\n')
    assert done.code == 4
    assert "separated by semicolons" in done.err
    assert "wrote 1 record before it, and none after it\n  line 4 has 1 cell" in done.err
    export = logctl("record", "consume", topic, "-o", "csv").out
    assert logctl("record", "produce", topic, "--csv", "--as-new", stdin=export).code == 0
    assert logctl("record", "consume", topic, "--format", "%k %s\n").out == '007 {"id":"007","a":"x\\ny"}\n' * 2
    assert "give --csv" in logctl("record", "produce", topic, "-K", ",", stdin='"a","b"\n').err


def test_a_line_that_is_wrong_stops_the_input_and_what_came_before_is_sent(logctl: Logctl, topic: str) -> None:
    done = logctl("record", "produce", topic, "-K", ":", stdin="a:1\nb\nc:3\n")
    assert done.code == 4
    assert done.err == (
        f"1 record acknowledged in topic {topic} (partition 0: offsets 0 to 0)\n"
        "error: producing stopped at an invalid input line: wrote 1 record before it, and none after it\n"
        "  line 2 has no key: the separator ':' is missing\n"
        "hint: loading the whole input again would write those records twice: remove the lines before the invalid "
        "line, apart from a header row, and load the rest\n"
    )
    assert logctl("record", "consume", topic).out == "1\n"
    nowhere = logctl("record", "produce", topic, "--json", stdin='{"value": "a", "partition": 9}')
    assert nowhere.code == 2
    assert f"input line 1: topic {topic} has partitions 0 to 0; there is no partition 9" in nowhere.err


def test_a_record_without_a_key_is_refused_by_a_compacted_topic_and_named(logctl: Logctl, name: str) -> None:
    make_topic(logctl, name, "--config", "cleanup.policy=compact")
    load = partial(logctl, "record", "produce", name, "--json", stdin='{"key": "k", "value": "1"}\n{"value": "2"}\n')
    assert (load().code, logctl("record", "consume", name).out) == (5, "")
    done = load("--allow", "records-refused")
    assert done.code in (1, 4)
    assert "line 2" in done.err


# -- JSON and raw bytes ------------------------------------------------------------------------------------------------


def test_a_record_goes_through_json_unchanged(logctl: Logctl, name: str) -> None:
    make_topic(logctl, name, "--partitions", "2", "--config", "retention.ms=-1")
    record = {
        "key": base64.b64encode(b"\xff\x00").decode(),
        "key_encoding": "base64",
        "value": "grün\n\x1b[2J",
        "headers": [{"key": "h", "value": "1"}, {"key": "h", "value": None}],
        "partition": 1,
        "timestamp": 1_700_000_000_123,
    }
    assert logctl("record", "produce", name, "--json", stdin=json.dumps(record)).code == 0
    line = logctl("record", "consume", name, "-o", "json").out
    assert json.loads(line) == {"topic": name, "offset": 0, **record}
    assert logctl("record", "produce", name, "--json", "--allow", "records-repeated", stdin=line).code == 0
    again = logctl("record", "consume", name, "-o", "json", "--from", "1").out
    assert json.loads(again) == {**json.loads(line), "offset": 1}


def test_json_that_is_wrong_names_line_and_field(logctl: Logctl, topic: str) -> None:
    done = logctl("record", "produce", topic, "--json", stdin='{"value": "a"}\n{"vlaue": "b"}\n')
    assert done.code == 4
    assert "  line 2: unknown field 'vlaue'" in done.err


def test_raw_bytes_are_one_value_and_come_back_byte_for_byte(logctl: Logctl, topic: str, tmp_path: Path) -> None:
    data = "line\n\x00\x1b[2J\r\nend"
    (tmp_path / "one").write_text("1\n2\n")
    assert logctl("record", "produce", topic, "--raw", stdin=data).code == 0
    assert logctl("record", "produce", topic, "--raw", str(tmp_path / "one"), str(tmp_path / "one")).code == 0
    assert logctl("record", "consume", topic, "-o", "raw", "-n", "1").out.encode() == data.encode()
    assert logctl("record", "consume", topic, "-o", "raw", "--from", "1").out == "1\n2\n1\n2\n"


# -- from where to where -----------------------------------------------------------------------------------------------


POSITIONS = [
    ([], "012345"),
    (["--from", "2"], "2345"),
    (["--from", "-2"], "45"),
    (["--from", "end"], ""),
    (["--from-beginning", "--max-messages", "2"], "01"),
    (["--from", "2", "--to", "4"], "23"),
    (["--from", "2023-11-14T22:13:23Z"], "345"),
    (["--from", "2023-11-14T23:13:23+01:00", "-n", "1"], "3"),
    (["--from", "@1700000001500", "--to", "@1700000004000"], "23"),
    (["--from", "1700000005001"], ""),
    (["--isolation", "read_committed"], "012345"),
    (["--partition", "0", "--to", "end"], "012345"),
]


def test_reading_begins_and_ends_at_the_given_offsets(logctl: Logctl, topic: str) -> None:
    """Six records, one a second from 2023-11-14T22:13:20Z on, in three batches."""
    rows = [json.dumps({"value": str(number), "timestamp": 1_700_000_000_000 + number * 1000}) for number in range(6)]
    assert logctl("config", "set", "--topic", topic, "retention.ms=-1", "-y").code == 0
    for first in (0, 2, 4):
        assert logctl("record", "produce", topic, "--json", stdin=lines(rows[first : first + 2])).code == 0
    for flags, expected in POSITIONS:
        done = logctl("record", "consume", topic, *flags)
        assert (flags, done.code, "".join(done.out.split())) == (flags, 0, expected)


def test_several_topics_are_read_together(logctl: Logctl, name: str) -> None:
    for number in (1, 2):
        make_topic(logctl, f"{name}-{number}")
        assert logctl("record", "produce", f"{name}-{number}", stdin=f"{number}\n").code == 0
    done = logctl("record", "consume", f"{name}-1", f"{name}-2", "--format", "%t %s\\n")
    assert sorted(done.out.splitlines()) == [f"{name}-1 1", f"{name}-2 2"]


def test_missing_offsets_partitions_and_topics_are_reported(logctl: Logctl, topic: str) -> None:
    beyond = logctl("record", "consume", topic, "--from", "7")
    assert (beyond.code, beyond.out) == (1, "")
    assert f"offset 7 is beyond the end of the log: partition 0 of {topic} ends at offset 0" in beyond.err
    nowhere = logctl("record", "consume", topic, "-p", "3")
    assert nowhere.code == 2
    assert f"topic {topic} has partitions 0 to 0; there is no partition 3" in nowhere.err
    unknown = logctl("record", "consume", f"{topic}x")
    assert (unknown.code, unknown.out) == (1, "")
    assert f"topic {topic}x does not exist\nhint: did you mean the topic {topic}" in unknown.err


def test_a_group_is_read_for_where_the_newer_protocol_is_missing(
    logctl: Logctl, topic: str, bootstrap: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As on Apache Kafka before 4.0: offsets are committed from outside, and a group with members is left alone."""
    monkeypatch.setattr("logctl.client.consuming.group_member.newest", lambda *_: -1)
    logctl("record", "produce", topic, stdin="one\ntwo\nthree\n")
    read = "record", "consume", topic, "--group", topic
    assert logctl(*read, "-n", "1").out == "one\n"
    assert logctl(*read).out == "two\nthree\n"
    assert logctl(*read).out == ""
    dead_member(bootstrap, topic, topic)
    assert logctl(*read).code == 5
    refused = logctl(*read, "--allow", "group-in-use")
    assert (refused.code, refused.out) == (1, "")
    assert f"group {topic} is Stable, and must be empty; its members: by-hand on 127.0.0.1" in refused.err


def test_a_missing_topic_is_created_only_on_request(logctl: Logctl, topic: str) -> None:
    done = logctl("record", "produce", f"{topic}x", stdin="x")
    assert (done.code, f"did you mean {topic}" in done.err) == (5, True)
    assert logctl("record", "produce", f"{topic}x", "--create", stdin="x").code == 0
    assert logctl("record", "consume", f"{topic}x").out == "x\n"


def test_a_record_that_is_too_large_is_refused_by_name_and_the_others_arrive(logctl: Logctl, name: str) -> None:
    make_topic(logctl, name, "--config", "max.message.bytes=1000")
    done = logctl("record", "produce", name, stdin=lines(["a", "x" * 5000, *range(100)]))
    assert done.code == 4
    assert f"101 records acknowledged in topic {name} (partition 0: offsets 0 to 100) - 1 refused\n" in done.err
    assert f"  input line 2: partition 0 of {name}: MESSAGE_TOO_LARGE: " in done.err
    assert logctl("record", "consume", name).out == lines(["a", *range(100)])


# -- what lies on disk, and what takes long ----------------------------------------------------------------------------


def test_a_bit_that_flips_on_disk_is_found_with_its_offset(tmp_path: Path) -> None:
    with running_node(tmp_path / "node") as node:
        assert run("topic", "create", "orders", bootstrap=node.address).code == 0
        for value in (b"one", b"two", b"three"):
            assert run("record", "produce", "orders", bootstrap=node.address, stdin=value).code == 0
        [segment] = (node.log_dir / "orders-0").glob("*.log")
        data = bytearray(segment.read_bytes())
        data[data.index(b"two")] ^= 1
        with segment.open("r+b") as file:
            file.write(data)
        done = run("record", "verify", "orders", "-o", "json", bootstrap=node.address)
        read = run("record", "consume", "orders", bootstrap=node.address)
    assert done.code == 1
    assert done.err == "orders:0, offset 1: checksum: A record batch does not match its checksum\n"
    [part] = json.loads(done.out)["partitions"]
    assert (part["batches"], part["records"], part["wrong"]) == (3, 2, 1)
    assert [(one["offset"], one["problem"]) for one in part["findings"]] == [(1, "checksum")]
    assert read.code == 1
    assert "partition 0 of orders, offset 1: the batch cannot be read" in read.err


def test_ctrl_c_ends_a_measurement_with_its_results_and_leaves_nothing(logctl: Logctl, bootstrap: str) -> None:
    arguments = command("record", "perf", "--rate", "1000", "-n", "1000000", "-o", "json")
    with subprocess.Popen(
        arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment(bootstrap)
    ) as perf:
        assert perf.stderr is not None
        name = perf.stderr.readline().decode().split()[2].rstrip(":")
        assert name.startswith("logctl-perf-")
        wait_until(lambda: logctl("record", "consume", name, "-n", "1").out, "the first record")
        perf.send_signal(signal.SIGINT)
        out, _ = perf.communicate(timeout=60)
    assert perf.returncode == 130
    [phase] = json.loads(out)["phases"]
    assert phase["name"] == "produce"
    assert 0 < phase["records"] < 1_000_000
    assert json.loads(out)["interrupted"]
    assert name not in logctl("topic", "list", "-o", "name").out.split()
