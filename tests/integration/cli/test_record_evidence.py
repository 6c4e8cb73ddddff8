"""A search or a load says what it could not see: masked data, fields that no record has, and keys that are strings."""

from __future__ import annotations

import json
from functools import partial
from types import SimpleNamespace

import pytest
from support.clusters.registry import running_registry
from support.fixtures.cli import lines, make_topic

from logctl.admin.compaction.key_search import key_test
from logctl.admin.records import record_view
from logctl.common.errors import UsageError
from logctl.security.http_json import JsonService
from logctl.security.secrets import Secret

MASK = "-X", "logctl.mask=value:$.name"
UNSEARCHED = "masked parts were not searched (value:$.name)"
ANN = '{"customer":"c-1","name":"Ann"}'


@pytest.fixture(scope="module")
def registry():
    with running_registry("NONE") as running:
        yield running


@pytest.fixture
def record(logctl):
    return partial(logctl, "record")


@pytest.fixture
def target(logctl, name):
    make_topic(logctl, f"{name}-out", "--partitions", "1")
    return f"{name}-out"


def test_a_key_of_the_schema_string_matches_by_its_text(record, registry, topic, target):
    registry.call("POST", f"/subjects/{topic}-key/versions", {"schema": '"string"'})
    known = "--registry", registry.url
    assert record("produce", topic, "-K:", "--encode-key", *known, stdin=lines(['"c-1":a', '"d-2":b'])).code == 0
    for pattern in ("c-1", "c-*", '"c-1"'):
        assert record("consume", topic, "--decode-key", "--key", pattern, *known).out == "a\n"
    assert record("consume", topic, "--key-regex", "^c-1$", *known).out == "a\n"
    assert record("copy", topic, target, "--decode-key", "--key", "c-1", *known, "-y").code == 0
    assert record("consume", target).out == "a\n"


def test_a_search_names_the_masks_that_hid_data_from_it(record, topic, target):
    record("produce", topic, stdin=ANN)
    assert UNSEARCHED in record("consume", topic, "--search", "Ann", *MASK).err
    assert "masked" not in record("consume", topic, "--key", "Ann", *MASK).err
    for limit in ((), ("-n", "1")):
        planned = record("copy", topic, target, "--search", "Ann", *MASK, *limit, "--dry-run")
        assert UNSEARCHED in planned.out + planned.err


@pytest.mark.parametrize("form", ["json", "csv"])
def test_masked_lines_are_marked_and_their_load_is_refused(record, topic, target, form):
    record("produce", topic, stdin=lines(['{"n":1}', ANN, ANN]))
    export = record("consume", topic, "-o", form, *MASK)
    assert ["masked" in line for line in export.out.splitlines()[-3:]] == [False, True, True]
    assert export.err.count("this export has masked records") == 1
    loaded = record("produce", target, f"--{form}", stdin=export.out)
    assert (loaded.code, "--allow masked-values" in loaded.err) == (5, True)
    unmasked = record("consume", topic, "-o", form, "-n", "1", *MASK).err
    assert unmasked == "warning: no exported record has a part that the masking rules name (value:$.name)\n"


@pytest.mark.parametrize(("written", "read_as"), [(("-o", "csv"), ("--csv",)), ((), ())])
def test_masked_output_keeps_avro_bytes(record, registry, topic, written, read_as):
    fields = [{"name": "name", "type": "string"}, {"name": "raw", "type": "bytes"}]
    registry.register(f"{topic}-value", {"type": "record", "name": "R", "fields": fields})
    known, stored = ("--registry", registry.url), ["//4=", "YWJjZA=="]
    record("produce", topic, "--encode", *known, stdin=lines([json.dumps({"name": "A", "raw": x}) for x in stored]))
    export = record("consume", topic, *written, *known, *MASK).out
    assert record("produce", topic, *read_as, "--encode", "--allow", "masked-values", *known, stdin=export).code == 0
    read = record("consume", topic, "--decode", *known).out.splitlines()
    assert [json.loads(line)["raw"] for line in read] == stored * 2


@pytest.mark.parametrize("count", [3, 30_000])
def test_a_field_that_no_sampled_record_has_is_named(record, topic, target, count):
    record("produce", topic, stdin=lines([ANN] * count))
    advice = "has the field $.customerId (similar: $.customer)"
    assert advice in record("consume", topic, "--search", "$.customerId = c-1").err
    assert "sampled" not in record("consume", topic, "--search", "$.customer = c-2").err
    for limit in ((), ("-n", "1")):
        copied = record("copy", topic, target, "--search", "$.customerId = c-1", *limit, "-y")
        assert advice in copied.out + copied.err


def test_a_named_day_is_read_and_explained(record, topic):
    assert record("produce", topic, "--timestamp", "today", stdin="a").err.count("00:00:00 UTC") == 1
    assert "00:00:00 UTC" in record("offsets", topic, "--time", "today").err
    for option in ("--from", "--from-timestamp"):
        done = record("consume", topic, option, "yesterday")
        assert (done.out, "00:00:00 UTC" in done.err) == ("a\n", True)


def test_a_key_to_erase_matches_a_string_by_its_text(registry, topic, monkeypatch):
    def test_of(key):
        return key_test(SimpleNamespace(timeout_s=10), Secret(key), "schema")

    def stored(schema, payload):
        answer = registry.register(f"{topic}-{len(payload)}", schema)
        return b"\0" + answer.to_bytes(4) + payload

    monkeypatch.setattr(record_view, "find_registry", lambda session: JsonService("the registry", [registry.url]))
    text, number = stored({"type": "string"}, b"\x0442"), stored({"type": "int"}, b"\x54")
    assert [test_of(key)(text) for key in ("42", '"42"', "c-1")] == [True, True, False]
    assert [test_of(key)(number) for key in ("42", '"42"')] == [True, False]
    with pytest.raises(UsageError, match="not valid JSON"):
        test_of("c-1")(number)


@pytest.mark.parametrize("filters", [("--search", "not $.customerId = c-1"), ("--invert", "--search", "$.customerId")])
def test_a_negated_field_that_no_sampled_record_has_is_named(record, topic, target, filters):
    record("produce", topic, stdin=ANN)
    advice = "has the field $.customerId (similar: $.customer)"
    assert advice in record("consume", topic, *filters).err
    copied = record("copy", topic, target, *filters, "-y")
    assert advice in copied.out + copied.err
