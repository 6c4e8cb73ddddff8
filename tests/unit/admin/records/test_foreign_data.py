"""The dumps of kcat, and data that the user's own functions decode."""

import pytest

from logctl.admin.records.loading.foreign_dumps import from_kcat, is_of_kcat
from logctl.admin.records.text import Forms, Undecodable
from logctl.admin.records.topic_formats import TopicFormat, formats_of
from logctl.common.errors import UsageError
from logctl.wire.records import Record

FUNCTIONS = """
def text(data): return data
def fields(data): return {"size": len(data)}
def fail(data): raise SystemExit(1)
number = 1
"""


@pytest.mark.parametrize(
    ("names", "expected"), [("payload ts", True), ("payload", False), ("payload ts value", False), ("ts", False)]
)
def test_a_line_is_of_kcat_only_with_its_fields(names, expected):
    assert is_of_kcat(dict.fromkeys(names.split())) is expected


@pytest.mark.parametrize(
    ("item", "expected"),
    [
        ({"payload": "a\ufffdb", "ts": 5}, {"value": "a\ufffdb", "timestamp": 5}),
        ({"payload": "\ufffd\udcff"}, {"value": "77+9/w==", "value_encoding": "base64"}),
        ({"payload": "\ufffd", "value_schema_id": 1}, {"value": "\ufffd", "value_encoding": "avro-json"}),
        ({"headers": ["a", "1", "a", None]}, {"headers": [{"key": "a", "value": "1"}, {"key": "a", "value": None}]}),
        ({"headers": {"a": ["1", "2"]}}, {"headers": [{"key": "a", "value": "1"}, {"key": "a", "value": "2"}]}),
    ],
)
def test_a_record_of_kcat_keeps_its_bytes_and_repeated_headers(item, expected):
    assert from_kcat(item, 1).items() >= expected.items()


@pytest.mark.parametrize(
    "item",
    [{"payload_error": "x"}, {"key_error": "x"}, {"payload": "\0a\ufffd"}, {"key": "\ufffda"}, {"headers": ["a"]}],
)
def test_a_record_of_kcat_that_has_lost_data_is_refused(item):
    with pytest.raises(UsageError):
        from_kcat(item, 1)


@pytest.fixture
def file(tmp_path):
    (tmp_path / "own.py").write_text(FUNCTIONS)
    return tmp_path / "own.py"


@pytest.mark.parametrize(
    ("name", "data", "shown"),
    [("text", b'{"a": 1}', b'{"a":1}'), ("text", b"a", b'"a"'), ("fields", b"ab", b'{"size":2}'), ("fail", b"a", b"a")],
)
def test_a_function_gives_a_document_and_its_failure_spoils_only_the_record(file, name, data, shown):
    forms = formats_of("t", [f"t:value=python:{file}:{name}", "other:value=long"])
    value = TopicFormat(forms).decoded(Record(0, 0, None, data, ())).value
    assert (value, isinstance(value, Undecodable)) == (shown, name == "fail")


@pytest.mark.parametrize("location", ["own.py:text", "{}:number", "{}:absent", "{}"])
def test_only_a_function_of_an_absolute_path_is_loaded(file, monkeypatch, location):
    monkeypatch.chdir(file.parent)
    with pytest.raises(UsageError):
        TopicFormat(Forms(value=f"python:{location.format(file)}")).load()


def test_a_binary_value_of_kcat_without_replaced_bytes_is_loaded():
    assert from_kcat({"payload": "\0\1a"}, 1)["value"] == "\0\1a"


@pytest.mark.parametrize("rule", ["value=schema:key=long", "t:value=lng", "t:header=schema:a.avsc"])
def test_a_rule_without_a_topic_a_known_part_or_a_known_format_is_refused(rule):
    with pytest.raises(UsageError):
        formats_of("t", [rule])


def test_a_function_may_come_from_an_installed_module():
    forms = formats_of("t", ["t:value=python:base64:b64decode"])
    assert TopicFormat(forms).decoded(Record(0, 0, None, b"WzFd", ())).value == b"[1]"
