"""JSON schemas: drafts, references, patterns, and the rules of compatibility."""

from __future__ import annotations

import json
import re
import socket

import pytest

from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import InvalidSchema, parse
from logctl.schemas.json_schema.patterns import search

DRAFT_3 = {"$schema": "http://json-schema.org/draft-03/schema#"}
DRAFT_4 = {"$schema": "http://json-schema.org/draft-04/schema#"}
DRAFT_2019 = {"$schema": "https://json-schema.org/draft/2019-09/schema"}
DRAFT_2020 = {"$schema": "https://json-schema.org/draft/2020-12/schema"}
TEXT, INTEGER, NUMBER, NULL = ({"type": name} for name in ("string", "integer", "number", "null"))
CLOSED = {"additionalProperties": False}


def schema(document, *references):
    return parse("JSON", json.dumps(document), references)


def having(**properties):
    return {"type": "object", "properties": properties}


def further(inner):
    return {"additionalProperties": inner}


def pair(*items, rest=True):
    return {"type": "array", "items": list(items), "additionalItems": rest}


def reasons(reader, writer):
    return [f"{found.kind} {found.path}" for found in incompatibilities("BACKWARD", reader, [(1, writer)])]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("document", "message"),
    [
        ([], "#: a JSON schema must be an object or a boolean"),
        (having(a={"type": "text"}), "#/properties/a/type: 'text' is not one of"),
        (having(a="string"), "#/properties: a: 'string' is not of type"),
        ({"oneOf": [TEXT, {"minLength": "1"}]}, "#/oneOf/1/minLength: '1' is not of type"),
        ({"allOf": {}}, "#/allOf"),
        ({"required": "a"}, "#/required"),
        ({"$ref": "#/definitions/a~1b", "definitions": {"a/b": {"items": 1}}}, "#/definitions/a~1b/items"),
        ({**DRAFT_2020, "items": [TEXT]}, "#/items"),
        ({**DRAFT_4, "exclusiveMinimum": 1, "minimum": 0}, "#/exclusiveMinimum"),
        (having(a={"pattern": "("}), '#/properties/a: the JSON schema pattern "\\(" is invalid'),
        (having(a={"$ref": "#/definitions/gone"}), r"#/properties/a/\$ref: .* is not in this schema"),
        ({"$ref": "#/components/a", "components": {"a": {"type": 1}}}, "#/components/a/type"),
        ({"$ref": "#/title", "title": "t"}, "#/title: a JSON schema must be an object"),
        ({"dependencies": {"a": ["b", *({"n": n} for n in range(20_000))]}}, "#/dependencies: a: "),
        ({"anyOf": [{}] * 20_000}, "more than 20000 subschemas"),
        (
            {"$id": "a" * 3000, "not": {"$id": "b" * 3000}},
            r"#/not: the \$id values of this subschema and its enclosing",
        ),
    ],
)
def test_an_invalid_schema_is_refused_with_its_path(document, message):
    with pytest.raises(InvalidSchema, match=message):
        schema(document)


def test_the_stored_text_is_compact_and_the_normalized_text_has_sorted_keys():
    parsed = parse("JSON", '{ "type": "number", "maximum": 1.10, "enum": [2, 1], "a": {"z": 1, "é": 2} }')
    assert parsed.text == '{"type":"number","maximum":1.10,"enum":[2,1],"a":{"z":1,"é":2}}'
    assert parsed.normalized_text == '{"a":{"z":1,"é":2},"enum":[2,1],"maximum":1.10,"type":"number"}'


def test_a_ref_is_never_fetched_or_read(tmp_path):
    (tmp_path / "a.json").write_text("{}")
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        url = f"http://127.0.0.1:{server.getsockname()[1]}/a.json"
        for target in (url, (tmp_path / "a.json").as_uri(), str(tmp_path / "a.json")):
            with pytest.raises(InvalidSchema, match="logctl fetches no URL or file"):
                schema({"$ref": target})
        assert schema({"$schema": url, **TEXT}).validator.is_valid("a")
        with pytest.raises(BlockingIOError):
            server.accept()


@pytest.mark.parametrize("identity", [{}, {"$id": "https://shop.example/schemas/order.json"}])
@pytest.mark.parametrize("name", ["line.json", "../common/line.json", "https://shop.example/line"])
def test_references_are_used_by_the_validator_and_by_the_rules(identity, name):
    def order(cents):
        money = schema({"definitions": {"cents": cents}})
        line = schema(having(price={"$ref": "money.json#/definitions/cents"}), ("money.json", money))
        return schema({**identity, **having(line={"$ref": name})}, (name, line))

    assert order(INTEGER).validator.is_valid({"line": {"price": 1}})
    assert not order(INTEGER).validator.is_valid({"line": {"price": 1.5}})
    assert reasons(order(NUMBER), order(INTEGER)) == []
    assert reasons(order(INTEGER), order(NUMBER)) == ["TYPE_NARROWED #/properties/line/properties/price"]


