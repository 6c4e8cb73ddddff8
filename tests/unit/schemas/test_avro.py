"""Avro schemas: what is refused, the stored and the normalized text, references, and schema resolution."""

from __future__ import annotations

import json

import fastavro
import pytest

from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import InvalidSchema, parse


def avro(document, *references):
    return parse("AVRO", json.dumps(document), references)


def record(name="Order", /, **fields):
    """A field is a type, or a pair of a type and more attributes."""
    pairs = {key: value if isinstance(value, tuple) else (value, {}) for key, value in fields.items()}
    listed = [{"name": key, "type": kind, **more} for key, (kind, more) in pairs.items()]
    return {"type": "record", "name": name, "fields": listed}


def enum(*symbols, **more):
    return {"type": "enum", "name": "State", "symbols": symbols, **more}


def fixed(size):
    return {"type": "fixed", "name": "Hash", "size": size}


def array(items):
    return {"type": "array", "items": items}


def reasons(reader, writer):
    return [f"{found.kind} {found.path}".strip() for found in incompatibilities("BACKWARD", reader, [(1, writer)])]


@pytest.mark.parametrize(
    ("document", "message"),
    [
        (record(id="integer"), 'Order.id: the type "integer" is not defined'),
        (record(lines=array(record("Line", sku=7))), r"Order.lines\[\].sku: an Avro type must be a name"),
        (record(id=["int", "int"]), "Order.id: the Avro union branch of type int occurs 2 times"),
        (record(id=["int", ["null"]]), "Order.id: an Avro union cannot have a union"),
        (record(a=fixed(1), b=fixed(2)), 'Order.b: the Avro type "Hash" is already defined'),
        (record(a=fixed(-1)), "Order.a: the size -1"),
        (record(a=fixed(True)), "Order.a: the size true"),
        (record(a={"type": "map"}), 'Order.a: the Avro attribute "values" is missing'),
        (record(a=("int", {"order": "up"})), 'Order.a: the sort order "up"'),
        (record(a=("int", {"aliases": "b"})), 'Order.a: the Avro attribute "aliases" must be an array'),
        (record(**{"a-b": "int"}), 'Order: "a-b" is not an Avro name'),
        (record("1st"), 'top level: "1st" is not an Avro name'),
        (record("int"), 'the Avro type "int" is already defined'),
        ({**record(), "fields": [{"name": "a", "type": "int"}] * 2}, "Order: the Avro field named a occurs 2 times"),
        ({**record(), "fields": {}}, 'Order: the Avro attribute "fields" must be an array'),
        (enum("A", "A"), "State: the Avro enum symbol A occurs 2 times"),
        (enum("A", default="B"), 'State: the default "B" is not a symbol'),
    ],
)
def test_an_invalid_schema_is_refused_with_its_path(document, message):
    with pytest.raises(InvalidSchema, match=message):
        avro(document)


@pytest.mark.parametrize(
    ("document", "warning"),
    [
        (record(a="Hash", b=fixed(1)), 'Order.a: the type "Hash" is used before'),
        (record(a=fixed(1), b=fixed(1)), 'Order.b: the type "Hash" is defined again'),
        (record(a=("string", {"default": None})), "Order.a: the default null does not fit"),
        (record("db-1.Order"), '"db-1"'),
        (record(größe="int"), '"größe"'),
    ],
)
def test_what_other_parsers_refuse_gives_one_warning(document, warning):
    (message,) = avro(document).warnings
    assert warning in message


def test_comments_and_the_place_of_a_definition_are_not_stored():
    plain = avro(record(a=(fixed(1), {"doc": "// /* */"}), b="Hash"))
    other = json.dumps(record(a=("Hash", {"doc": "// /* */"}), b=fixed(1)))
    assert plain.warnings == ()
    assert parse("AVRO", f'/* "Licence\n */ {other[:-1]} // last\n}}').text == plain.text
    with pytest.raises(InvalidSchema, match="line 3, column 4"):
        parse("AVRO", "/*\n\n*/ x")


@pytest.mark.slow
@pytest.mark.parametrize("count", [100, 3000])
def test_a_chain_of_later_definitions_that_is_too_deep_to_store_is_refused(count):
    with pytest.raises(InvalidSchema, match="nested"):
        avro([*(record(f"T{level}", a=f"T{level + 1}") for level in range(count)), record(f"T{count}")])


@pytest.mark.parametrize(
    "fields",
    [
        {"a-b": "int"},
        {"a": enum("A", default="B")},
        {"a": ("int", {"aliases": "b"})},
        {"a": ("double", {"default": float("nan")})},
    ],
)
def test_an_existing_schema_may_have_a_fault_and_pass_it_on(fields):
    def existing(**more):
        return parse("AVRO", json.dumps(record(**fields, **more)), existing=True)

    old, new = existing(), existing(c=("int", {"default": 0}))
    new.require_valid([old])
    assert reasons(new, old) == []
    with pytest.raises(InvalidSchema):
        new.require_valid()
    with pytest.raises(InvalidSchema, match="c-d"):
        existing(**{"c-d": "int"}).require_valid([old])


