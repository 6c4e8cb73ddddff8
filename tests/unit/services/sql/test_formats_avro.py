"""The quick readers of Avro data, against the general codec."""

from __future__ import annotations

import io
import json
import random
from itertools import count

import fastavro
import numpy as np
import pytest

from logctl.schemas.codecs.avro_codec import AvroCodec
from logctl.schemas.codecs.avro_json import avro_to_json
from logctl.schemas.codecs.codec import without_branch_names, zigzag
from logctl.schemas.formats import parse
from logctl.services.sql.model.avro_columns import flat_to_json, is_flat
from logctl.services.sql.model.schema_columns import SchemaTypes
from logctl.wire.record_chunk import BinaryColumn

HEADER = b"\0\0\0\0\1"
LEAVES = [
    ("boolean", [True, False]),
    ("int", [0, -65, 2**31 - 1]),
    ("long", [64, -(2**63)]),
    ("float", [0.1, float("nan")]),
    ("double", [1e300, float("-inf")]),
    ("string", ["", 'é"%s\n' * 30]),
    ({"type": "bytes", "logicalType": "decimal", "precision": 5, "scale": 2}, [b"\xff", b"\1\0"]),
    ({"type": "int", "logicalType": "date"}, [-1]),
    ({"type": "long", "logicalType": "time-micros"}, [1]),
    ({"type": "long", "logicalType": "timestamp-millis"}, [1_700_000_000_001]),
    ({"type": "long", "logicalType": "local-timestamp-micros"}, [-1]),
]


def random_type(chance: random.Random, names, depth: int):
    """A schema and a value."""
    kinds = ["leaf", "enum", "fixed", "record", "array", "map"][: 6 if depth < 3 else 3]
    kind = chance.choice(kinds) if depth else "record"
    if kind == "leaf" or (kind in ("enum", "fixed") and chance.random() < 0.7):
        schema, values = chance.choice(LEAVES)
        return schema, chance.choice(values)
    if kind in ("enum", "fixed"):
        details, value = ({"symbols": ["A", "B"]}, "B") if kind == "enum" else ({"size": 2}, b"\0\xff")
        return {"type": kind, "name": next(names), **details}, value
    members = [random_type(chance, names, depth + 1) for _ in range(4 if kind == "record" else 1)]
    members = [(["null", s], chance.choice([None, v])) if chance.random() < 0.3 else (s, v) for s, v in members]
    if kind == "record":
        fields = [{"name": f"f{index}", "type": schema} for index, (schema, _) in enumerate(members)]
        return {"type": kind, "name": next(names), "fields": fields}, {f"f{i}": v for i, (_, v) in enumerate(members)}
    (schema, value), size = members[0], chance.randrange(3)
    if kind == "array":
        return {"type": kind, "items": schema}, [value] * size
    return {"type": kind, "values": schema}, dict.fromkeys("ab"[:size], value)


def readers(schema, *, with_codec: bool = True):
    text = json.dumps(schema)
    codec = AvroCodec([text]).within_precision()
    compiled = avro_to_json(parse("AVRO", text).root, codec if with_codec else None)
    return (
        lambda data: json.loads(compiled(HEADER + data)),
        lambda data: without_branch_names(codec.decode(data).document),
    )


def outcome(read, data: bytes):
    try:
        return read(data)
    except ValueError as error:
        return str(error)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_valid_and_damaged_data_reads_as_with_the_codec(seed):
    chance = random.Random(seed)
    schema, value = random_type(chance, (f"N{number}" for number in count()), 0)
    fastavro.schemaless_writer(buffer := io.BytesIO(), schema, value)
    data, (compiled, general) = buffer.getvalue(), readers(schema)
    assert readers(schema, with_codec=False)[0](data) == general(data)
    for _ in range(40):
        at = chance.randrange(len(data))
        damaged = data[:at] + chance.randbytes(chance.randrange(3)) + data[at + chance.choice([1, 1, len(data)]) :]
        assert outcome(compiled, damaged) == outcome(general, damaged)