@pytest.mark.parametrize(
    ("document", "place", "valid", "invalid"),
    [
        ({**DRAFT_4, **having(), "required": []}, "#/required", {}, 1),
        ({**TEXT, "examples": "a"}, "#/examples", "a", 1),
        ({**TEXT, "pattern": r"\A[\w-.]+\z"}, "#", "ab", "ab\n"),
        ({"patternProperties": {r"^[\w-.]+$": INTEGER}} | CLOSED, "#", {"a-.": 1}, {"a/": 1}),
        ({**TEXT, "definitions": {"a": {"$ref": "#/gone"}}}, "#/definitions/a/$ref", "a", 1),
        ({"$ref": "#/$defs/a", "definitions": {"a": TEXT}}, "#/$ref", "a", 1),
        ({"items": {"$ref": "#t"}, "$defs": {"a": {"$id": "#t", **TEXT}}}, "#/items/$ref", ["a"], [1]),
        (having(a={"anyOf": []}), "#/properties/a/anyOf", {}, {"a": 1}),
        ({"multipleOf": -2}, "#/multipleOf", 4, 3),
        ({**DRAFT_3, "required": ["a"]}, "#/$schema", {"a": 1}, {}),
    ],
)
def test_what_confluent_tolerates_gives_a_warning_and_is_validated(document, place, valid, invalid):
    parsed = schema(document)
    assert [warning.partition(": ")[0] for warning in parsed.warnings] == [place]
    for validator in (parsed.validator, schema({"$ref": "other.json"}, ("other.json", parsed)).validator):
        assert validator.is_valid(valid)
        assert not validator.is_valid(invalid)
    assert json.loads(parsed.text) == json.loads(parsed.normalized_text) == document


@pytest.mark.parametrize(
    ("pattern", "matching", "other"),
    [
        (r"^(?<first>\p{Lu})[\p{Ll}\d]+\k<first>$", "Éé1É", "Éé1E"),
        (r"^\P{Alpha}\h\x{41}\Q.*\E$", "1 A.*", "1 Aab"),
        (r"^a(?i)b|c", "C", "Ab"),
        (r"^(a(?i)b)c$", "aBc", "aBC"),
    ],
)
def test_patterns_of_java_and_ecmascript_are_run(pattern, matching, other):
    validator = schema({"pattern": pattern}).validator
    assert validator.is_valid(matching)
    assert repr(pattern) in next(validator.iter_errors(other)).message


@pytest.mark.parametrize(
    ("document", "message"),
    [
        (having(name={"pattern": r"\p{IsLatin}"}), r"#/properties/name: the pattern .* Python cannot run"),
        ({"anyOf": [TEXT, {"$ref": "#"}]}, "leads back to this subschema"),
    ],
)
def test_a_schema_that_cannot_validate_is_accepted_and_compared(document, message):
    parsed = schema(document)
    assert reasons(schema({}), parsed) == []
    with pytest.raises(InvalidSchema, match=message):
        _ = parsed.validator


@pytest.mark.parametrize(
    "faulty", [{"$ref": "gone.json"}, {"type": "text"}, {"pattern": "("}, {"maximum": float("inf")}]
)
def test_an_existing_schema_may_have_a_fault_and_pass_it_on(faulty):
    old, new = (parse("JSON", json.dumps(having(a=faulty, b=kind)), existing=True) for kind in (INTEGER, NUMBER))
    new.require_valid([old])
    assert reasons(new, old) == []
    assert reasons(old, new) == ["TYPE_NARROWED #/properties/b"]
    with pytest.raises(InvalidSchema):
        new.require_valid()


def test_an_unresolved_ref_is_compatible_only_with_itself():
    old, new = (parse("JSON", json.dumps({"$ref": name}), existing=True) for name in ("a.json", "b.json"))
    assert reasons(new, old) == ["SCHEMA_CHANGED #/$ref"]


def test_the_bounded_matcher_agrees_with_the_library():
    patterns = [r"^x-", r"^\d{2,3}$", r"a|b$", r"^(ab)*c?$", r"[^a-c\s]", r"^(?!x)\w+\b", r"^(a?){3}$", r"^.+?_", ""]
    for pattern in patterns:
        for text in ["", "a", "x-a", "12", "1234", "ababc", "aaaa", "c b", "a_"]:
            assert search(pattern, text, lambda _: None) == bool(re.search(pattern, text)), (pattern, text)
    assert search(r"(a)\1", "aa", lambda _: None) is None


