"""`record produce` stores the bytes that its options ask for, and writes nothing of a load that would do harm."""

import csv
import io
import json
import shlex

import pytest
from support.shared.record_copies import Stored, read, write

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

EXPORT = b'{"topic":"old","partition":0,"offset":0,"timestamp":%d,"key":"a","value":"old"}\n'
SEVEN = (7).to_bytes(4)


@pytest.fixture
def load(logctl):
    """Return a function that loads an input, and returns the messages."""

    def loaded(options, data, code=0):
        result = logctl.run(f"record produce {options}".replace("@", logctl.topic), stdin=data)
        assert result.code == code, result.err
        return result.err

    return loaded


def stored(logctl):
    return read(logctl.bootstrap, logctl.topic)


def test_formats_apply_to_each_kind_of_input_unless_a_flag_overrides_them(logctl, load):
    usual = "@:0 -X 'logctl.format=@:key=int @:value=int'"
    load("@:0 --key-separator : --key-format int --value-format msgpack", b"7:[1]\n")
    load("@:0 --json --key-format int", b'{"key":"7","value":"json"}\n')
    load("@:0 --csv --key-column id --key-format int", b"id\n7\n")
    load(f"{usual} -k 7", b"7\n")
    load(f"{usual} -k 7 --value-format string", b"7\n")
    values = [b"\x91\x01", b"json", b'{"id":"7"}', SEVEN, b"7"]
    assert [(one.key, one.value) for one in stored(logctl)] == [(SEVEN, value) for value in values]


@pytest.mark.parametrize(
    ("options", "data"),
    [
        ("--value-format int", b"7\n7\nseven\n7\n"),
        ("--json --transactional-id load", b'{"value":"a"}\n\n{"value"\n'),
        ("--csv", "town\nBrno\nPřerov\n".encode("cp1250")),
        ("--csv --json-column stock", b"id;stock\nA;980\nB;1.250\n"),
    ],
)
def test_a_file_with_a_faulty_line_writes_nothing_and_creates_no_topic(logctl, load, tmp_path, options, data):
    (path := tmp_path / "input").write_bytes(data)
    assert f"{path}, line 3" in load(f"@.new {options} {path}", b"", 2)
    assert f"{logctl.topic}.new" not in logctl("topic list -o name").out


def test_a_faulty_line_of_a_pipe_is_named_by_its_number_and_the_earlier_lines_are_written(logctl, load):
    messages = load("@:1 --value-format int", b"7\n7\nseven\n7\n", 4)
    assert "line 3" in messages
    assert "would write those records twice" in messages
    assert [(one.partition, one.value) for one in stored(logctl)] == [(1, SEVEN)] * 2


def test_a_file_on_stdin_is_checked_whole_and_then_read_from_its_start(logctl, load):
    table = b"id;stock\n" + b"A;1.250\n" * 1000
    load("@:0 --csv --json-column stock", table + b"B;0,5\nC\n", 2)
    assert stored(logctl) == []
    load("@:0 --csv --json-column stock", table + b"B;0,5\n")
    assert [json.loads(one.value)["stock"] for one in stored(logctl)] == [1250] * 1000 + [0.5]


def test_a_dry_run_shows_what_the_load_of_a_table_then_writes(logctl, load, tmp_path):
    (path := tmp_path / "stock.csv").write_bytes("Sklad;\r\ntown;n\r\nPřerov;1.250\r\nBrno;2,5\r\n".encode("cp1250"))
    options = f"@:0 {path} --csv --encoding windows-1250 --key-column town --json-column n"
    values = ['{"town":"Přerov","n":1250}', '{"town":"Brno","n":2.5}']
    assert [line.split()[-1] for line in logctl(f"record produce {options} --dry-run").out.splitlines()[1:]] == values
    assert stored(logctl) == []
    assert load(options, b"").count("is read as CSV") == 1
    assert [(one.key.decode(), one.value.decode()) for one in stored(logctl)] == [
        *zip(("Přerov", "Brno"), values, strict=True)
    ]


def test_lines_lose_the_mark_of_utf_8_and_need_the_name_of_utf_16(logctl, load):
    load("@:0 -K :", "é:1\r\n".encode("utf-8-sig"))
    assert "--encoding" in load("@:0 -K :", "é:1\r\n".encode("utf-16"), 2)
    load("@:0 -K : --encoding utf-16", "é:1\r\n".encode("utf-16"))
    assert [(one.key, one.value) for one in stored(logctl)] == [("é".encode(), b"1")] * 2


def test_csv_in_a_file_has_the_text_itself_from_records_queries_and_listings(logctl, load):
    text = "one\ntwo\r\tC:\\x0a"
    load("@ --json", json.dumps({"key": text, "value": {"note": text}}).encode())
    logctl(f"group reset {shlex.quote(logctl.topic + text)} --topic @ --to-earliest -y")
    commands = {
        "record consume @": ("key", text),
        """sql 'select note from "@"'""": ("note", text),
        "group list '@*'": ("name", logctl.topic + text),
    }
    for command, (column, cell) in commands.items():
        [row] = csv.DictReader(io.StringIO(logctl(f"{command} -o csv").data.decode(), newline=""))
        assert row[column] == cell


