"""Records with schema ids: what a reading decodes, and that a registry's failure never passes for a miss."""

import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, fix_results

from logctl.admin.contexts.service_kinds import LocalServiceDown
from logctl.admin.contexts.session import FrontEnd
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records import reading as readings
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.schemas import RecordSchemas, compile_codec
from logctl.admin.records.search.filters import Filters
from logctl.admin.records.search.selection import RecordSelection
from logctl.admin.records.search.terms import Unexamined
from logctl.admin.records.text import Undecodable
from logctl.common.errors import Unreachable
from logctl.schemas.registry_client import SchemaSource
from logctl.wire.records import Record

SESSION = SimpleNamespace(timeout_s=1, front_end=FrontEnd())
MASK = "logctl.mask=value:$.pin"
VALUE = DecodingChoice(parts=("value",))


def schema_of(*names):
    return json.dumps({"type": "record", "name": "R", "fields": [{"name": name, "type": "int"} for name in names]})


SCHEMAS = {1: schema_of("pin"), 2: schema_of("pin", "added"), 3: '"string"'}
WITH_ID = b"\0\0\0\0\1\x0e"


@pytest.fixture
def connected(monkeypatch):
    """Return a function that makes a reading whose registry has SCHEMAS, is 'silent' or is 'stopped'."""

    def connect(*properties, choice=DecodingChoice(), registry="up"):  # noqa: B008
        def of_id(_, number):
            if registry == "silent":
                raise Unreachable("no answer")
            return compile_codec(None, number, SchemaSource("AVRO", SCHEMAS[number]))

        service = Raised(LocalServiceDown("stopped")) if registry == "stopped" else SimpleNamespace(close=list)
        fix_results(monkeypatch, readings, find_registry=service)
        monkeypatch.setattr(RecordSchemas, "of_id", of_id)
        return RecordReading(ClusterTarget(properties=properties), ConnectionSettings(()), choice).connect(SESSION)

    return connect


def record(value, headers=()):
    return Record(0, 0, None, value, headers)


@pytest.mark.parametrize(
    ("registry", "properties", "value", "error"),
    [
        ("stopped", (), WITH_ID, LocalServiceDown),
        ("stopped", (MASK,), WITH_ID, LocalServiceDown),
        ("silent", (MASK,), WITH_ID, Unreachable),
        ("stopped", (), None, None),
        ("stopped", (), b"text", None),
        ("stopped", (), (7).to_bytes(8), None),
        ("stopped", ("logctl.mask=value",), WITH_ID, None),
        ("stopped", ("logctl.format=t:value=long",), (1 << 24).to_bytes(8), None),
        ("up", (MASK,), WITH_ID, None),
    ],
)
def test_a_search_fails_if_a_value_needs_a_registry_that_is_down(connected, registry, properties, value, error):
    selection = RecordSelection(connected(*properties, registry=registry), search="7")
    with pytest.raises(error) if error else nullcontext():
        selection.prepared("t", record(value))


@pytest.mark.parametrize(("value", "shown"), [(WITH_ID, b'{"pin":7}'), (b"text", b"text"), (None, None)])
@pytest.mark.parametrize("by_id_only", [(), ("value",)])
def test_a_value_without_an_id_is_undecodable_unless_only_ids_are_decoded(connected, by_id_only, value, shown):
    found = connected(choice=VALUE._replace(by_id_only=by_id_only)).prepared("t", record(value)).value
    assert (found, isinstance(found, Undecodable)) == (shown, value == b"text" and not by_id_only)


def test_a_chosen_file_decodes_data_without_an_id(connected, tmp_path):
    (file := tmp_path / "r.avsc").write_text(SCHEMAS[1])
    reading = connected(choice=VALUE._replace(files={"value": str(file)}))
    assert reading.prepared("t", record(b"\x0e")).value == b'{"pin":7}'


@pytest.mark.parametrize(("masks", "shown"), [((), WITH_ID), ((MASK,), b"***")])
def test_data_that_fits_both_the_file_and_an_id_is_not_decoded_and_is_hidden_by_masks(
    connected, tmp_path, masks, shown
):
    (file := tmp_path / "r.avsc").write_text(schema_of(*"abcdef"))
    found = connected(f"logctl.schema.location={file}", *masks, choice=VALUE).prepared("t", record(WITH_ID)).value
    assert (found, "ambiguous" in found.reason, "--schema-file" in found.reason) == (shown, True, not masks)


@pytest.mark.parametrize(("form", "data"), [("string", WITH_ID), ("msgpack", b"\x81\xa1a\x01")])
def test_a_value_that_is_masked_whole_needs_a_schema_only_if_it_had_one(connected, form, data):
    choice = VALUE if form == "string" else DecodingChoice({"value": form})
    found = connected("logctl.mask=value", choice=choice).prepared("t", record(data)).value
    assert (found, getattr(found, "needs_schema", False)) == (b"***", form == "string")


@pytest.mark.parametrize("registry", ["up", "stopped"])
def test_an_internal_topic_is_read_in_its_own_format_even_when_schemas_are_asked_for(connected, registry):
    stored = Record(0, 0, b"\0\1\0\1g\0\1t\0\0\0\0", b"\0\3" + bytes(8) + bytes(4) + b"\0\0" + bytes(8), ())
    found = connected(choice=VALUE, registry=registry).prepared("__consumer_offsets", stored)
    assert json.loads(found.value)["offset"] == 0


def test_a_record_of_an_internal_topic_in_a_foreign_format_is_decoded_by_its_id(connected):
    assert connected(choice=VALUE).prepared("__consumer_offsets", record(WITH_ID)).value == b'{"pin":7}'


@pytest.mark.parametrize(
    ("value", "has_header", "is_examined"),
    [
        (b"\0\0\0\0\1\2\2\2", False, True),
        (b"\0\0\0\0\1\2\2", False, False),
        (b'{"a": 1}', True, True),
        (b"{\0\xff", True, False),
        (b"text", True, False),
    ],
)
def test_a_value_that_its_id_does_not_decode_is_a_miss_only_as_a_number_or_json(
    connected, value, has_header, is_examined
):
    headers = (("__value_schema_id", WITH_ID[:5]),) * has_header
    with nullcontext() if is_examined else pytest.raises(Unexamined):
        assert RecordSelection(connected(), Filters(value_regex="absent")).selected("t", record(value, headers)) is None


def test_a_schema_that_is_a_string_is_searched_without_its_quotes(connected):
    assert RecordSelection(connected(), Filters(value_regex="^ab$")).selected("t", record(b"\0\0\0\0\3\4ab"))


@pytest.mark.parametrize(("search", "notes"), [("$.added = 1", 1), ("$.pin = 7", 0)])
def test_a_search_says_that_only_some_versions_have_its_field(connected, search, notes):
    selection = RecordSelection(connected(), search=search)
    for offset, value in enumerate((WITH_ID, b"\0\0\0\0\2\x0e\2")):
        selection.selected("t", record(value)._replace(offset=offset))
    assert len(selection.result_notes(has_matches=True)) == notes
