"""`record produce` stores the bytes that its options ask for, and warns of an input that it probably misreads."""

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


def test_a_faulty_line_is_named_by_its_number_and_the_earlier_lines_are_written(logctl, load):
    assert "line 3" in load("@:1 --value-format int", b"7\n7\nseven\n7\n", 4)
    assert [(one.partition, one.value) for one in stored(logctl)] == [(1, SEVEN)] * 2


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
    for options in ("--as-new", "--key-column id", "--json-column id", "--csv -k a", "--encode-key"):
        load(f"@ {options}", b"id\n1\n", 2)
    assert len(stored(logctl)) == 4


def test_an_export_or_a_table_that_is_read_as_plain_lines_gets_a_warning(load):
    assert "give --json" in load("@", EXPORT % 1)
    assert "looks like" not in load("@", b'{"topic":"old"}\n')
    assert "looks like CSV" in load("@ --key-separator ,", b'"a",1\n')
    assert "looks like" not in load("@ --key-separator ,", b'a,"1",2\n')
    assert "looks like" not in load("@ --key-separator :", b'"a":1\n')


def test_only_an_export_into_a_compacted_topic_with_records_is_said_to_replace_values(logctl, load):
    write(logctl.bootstrap, logctl.topic, [Stored(0, b"a", b"new")])
    logctl("config set --topic @ cleanup.policy=compact -y")
    assert "newer record in the topic for at least 1 key" in load("@ --json", EXPORT % 1000)
    assert "replace" in load("@ --json", b'{"partition":0,"key":"a","value":"v"}\n')
    assert "replace" in load("@ --json", b'{"timestamp":0,"key":"a","value":"v"}\n')
    assert "replace" not in load("@ --json", b'{"key":"a","value":"v"}\n{"partition":0,"key":"a","value":null}\n')
    assert "replace" not in load("@ -k a --timestamp 1h --value v", b"")


def test_old_timestamps_are_said_to_expire_unless_the_records_are_loaded_as_new(logctl, load):
    assert "retention" in load("@ --json", EXPORT % 1000)
    assert "retention" not in load("@ --json --as-new", EXPORT % 1000)


def test_the_key_column_of_a_table_gets_the_topics_format_for_keys(logctl, load):
    load("@:0 -X logctl.format=@:key=int --csv --key-column id", b"id\n7\n")
    assert "without keys" not in load("@:0 --csv --key-column id --key-format int", b"id\n7\n")
    assert [one.key for one in stored(logctl)] == [SEVEN] * 2


def test_an_export_in_csv_warns_if_it_has_records_of_several_topics(logctl, new_operator, load):
    other = new_operator()
    logctl.write("a")
    other.write("b")
    assert other.topic in load("@:1 --csv", logctl(f"record consume @ {other.topic} -o csv").data)