def event(kind, **properties):
    return {**having(kind={"const": kind}, **properties), "required": ["kind"]}


COMPATIBLE = [
    (TEXT, {}),
    (False, TEXT),
    (INTEGER, NUMBER),
    (TEXT, {"type": ["null", "string"]}),
    ({**TEXT, "minLength": 2, "maxLength": 3, "pattern": "a"}, {**TEXT, "minLength": 1, "maxLength": 4}),
    (TEXT, {**TEXT, "minLength": 0, "format": "email", "title": "t", "maximum": 1}),
    ({**NUMBER, "exclusiveMaximum": 5, "multipleOf": 0.3}, {**NUMBER, "maximum": 5, "multipleOf": 0.1}),
    ({**INTEGER, "exclusiveMinimum": 0}, {**INTEGER, "minimum": 1}),
    ({**DRAFT_4, "maximum": 5, "exclusiveMaximum": True}, {"exclusiveMaximum": 5}),
    ({"const": 1}, {"enum": [1.0, 2]}),
    ({"enum": ["ab", "ac"]}, {**TEXT, "maxLength": 2, "pattern": "^a"}),
    (having(a=TEXT), having()),
    (having(), having(a={"description": "anything"})),
    (having() | CLOSED, having(a=TEXT) | CLOSED),
    (having(a=False) | CLOSED, having() | CLOSED),
    (having() | further(INTEGER), having(a=NUMBER) | further(INTEGER)),
    (having(a=INTEGER) | CLOSED, having() | further(NUMBER)),
    (having(x1=TEXT) | CLOSED, having() | CLOSED | {"patternProperties": {"^x": TEXT}}),
    (having() | CLOSED, having(a={**TEXT, "default": ""}) | CLOSED | {"required": ["a"]}),
    (having() | {"required": ["a", "b"]}, having() | {"required": ["a"], "dependencies": {"c": ["b"]}}),
    ({"dependencies": {"a": ["b", "c"], "d": having(e=INTEGER)}}, {**DRAFT_2019, "dependentRequired": {"a": ["b"]}}),
    (
        {"dependencies": {"d": having(e=INTEGER), "a": ["b"]}},
        {**DRAFT_2019, "dependentSchemas": {"d": having(e=NUMBER)}},
    ),
    (pair(TEXT, rest=False), pair(TEXT, INTEGER)),
    (pair(TEXT, INTEGER), pair(TEXT)),
    (pair(TEXT, INTEGER, rest=False), {**DRAFT_2020, "prefixItems": [TEXT], "items": NUMBER}),
    ({"not": NUMBER}, {"not": INTEGER}),
    (TEXT, {"not": NULL}),
    (TEXT, {"oneOf": [NULL, TEXT]}),
    ({"oneOf": [TEXT, INTEGER]}, {"anyOf": [NUMBER, NULL, TEXT]}),
    (
        {"anyOf": [NUMBER | {"maximum": 1}, NUMBER | {"exclusiveMinimum": 1}]},
        {"oneOf": [NUMBER | {"maximum": 1}, NUMBER | {"exclusiveMinimum": 1}]},
    ),
    ({"anyOf": [event("a"), event("b")]}, {"oneOf": [event("a"), event("b"), NULL]}),
    ({"oneOf": [having(a=TEXT), having(b=TEXT)]}, {"oneOf": [having(a=TEXT), having(b=TEXT), having(c=TEXT)]}),
    ({"oneOf": [TEXT, NULL]}, {"type": ["string", "null"]}),
    ({"type": ["string", "null"]}, {"oneOf": [TEXT, NULL]}),
    ({"enum": ["a", "b"]}, {"oneOf": [{"const": "b"}, {"const": "a"}]}),
    ({"allOf": [TEXT, {"maxLength": 3}]}, {"allOf": [TEXT]}),
    ({"allOf": [having(a=TEXT), having(b=INTEGER)]}, having(a=TEXT, b=NUMBER)),
    (TEXT, {"$ref": "#/definitions/t", "definitions": {"t": TEXT}, "maxLength": 1}),
    (having(next={"$ref": "#"}, a=INTEGER), having(next={"$ref": "#"}, a=NUMBER)),
    ({"if": having(a=TEXT), "then": having(b=INTEGER)}, {"if": having(a=TEXT), "then": having(b=NUMBER)}),
    ({"contains": INTEGER, "propertyNames": {"maxLength": 2}}, {"contains": NUMBER, "propertyNames": {"maxLength": 3}}),
    (
        {**DRAFT_2020, "allOf": [having(a=TEXT)], "unevaluatedProperties": False},
        {**DRAFT_2020, "allOf": [having(a=TEXT), having(b=TEXT)], "unevaluatedProperties": False},
    ),
]
INCOMPATIBLE = [
    (TEXT, INTEGER, "TYPE_CHANGED #/"),
    (NUMBER, INTEGER, "TYPE_NARROWED #/"),
    ({"type": ["null", "string"]}, TEXT, "SUM_TYPE_NARROWED #/"),
    (TEXT, {"maxLength": 3}, "MAX_LENGTH_ADDED #/maxLength"),
    ({"minLength": 1}, {"minLength": 2}, "MIN_LENGTH_INCREASED #/minLength"),
    (TEXT, {"pattern": "a"}, "PATTERN_ADDED #/pattern"),
    ({"pattern": "a"}, {"pattern": "b"}, "PATTERN_CHANGED #/pattern"),
    ({"maximum": 5}, {"maximum": 4.5}, "MAXIMUM_DECREASED #/maximum"),
    ({"minimum": 5}, {"exclusiveMinimum": 5}, "EXCLUSIVE_MINIMUM_ADDED #/exclusiveMinimum"),
    ({"multipleOf": 2}, {"multipleOf": 4}, "MULTIPLE_OF_EXPANDED #/multipleOf"),
    ({"multipleOf": 2}, {"multipleOf": 3}, "MULTIPLE_OF_CHANGED #/multipleOf"),
    ({"enum": [1, True]}, {"enum": [1]}, "ENUM_ARRAY_NARROWED #/enum"),
    ({"const": "a"}, {"const": "b"}, "ENUM_ARRAY_CHANGED #/const"),
    (TEXT, {**TEXT, "enum": ["a"]}, "PRODUCT_TYPE_EXTENDED #/enum"),
    (having(), having(a=TEXT), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a"),
    (having(a=TEXT) | CLOSED, having() | CLOSED, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"),
    (
        having() | further(TEXT),
        having(a=NUMBER) | further(TEXT),
        "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/a",
    ),
    (
        having(a=NUMBER) | CLOSED,
        having() | further(TEXT),
        "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/a",
    ),
    (
        having() | CLOSED,
        having(a=TEXT) | CLOSED | {"required": ["a"]},
        "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL #/properties/a",
    ),
    (having(a=TEXT), having(a=TEXT) | {"required": ["a"]}, "REQUIRED_ATTRIBUTE_ADDED #/required/a"),
    (having(a=TEXT), DRAFT_3 | having(a={**TEXT, "required": True}), "REQUIRED_ATTRIBUTE_ADDED #/required/a"),
    (having(), having() | CLOSED, "ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties"),
    (having(), further(TEXT), "ADDITIONAL_PROPERTIES_NARROWED #/additionalProperties"),
    (
        {"patternProperties": {"^x": TEXT}} | CLOSED,
        CLOSED,
        "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/patternProperties/^x",
    ),
    ({"maxProperties": 2}, {"maxProperties": 1}, "MAX_PROPERTIES_DECREASED #/maxProperties"),
    ({}, {"dependencies": {"a": ["b"]}}, "DEPENDENCY_ARRAY_ADDED #/dependencies/a"),
    ({"dependencies": {"a": ["b"]}}, {"dependencies": {"a": ["b", "c"]}}, "DEPENDENCY_ARRAY_EXTENDED #/dependencies/a"),
    ({}, {"dependencies": {"a": having(b=TEXT)}}, "DEPENDENCY_SCHEMA_ADDED #/dependencies/a"),
    ({}, {"items": TEXT}, "SCHEMA_ADDED #/items"),
    ({"items": NUMBER}, {"items": INTEGER}, "TYPE_NARROWED #/items"),
    ({}, {"minItems": 1}, "MIN_ITEMS_ADDED #/minItems"),
    ({}, {"uniqueItems": True}, "UNIQUE_ITEMS_ADDED #/uniqueItems"),
    (pair(TEXT), pair(TEXT, TEXT), "ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1"),
    (pair(TEXT, TEXT, rest=False), pair(TEXT, rest=False), "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL #/items/1"),
    (pair(TEXT), pair(TEXT, rest=False), "ADDITIONAL_ITEMS_REMOVED #/additionalItems"),
    (
        {"anyOf": [NUMBER | {"maximum": 1}, NUMBER | {"minimum": 1}]},
        {"oneOf": [NUMBER | {"maximum": 1}, NUMBER | {"minimum": 1}]},
        "COMBINED_TYPE_CHANGED #/",
    ),
    ({"anyOf": [INTEGER, NUMBER]}, {"oneOf": [INTEGER, NUMBER]}, "COMBINED_TYPE_CHANGED #/"),
    ({"anyOf": [having(a=TEXT), having()]}, {"oneOf": [having(a=TEXT), having()]}, "COMBINED_TYPE_CHANGED #/"),
    ({"allOf": [INTEGER, NUMBER]}, {"oneOf": [INTEGER, NUMBER]}, "COMBINED_TYPE_CHANGED #/"),
    ({"type": ["integer", "null"]}, {"oneOf": [INTEGER, NUMBER, NULL]}, "COMBINED_TYPE_CHANGED #/"),
    ({"not": INTEGER}, {"not": NUMBER}, "NOT_TYPE_EXTENDED #/not"),
    ({"oneOf": [TEXT, NULL]}, {"oneOf": [TEXT]}, "SUM_TYPE_NARROWED #/, TYPE_CHANGED #/oneOf/0"),
    (
        {"oneOf": [event("a", n=NUMBER), event("b", n=NUMBER)]},
        {"oneOf": [event("a", n=NUMBER), event("b", n=INTEGER)]},
        "COMBINED_TYPE_SUBSCHEMAS_CHANGED #/, TYPE_NARROWED #/oneOf/1/properties/n",
    ),
    (TEXT, {**DRAFT_2019, "$ref": "#/$defs/t", "$defs": {"t": TEXT}, "maxLength": 1}, "MAX_LENGTH_ADDED #/maxLength"),
    (having(next={"$ref": "#"}, a=NUMBER), having(next={"$ref": "#"}, a=INTEGER), "TYPE_NARROWED #/properties/a"),
    ({}, {"if": TEXT, "then": {"maxLength": 1}}, "CONDITION_CHANGED #/if"),
    ({"contains": NUMBER}, {"contains": INTEGER}, "CONTAINS_CHANGED #/contains"),
]


@pytest.mark.parametrize(("writer", "reader"), COMPATIBLE)
def test_compatible_changes(writer, reader):
    assert reasons(schema(reader), schema(writer)) == []


@pytest.mark.parametrize(("writer", "reader", "expected"), INCOMPATIBLE)
def test_incompatible_changes(writer, reader, expected):
    assert ", ".join(reasons(schema(reader), schema(writer))) == expected


def test_a_success_that_rests_on_a_failed_recursive_comparison_is_not_kept():
    def document(leaf, more):
        a, b = {"$ref": "#/definitions/a"}, {"$ref": "#/definitions/b"}
        definitions = {"a": having(b=b, leaf=leaf), "b": having(a=a)}
        return schema({**having(first={"anyOf": [a, *more]}, second=having(b=b)), "definitions": definitions})

    found = reasons(document(INTEGER, [{}]), document(NUMBER, []))
    assert found == ["TYPE_NARROWED #/properties/second/properties/b/properties/a/properties/leaf"]


@pytest.mark.slow
def test_a_definition_used_twice_at_each_of_300_levels_is_compared_once():
    def doubling(leaf):
        uses = [{"$ref": f"#/definitions/{level}"} for level in range(301)]
        levels = {str(level + 1): {"anyOf": [having(a=use, b=use), NULL]} for level, use in enumerate(uses[:-1])}
        return schema({**uses[-1], "definitions": {"0": leaf, **levels}})

    assert reasons(doubling(NUMBER), doubling(INTEGER)) == []
    assert any(reason.startswith("TYPE_NARROWED") for reason in reasons(doubling(INTEGER), doubling(NUMBER)))


def test_a_pattern_that_backtracks_without_end_is_decided():
    writer = schema(having(**{"a" * 60 + "b": TEXT}) | CLOSED)
    assert reasons(schema({"patternProperties": {"^(a+)+$": NUMBER}}), writer) == []


@pytest.mark.slow
def test_a_long_choice_whose_branches_all_change_is_within_the_limit():
    old, new = (schema({"oneOf": [event(n, a=kind) for n in range(400)]}) for kind in (INTEGER, NUMBER))
    assert reasons(new, old) == []


@pytest.mark.slow
def test_a_comparison_with_too_many_steps_is_incompatible():
    writer = schema({"anyOf": [{**INTEGER, "minimum": n, "maximum": n} for n in range(400)]})
    reader = schema({"anyOf": [{**NUMBER, "minimum": n, "maximum": n} for n in range(400)][::-1]})
    assert reasons(reader, writer) == ["SCHEMA_TOO_COMPLEX #/"]
