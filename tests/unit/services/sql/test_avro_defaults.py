"""An old record with added defaults equals the record that the new schema writes from the same document."""

import json

import pytest

from logctl.schemas.codecs.avro_codec import AvroCodec
from logctl.schemas.codecs.avro_json import avro_to_json
from logctl.schemas.formats import parse
from logctl.services.sql.model.avro_defaults import AddedDefaults


def record(name, *fields):
    return {"type": "record", "name": name, "fields": list(fields)}


def field(name, avro, **more):
    return {"name": name, "type": avro, **more}


ADDED = [
    field("text", ["string", "null"], default='é"'),
    field("rate", "double", default=0.5),
    field("day", {"type": "int", "logicalType": "date"}, default=3),
    field("fee", {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, default="\u00ff"),
    field("tags", {"type": "map", "values": {"type": "array", "items": "boolean"}}, default={"a": [True]}),
    field("inner", record("Inner", field("n", "long", default=7)), default={}),
]


def root_of(schema):
    return parse("AVRO", json.dumps(schema)).root


def text_of(schema, document):
    codec = AvroCodec([json.dumps(schema)])
    return avro_to_json(root_of(schema), codec)(bytes(5) + codec.encode(document))


@pytest.mark.parametrize(
    ("schema", "document"),
    [
        (lambda *added: record("R", *added), {}),
        (lambda *added: record("R", field("n", "int"), *added), {"n": 1}),
        (lambda *added: record("R", field("next", ["null", "R"]), *added), {"next": {"next": None}}),
        (lambda *added: record("R", field("a", {"type": "array", "items": record("I", *added)})), {"a": [{}, {}]}),
    ],
)
def test_defaults_are_added_at_every_depth(schema, document):
    fill = AddedDefaults(root_of(schema()), root_of(schema(*ADDED))).filler()
    assert json.loads(fill(text_of(schema(), document))) == json.loads(text_of(schema(*ADDED), document))


def test_a_renamed_field_and_another_record_type_get_no_default():
    old = root_of(record("R", field("n", "int")))
    for new in (record("R", field("m", "int", default=1, aliases=["n"])), record("Other", *ADDED)):
        assert AddedDefaults(old, root_of(new)).filler() is None
