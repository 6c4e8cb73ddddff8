"""The schema ids of loaded records: their check against the target's registry, and their replacement."""

from types import SimpleNamespace

import pytest

from logctl.admin.records import record_view
from logctl.admin.records.encoding import EncodingStyle, PartEncoder, PayloadEncoder, SchemaChoice
from logctl.admin.records.loading import loaded_ids, schema_evidence
from logctl.admin.records.registry_look_up import look_up
from logctl.admin.records.schemas import compile_codec
from logctl.admin.records.text import DecodedJson, SchemaMisfit
from logctl.common.errors import Unreachable
from logctl.schemas.registry_client import SchemaSource
from logctl.wire.records import NewRecord

SCHEMAS = {1: SchemaSource("AVRO", '"string"'), 2: SchemaSource("AVRO", '["string"]'), 3: SchemaSource("AVRO", '"int"')}


def framed(schema_id, payload=b"\x02a"):
    return b"\0" + schema_id.to_bytes(4) + payload


def findings(monkeypatch, values, subjects, *, obstacle=""):
    """Load values of topic `old` into topic `t`, and return the numbers of refusals and of other findings."""
    registry = SimpleNamespace(
        versions=subjects.get,
        schema=SCHEMAS.get,
        lookup=lambda name, source, deleted: source in map(SCHEMAS.get, subjects.get(name, ())),
    )
    monkeypatch.setattr(record_view, "find_registry", lambda _: None)
    monkeypatch.setattr(loaded_ids, "look_up", lambda _, ask, __: (None if obstacle else ask(registry), obstacle))
    session = SimpleNamespace(renewed=lambda: session, _replace=dict)
    ids = loaded_ids.LoadedIds(session, "t", ["key", "value"])
    refusing = [found.refuses for value in values for found in ids.check(NewRecord(None, value), "old", {})]
    return refusing.count(True), refusing.count(False)


@pytest.mark.parametrize(
    ("value", "subjects", "warnings"),
    [
        (framed(1), {"t-value": [1]}, 0),
        (framed(1), {}, 0),
        (framed(1), {"t-value": [3]}, 1),
        (framed(1), {"t-value": [3], "old-value": [1]}, 0),
        (framed(1, b"\x7e"), {}, 1),
        (framed(9), {}, 1),
        (framed(0), {}, 0),
        (b"\1" + framed(9)[1:], {}, 0),
        (framed(1, b"\x7eab"), {}, 0),
        (framed(1, b"\x7eab"), {"t-value": [1]}, 1),
        (framed(9, b"abc"), {"t-value": [1]}, 0),
        (framed(1 << 24), {}, 0),
    ],
)
def test_a_foreign_id_is_refused_once_unless_the_bytes_may_be_a_number(monkeypatch, value, subjects, warnings):
    assert findings(monkeypatch, [value, value], subjects) == (warnings, 0)


def test_ids_that_were_not_checked_get_one_note(monkeypatch):
    values = [framed(number) for number in range(10, 35)]
    assert findings(monkeypatch, values, {}) == (20, 1)
    assert findings(monkeypatch, values, {}, obstacle="down") == (0, 1)
    assert findings(monkeypatch, [framed(9, b"abc")], {}, obstacle="down") == (0, 0)


def test_a_look_up_returns_a_failure_as_its_reason_and_closes_the_service():
    def fail(_):
        raise Unreachable("down")

    closed = []
    service = SimpleNamespace(close=lambda: closed.append(1))
    assert look_up(lambda: service, lambda _: 7, 10) == (7, "")
    assert (look_up(lambda: service, fail, 10), closed) == ((None, "down"), [1, 1])


@pytest.mark.parametrize(
    ("values", "has_subject", "warns"),
    [
        ([b"text", framed(1)], False, True),
        ([b"text"], True, False),
        ([framed(1, b"abc")], False, False),
        ([None], True, True),
        ([], False, False),
        (None, True, True),
    ],
)
def test_recent_values_or_else_a_subject_show_that_a_topic_needs_ids(monkeypatch, values, has_subject, warns):
    sample = values and [(0, NewRecord(None, value)) for value in values]
    monkeypatch.setattr(schema_evidence, "_has_subject", lambda *_: has_subject)
    assert len([*schema_evidence.missing_id_consequence(None, SimpleNamespace(topic="t", sample=sample))]) == warns