def test_the_stored_text_is_compact_and_has_the_attribute_order_of_the_java_library():
    given = """{"z": 1.50, "fields": [{"default": "é", "doc": "d", "type": {"type": "string"}, "name": "id"},
        {"name": "next", "order": "ascending", "type": ["null", "shop.Order"]}],
        "name": "shop.Order", "type": "record"}"""
    assert parse("AVRO", given).text == (
        '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"string","doc":"d",'
        '"default":"é"},{"name":"next","type":["null","Order"]}],"z":1.50}'
    )


def test_normalizing_sorts_properties_and_aliases_but_not_fields():
    first = avro({**record(a="int", b="int"), "x": {"p": 1, "q": 2}, "y": 2, "aliases": ["M", "N"]})
    second = avro({**record(a="int", b="int"), "y": 2, "x": {"q": 2, "p": 1}, "aliases": ["N", "M"]})
    assert first.text != second.text
    assert first.normalized_text == second.normalized_text
    assert avro(record(a="int", b="int")).normalized_text != avro(record(b="int", a="int")).normalized_text


def test_a_referenced_type_is_stored_by_name_and_defined_once_for_a_codec():
    money = ("shop.Money", avro(record("shop.Money", cents="long")))
    line = ("shop.Line", avro(record("shop.Line", price="Money"), money))
    order = avro(record(line="shop.Line", total="shop.Money"), line, money)
    assert json.loads(order.text) == record(line="shop.Line", total="shop.Money")
    assert fastavro.validate({"line": {"price": {"cents": 1}}, "total": {"cents": 1}}, order.standalone())


def test_a_change_inside_a_reference_is_found():
    old, new = (avro(record(total="Money"), ("m", avro(record("Money", cents=kind)))) for kind in ("long", "int"))
    assert reasons(new, old) == ["TYPE_MISMATCH total.cents"]


def test_two_references_may_not_define_one_name_differently():
    with pytest.raises(InvalidSchema, match="reference b and another reference define the type Hash differently"):
        avro("Hash", ("a", avro(fixed(1))), ("b", avro(fixed(2))))


@pytest.mark.parametrize(
    ("writer", "reader", "expected"),
    [
        ("int", "double", []),
        ("string", "bytes", []),
        ("long", "int", ["TYPE_MISMATCH"]),
        (record(a="int"), record(), []),
        (record(), record(a=("int", {"default": 0})), []),
        (record(), record(a=(["int", "null"], {"default": None})), []),
        (record(), record(a=["null", "int"]), ["READER_FIELD_MISSING_DEFAULT_VALUE a"]),
        (record(), record(a=("int", {"default": "0"})), ["READER_FIELD_MISSING_DEFAULT_VALUE a"]),
        (record(), record(a=(record("B", b="int"), {"default": {}})), ["READER_FIELD_MISSING_DEFAULT_VALUE a"]),
        (record(), record(a=(record("B", b=array("int")), {"default": {"b": [1]}})), []),
        (record(a="int"), record(b=("long", {"aliases": ["a"]})), []),
        (record(a="string"), record(b=("long", {"aliases": ["a"], "default": 0})), ["TYPE_MISMATCH b"]),
        (record(a="int", b="int"), record(b=("int", {"aliases": ["a"]})), ["AMBIGUOUS_FIELD_ALIAS b"]),
        (record("A"), record("B"), ["NAME_MISMATCH"]),
        (record("x.A"), record("y.A"), []),
        (record("x.A"), ["null", {**record("x.B"), "aliases": ["A"]}], []),
        (enum("A", "B"), enum("A"), ["MISSING_ENUM_SYMBOLS"]),
        (enum("A", "B"), enum("A", default="A"), []),
        (record(h=fixed(4)), record(h=fixed(8)), ["FIXED_SIZE_MISMATCH h"]),
        ("int", ["null", "long"], []),
        (["int", "long"], "double", []),
        (record(a=["null", "int"]), record(a="int"), ["TYPE_MISMATCH a"]),
        (record(a=["null", "int"]), record(a=["int", "string"]), ["MISSING_UNION_BRANCH a"]),
        (
            record(lines=["null", array(record("Line", sku="string"))]),
            record(lines=["null", array(record("Line", sku="int", count="int"))]),
            ["TYPE_MISMATCH lines[].sku", "READER_FIELD_MISSING_DEFAULT_VALUE lines[].count"],
        ),
        (record(next=["null", "Order"], a="int"), record(next=["null", "Order"], a="long"), []),
        (record(next=["null", "Order"], a="long"), record(next=["null", "Order"], a="int"), ["TYPE_MISMATCH a"]),
    ],
)
def test_resolution(writer, reader, expected):
    assert reasons(avro(reader), avro(writer)) == expected


@pytest.mark.slow
def test_a_type_used_twice_at_each_of_a_thousand_levels_is_compared_once():
    def doubling(leaf):
        levels = [record(f"T{level}", a=f"T{level - 1}", b=f"T{level - 1}") for level in range(1, 1000)]
        types = avro([record("T0", leaf=leaf), *levels])
        return avro("T999", ("types", types))

    assert reasons(doubling("long"), doubling("int")) == []
    found = reasons(doubling("int"), doubling("long"))
    assert found
    assert all(reason.startswith("TYPE_MISMATCH a.a.") and reason.endswith(".leaf") for reason in found)