def test_a_flat_schema_is_read_a_field_at_a_time_as_with_the_codec():
    chance = random.Random(1)
    rare = ("float", "decimal", "time-micros")
    leaves = [leaf for leaf in LEAVES if not any(name in str(leaf[0]) for name in rare)]
    leaves += [({"type": "enum", "name": "E", "symbols": ["A", "B"]}, ["A", "B"])]
    leaves += [(["null", "string"], [None, "é"]), (["long", "null"], [None, 300])]
    inner = {"type": "record", "name": "Inner", "fields": [{"name": "select", "type": "string"}]}
    leaves += [(["null", inner], [None, {"select": "x"}])]
    fields = [{"name": f"f{index}", "type": leaf} for index, (leaf, _) in enumerate(leaves)]
    schema = {"type": "record", "name": "R", "fields": fields}
    root, (_, general) = parse("AVRO", json.dumps(schema)).root, readers(schema)
    assert is_flat(root)
    payloads, strict = [], AvroCodec([json.dumps(schema)])
    for number in range(600):
        value = {f"f{index}": chance.choice(values) for index, (_, values) in enumerate(leaves)}
        fastavro.schemaless_writer(buffer := io.BytesIO(), schema, value)
        data, at = buffer.getvalue(), chance.randrange(buffer.tell())
        if number % 2:
            data = data[:at] + chance.randbytes(chance.randrange(3)) + data[at + chance.choice([1, 1, len(data)]) :]
        if "UTF-8" not in str(outcome(strict.decode, data)):
            payloads.append(data)
    column = BinaryColumn.from_list([HEADER + data for data in payloads])
    documents = flat_to_json(root, column, np.ones(len(payloads), np.bool_)).to_list()
    expected = [outcome(general, data) for data in payloads]
    assert all(json.loads(found) == wanted for found, wanted in zip(documents, expected, strict=True) if found)
    assert sum(map(bool, documents)) > 100


def test_a_block_with_its_size_is_read():
    compiled, _ = readers({"type": "array", "items": "int"}, with_codec=False)
    assert compiled(b"".join(map(zigzag, (-2, 2, 5, 6, 1, 7, 0)))) == [5, 6, 7]


def test_a_count_of_items_without_bytes_is_refused_at_once():
    compiled, _ = readers({"type": "array", "items": "null"})
    assert compiled(zigzag(2) + b"\0") == [None, None]
    assert "more values than logctl's safety limit" in outcome(compiled, zigzag(2**60) + b"\0")


def test_recursive_types_and_unions_of_several_types_are_json():
    fields = {"next": ["null", "Node"], "either": ["int", "long", "string"]}
    schema = {"type": "record", "name": "Node", "fields": [{"name": n, "type": t} for n, t in fields.items()]}
    assert str(SchemaTypes().of_avro(parse("AVRO", json.dumps(schema)).root)) == 'STRUCT("next" JSON, "either" JSON)'
    assert readers(schema)[0](b"\2\0\2\2\4\2a") == {"next": {"next": None, "either": 1}, "either": "a"}


def test_named_types_that_multiply_give_a_bounded_type():
    schema = {"type": "record", "name": "N0", "fields": [{"name": "a", "type": "int"}]}
    for level in range(1, 10):
        fields = [{"name": f"f{index}", "type": f"N{level - 1}" if index else schema} for index in range(10)]
        schema = {"type": "record", "name": f"N{level}", "fields": fields}
    assert len(str(SchemaTypes().of_avro(parse("AVRO", json.dumps(schema)).root))) < 500_000
    assert "ends too early" in outcome(readers(schema)[0], b"\0")


def test_a_json_choice_that_leads_back_to_itself_is_a_json_column():
    schema = parse("JSON", '{"anyOf": [{"$ref": "#"}, {"type": "null"}]}')
    assert str(SchemaTypes().of_json_schema(schema.root)) == "JSON"