def encoder(part, notes, **choice):
    """Return an encoder for a subject whose versions have the ids 1, 2 and 3."""
    schemas = SimpleNamespace(
        versions_of=lambda _: [1, 2, 3],
        of_subject=lambda _, version: compile_codec(None, version or 3, SCHEMAS[version or 3]),
    )
    return PartEncoder(part, SchemaChoice("t", **choice), lambda: schemas, EncodingStyle(), schemas, notes.append)


def test_an_exported_line_gets_the_newest_version_that_it_fits():
    notes = []
    lines = [NewRecord(None, DecodedJson.of(text, 9)) for text in (b"5", b'"a"', b'"b"')]
    encode = encoder("value", notes).encoded
    assert ([encode(line, 1).value[4] for line in lines], len(notes)) == ([3, 2, 2], 1)


@pytest.mark.parametrize(("exported_id", "choice"), [(None, {}), (9, {"version": 3})])
def test_a_new_line_or_a_named_version_gets_no_earlier_version(exported_id, choice):
    with pytest.raises(SchemaMisfit):
        encoder("value", [], **choice).encoded(NewRecord(None, DecodedJson.of(b'"a"', exported_id)), 1)


@pytest.mark.parametrize(("exported_id", "former"), [(9, framed(9, b"\2")), (3, None), (None, None)])
def test_a_key_with_another_id_remembers_the_bytes_that_placed_it(exported_id, former):
    key = encoder("key", []).encoded(NewRecord(DecodedJson.of(b"1", exported_id), None), 1).key
    assert (key, getattr(key, "former", None)) == (framed(3, b"\2"), former)


@pytest.mark.parametrize(
    ("part", "text", "advice"),
    [
        ("value", b'"***"', '"***"'),
        ("value", b'"\\u0000\\u0000"', "--decode"),
        ("key", b'"\\u0000\\u0000"', "--decode-key"),
        ("value", b'"a"', ""),
    ],
)
def test_a_line_that_does_not_fit_gets_advice_for_masks_and_for_undecoded_data(part, text, advice):
    with pytest.raises(SchemaMisfit) as raised:
        encoder(part, []).encoded(NewRecord(text, text), 1)
    assert advice in raised.value.hint.split() if advice else not raised.value.hint


@pytest.mark.parametrize(("part", "option"), [("key", "--encode-key"), ("value", "--encode")])
def test_a_line_that_does_not_fit_its_own_id_names_the_option_for_the_topics_schema(part, option):
    schemas = SimpleNamespace(of_id=lambda number: compile_codec(None, number, SCHEMAS[number]))
    text = DecodedJson.of(b'"a"', 3)
    with pytest.raises(SchemaMisfit) as raised:
        PartEncoder(part, None, lambda: schemas, EncodingStyle(), schemas, print).encoded(NewRecord(text, text), 1)
    assert option in raised.value.hint.split()


@pytest.mark.parametrize(
    ("part", "chosen", "named", "option"),
    [("value", "", "", "--message"), ("key", "", "", "--key-message"), ("value", "A", "", ""), ("value", "", "A", "")],
)
def test_other_messages_are_offered_only_if_the_first_was_a_guess(part, chosen, named, option):
    source = SchemaSource("PROTOBUF", 'syntax = "proto3"; message A {} message B {}')
    schemas = SimpleNamespace(of_id=lambda number: compile_codec(None, number, source))
    hint = PayloadEncoder(schemas, SchemaChoice(id=1, message=chosen)).message_hint(part, DecodedJson.of(b"", 1, named))
    assert option in hint.split() if option else not hint


def test_doubtful_ids_beyond_the_limit_get_no_note(monkeypatch):
    assert findings(monkeypatch, [framed(number, b"abc") for number in range(10, 35)], {}) == (0, 0)


def test_a_guid_that_the_registry_lacks_is_a_fault():
    registry = SimpleNamespace(versions=lambda _: [], id_of_guid=lambda _: None)
    record = NewRecord(None, b"\2a", (("__value_schema_id", b"\1" + bytes(range(16))),))
    assert "no schema" in loaded_ids._fault(registry, *loaded_ids._use_of(record, "value"), "t", "")