def test_with_the_option_for_the_topic_every_argument_is_a_file(logctl, load, tmp_path):
    (path := tmp_path / "lines.txt").write_text("file\n")
    load(f"--topic @ --partition 1 {path} {path}", b"stdin\n")
    load("--topic @:1", b"stdin\n")
    assert [(one.partition, one.value) for one in stored(logctl)] == [(1, b"file"), (1, b"file"), (1, b"stdin")]


def test_a_topic_may_have_the_name_of_a_file(logctl, load, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / f"{logctl.topic}.json").touch()
    load("@.json", b"line\n", 2)
    logctl("topic create @.json")
    load("@.json", b"line\n")


def test_options_without_effect_get_a_warning_or_are_refused(logctl, load):
    assert "--key-format" in load("@ --key-format int", b"v\n")
    assert "--key-format" not in load("@ --key-format int --tombstones", b"7\n")
    assert "--null-value" in load("@ --json --null-value x", b'{"value":"v"}\n')
    assert "--key" in load("@ --key-separator : -k x", b"k:v\n")
    for options in (
        "--as-new",
        "--key-column id",
        "--json-column id",
        "--csv -k a",
        "--encode-key",
        "--header-row 1",
        "--encoding rot13",
        "--raw --encoding utf-16",
        "--csv --column-names a,a",
    ):
        load(f"@ {options}", b"id\n1\n", 2)
    assert len(stored(logctl)) == 4


@pytest.mark.parametrize(
    ("options", "data", "kind"),
    [
        ("@", EXPORT % 1, "wrong-format"),
        ("@", b"topic;partition;offset;timestamp;key;value\n", "wrong-format"),
        ("@ --key-separator ,", b'"a",1\n', "wrong-format"),
        ("@ --json", EXPORT % 1000, "copies-expire"),
        ("@ --json", b'{"value":"a"}\n' * 9999 + b'{"value":"***","masked":true}\n', "masked-values"),
        ("@ -X logctl.mask=value:$.pin", b'{"pin":"***"}\n', "masked-values"),
        ("@-mistyped", b"a\n", "topic-missing"),
        ("@", b'[\n  {"a": 1}\n]\n', "wrong-format"),
        ("@", b"- topic: old\n  partition: 0\n", "wrong-format"),
        ("@", b"\0\0\0\0\1\n\2ab\n", "wrong-format"),
        ("@", b"\x81\xa1a\n\x81\xa1a\x01\n", "wrong-format"),
    ],
    ids=range(11),
)
def test_a_harmful_load_writes_nothing_unless_its_kind_is_allowed(logctl, load, options, data, kind):
    assert f"--allow {kind}" in load(options, data, 5)
    assert (stored(logctl), logctl("topic list @* -o name").out.split()) == ([], [logctl.topic])
    load(f"{options} --allow {kind}", data)


@pytest.mark.parametrize(
    ("options", "data"),
    [
        ("", b'{"topic":"old"}\n'),
        ("", b"***\n"),
        ("", b"\x81\xa1a\x01\n"),
        ("--key-separator ,", b'a,"1",2\n'),
        ("--key-separator :", b'"a":1\n'),
        ("--key-separator '\t'", b'"a"\t1\n'),
        ("--json --as-new", EXPORT % 1000),
    ],
)
def test_a_harmless_load_is_written(logctl, load, options, data):
    load(f"@ {options}", data)
    assert len(stored(logctl)) == 1


@pytest.mark.parametrize("options", ["", "--as-new"])
@pytest.mark.parametrize(("present", "code"), [(b"new", 5), (None, 5), (b"old", 0)])
def test_an_export_replaces_no_newer_value_or_tombstone(logctl, load, options, present, code):
    write(logctl.bootstrap, logctl.topic, [Stored(0, b"a", present), Stored(0, b"b", b"new")])
    logctl("config set --topic @ cleanup.policy=compact -y")
    assert ("--allow newer-values-replaced" in load(f"@ --json {options}", EXPORT % 1000, code)) == bool(code)
    load("@ --json", (EXPORT % 1000).replace(b'"a"', b'"c"'))
    load("@ --json", b'{"key":"b","value":"v"}\n')
    load("@ -k b --timestamp 1h --value v", b"")


def test_the_key_column_of_a_table_gets_the_topics_format_for_keys(logctl, load):
    load("@:0 -X logctl.format=@:key=int --csv --key-column id", b"id\n7\n")
    assert "without keys" not in load("@:0 --csv --key-column id --key-format int", b"id\n7\n")
    assert [one.key for one in stored(logctl)] == [SEVEN] * 2


def test_an_export_in_csv_warns_if_it_has_records_of_several_topics(logctl, new_operator, load):
    other = new_operator()
    logctl.write("a")
    other.write("b")
    assert other.topic in load("@:1 --csv --as-new", logctl(f"record consume @ {other.topic} -o csv").data)
