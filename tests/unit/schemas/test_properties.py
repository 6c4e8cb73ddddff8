"""Seeded random schemas against second witnesses: the `avro` package, and the codecs and validators themselves.

`SCHEMA_ROUNDS=50` runs fifty times as many cases.
"""

from __future__ import annotations

import base64
import copy
import io
import json
import os
import re
from random import Random

import avro.compatibility
import avro.schema
import fastavro
import pytest
from google.protobuf.message_factory import GetMessageClass
from support.own_output import own_output

from logctl.schemas.compatibility import incompatibilities
from logctl.schemas.formats import InvalidSchema, parse

pytestmark = pytest.mark.slow

ROUNDS = int(os.environ.get("SCHEMA_ROUNDS", "1"))


class Choices(Random):
    """Repeats the choices of a seed, except for a share, so that one generator makes two versions of a schema."""

    def __init__(self, seed, share=0.0):
        super().__init__(seed)
        self.share = share
        self.noise = Random(-seed - 1)

    def pick(self, *options):
        chosen = self.choice(options)
        return self.noise.choice(options) if self.noise.random() < self.share else chosen

    def fork(self):
        """Choices for a part, so that a change in the part leaves the other parts as they are."""
        return Choices(self.getrandbits(32), self.share)


def versions(schema_type, generate, count):
    for seed in range(count * ROUNDS):
        old, new = (parse(schema_type, generate(Choices(seed, share))) for share in (0, 0.12))
        yield Random(seed), old, new
        yield Random(seed), new, old


def can_read(reader, writer):
    return not incompatibilities("BACKWARD", reader, [(1, writer)])


# -- Avro --------------------------------------------------------------------------------------------------------------

AVRO_VALUES = {"null": None, "boolean": True, "int": 1, "long": 2**40, "float": 0.5, "double": 0.1, "string": "s"}


def avro_type(choices, name):
    parts = [choices.fork() for _ in range(3)]
    kind = choices.pick("primitive", "enum", "fixed", *(("record", "record", "array", "map") if len(name) < 4 else ()))
    if kind == "record" or len(name) == 1:
        fields = [avro_field(part, name + key) for part, key in zip(parts, "abc", strict=True)]
        return {"type": "record", "name": name + choices.pick("", "", "", "_"), "fields": list(filter(None, fields))}
    if kind in ("array", "map"):
        return {"type": kind, "items" if kind == "array" else "values": avro_type(parts[0], name + "i")}
    if kind == "enum":
        symbols = {"symbols": choices.pick(["A"], ["A", "B"], ["C", "A"])}
        return {"type": "enum", "name": name} | symbols | choices.pick({}, {"default": "A"})
    if kind == "fixed":
        return {"type": "fixed", "name": name, "size": choices.pick(1, 2)}
    return choices.pick(*list(AVRO_VALUES)[1:])


def avro_field(choices, name):
    inner = avro_type(choices.fork(), name)
    optional = {"type": ["null", inner], "default": None}
    forms = [{"type": inner}, {"type": ["null", inner]}, optional, optional]
    return choices.pick(None, *({"name": name[-1]} | form for form in forms))


def avro_text(choices):
    return json.dumps(avro_type(choices, "R"))


def avro_value(random, node):
    if isinstance(node, list):
        return avro_value(random, random.choice(node))
    if isinstance(node, str):
        return AVRO_VALUES[node]
    return {
        "record": lambda: {field["name"]: avro_value(random, field["type"]) for field in node["fields"]},
        "array": lambda: [avro_value(random, node["items"])],
        "map": lambda: {"key": avro_value(random, node["values"])},
        "enum": lambda: random.choice(node["symbols"]),
        "fixed": lambda: b"x" * node["size"],
    }[node["type"]]()


def test_avro_verdicts_equal_those_of_the_avro_package_and_compatible_data_is_read():
    checker, verdicts = avro.compatibility.ReaderWriterCompatibilityChecker, []
    for random, writer, reader in versions("AVRO", avro_text, 200):
        witness = checker().get_compatibility(avro.schema.parse(reader.text), avro.schema.parse(writer.text))
        verdicts.append(can_read(reader, writer))
        assert verdicts[-1] == (witness.compatibility.value == "compatible"), (writer.text, reader.text)
        for _ in range(3 * verdicts[-1]):
            data = io.BytesIO()
            fastavro.schemaless_writer(data, writer.standalone(), avro_value(random, writer.standalone()))
            fastavro.schemaless_reader(io.BytesIO(data.getvalue()), writer.standalone(), reader.standalone())
    assert 0.2 < sum(verdicts) / len(verdicts) < 0.8


# -- JSON Schema: without `default` and `oneOf`, whose rules are lenient -----------------------------------------------

SCALARS = [None, True, 0, 1, 2, 3, 1.5, "", "a", "ab", "b"]


def json_subschema(choices, depth, may_refer=False):
    inner = [choices.fork() for _ in range(4)]

    def below(index):
        return json_subschema(inner[index], depth + 1, may_refer=True)

    def beside(index):
        return json_subschema(inner[index], depth + 1)

    scalars = [
        lambda: {
            "type": choices.pick("integer", "number", "string", "object", ["null", "string"], ["array", "object"])
        },
        lambda: {"enum": choices.pick([1, "a"], [1, 2, 1.5], ["a", "ab"], [None], [[1], {"a": 1}])},
        lambda: {choices.pick("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"): choices.pick(1, 1.5, 2)},
        lambda: {choices.pick("min", "max") + choices.pick("Length", "Items", "Properties"): choices.pick(0, 1, 2)},
        lambda: choices.pick({"pattern": "^a"}, {"multipleOf": 2}, {"multipleOf": 0.5}, {"uniqueItems": True}),
        lambda: choices.pick({"required": ["a"]}, {"required": ["a", "b"]}, {"dependentRequired": {"a": ["b"]}}),
        lambda: {"$ref": "#"} if may_refer else {},
    ]
    containers = [
        lambda: {"properties": {choices.pick("a", "ab"): below(0), choices.pick("b", "c"): below(1)}},
        lambda: {"properties": {choices.pick("a", "b"): below(0)}, "additionalProperties": below(2)},
        lambda: {"patternProperties": {choices.pick("^a", "b"): below(3)}, "additionalProperties": below(2)},
        lambda: {choices.pick("unevaluatedProperties", "unevaluatedItems", "items", "contains"): below(2)},
        lambda: {"prefixItems": [below(0), below(1)][: choices.pick(1, 2)], "items": below(2)},
        lambda: {choices.pick("anyOf", "anyOf", "allOf"): [beside(0), beside(1), beside(3)][: choices.pick(1, 2, 3)]},
        lambda: {choices.pick("not", "propertyNames"): beside(3)},
        lambda: {"if": beside(0), choices.pick("then", "else"): beside(1)},
        lambda: {"dependentSchemas": {choices.pick("a", "b"): beside(3)}},
    ]
    makers = scalars + containers * (depth < 2)
    keywords = choices.pick(*(containers if depth == 0 else makers))() | choices.pick(dict, *makers)()
    return choices.pick(True, False, keywords, keywords, keywords, keywords) if depth else keywords


def json_text(choices):
    return json.dumps({"$schema": "https://json-schema.org/draft/2020-12/schema"} | json_subschema(choices, 0))


def json_value(random, depth=0):
    kind = random.choice("sso" * depth + "soooaa" if depth < 3 else "s")
    if kind == "o":
        return {key: json_value(random, depth + 1) for key in random.sample(["a", "b", "c", "ab"], random.randrange(3))}
    return (
        [json_value(random, depth + 1) for _ in range(random.randrange(4))] if kind == "a" else random.choice(SCALARS)
    )


def test_a_compatible_json_reader_accepts_the_values_of_the_writer():
    accepted = 0
    for random, writer, reader in versions("JSON", json_text, 200):
        if writer.text != reader.text and can_read(reader, writer):
            for value in filter(writer.validator.is_valid, [json_value(random) for _ in range(40)]):
                assert reader.validator.is_valid(value), (value, writer.text, reader.text)
                accepted += 1
    assert accepted > 1000


def test_a_json_schema_accepts_itself_inside_a_wider_choice():
    for seed in range(100 * ROUNDS):
        text = json_text(Choices(seed))
        wider = json.dumps({"anyOf": [{"type": "null"}, {"$ref": "old.json"}]})
        assert can_read(parse("JSON", wider, [("old.json", parse("JSON", text))]), parse("JSON", text)), text


# -- Protobuf ----------------------------------------------------------------------------------------------------------

PROTO_TYPES = [
    "int32",
    "uint64",
    "bool",
    "E",
    "sint32",
    "sint64",
    "fixed32",
    "sfixed32",
    "float",
    "string",
    "bytes",
    "N",
]


def proto_text(choices):
    fields, oneof = [], []
    for number in choices.sample(range(1, 6), 4):
        form = choices.pick("{}", "optional {}", "repeated {}", "map<int32, {}>", "oneof", "oneof", "")
        kind, name = choices.pick(*PROTO_TYPES), choices.pick("a", "b_c")
        if form:
            (oneof if form == "oneof" else fields).append(
                f"{form.replace('oneof', '{}').format(kind)} {name}{number} = {number};"
            )
    fields.insert(choices.pick(0, 1, 2), f"message N {{ {choices.pick('int32', 'bool', 'float')} n = 1; }}")
    fields += [f"oneof o {{ {' '.join(oneof)} }}"] if oneof else []
    return f'syntax = "proto3"; package p; message M {{ {" ".join(fields)} }} enum E {{ Z = 0; ONE = 1; }}'


def proto_message(random, descriptor):
    values = {}
    for field in random.sample(list(descriptor.fields), len(descriptor.fields)):
        is_map = field.message_type is not None and field.message_type.GetOptions().map_entry
        member = field.message_type.fields[1] if is_map else field
        scalars = {member.TYPE_STRING: "s", member.TYPE_BYTES: b"s", member.TYPE_BOOL: True}
        value = proto_message(random, member.message_type) if member.message_type else scalars.get(member.type, 1)
        values[field.name] = {1: value} if is_map else [value] if field.is_repeated else value
    return GetMessageClass(descriptor)(**values)


def test_a_compatible_protobuf_reader_finds_every_field_that_both_versions_have():
    compared = 0
    for random, writer, reader in versions("PROTOBUF", proto_text, 100):
        if writer.text != reader.text and can_read(reader, writer):
            written_type, read_type = (schema.descriptor.message_types_by_name["M"] for schema in (writer, reader))
            written = proto_message(random, written_type)
            read = GetMessageClass(read_type).FromString(written.SerializeToString())
            shared = {field.number for field, _ in written.ListFields()} & set(read_type.fields_by_number)
            assert {field.number for field, _ in read.ListFields()} == shared, (writer.text, reader.text)
            compared += 1
    assert compared > 30


# -- all formats -------------------------------------------------------------------------------------------------------

each_format = pytest.mark.parametrize(
    ("schema_type", "generate"), [("AVRO", avro_text), ("JSON", json_text), ("PROTOBUF", proto_text)]
)


@each_format
def test_stored_and_normalized_texts_are_stable_and_compatible_with_the_schema(schema_type, generate):
    for seed in range(50 * ROUNDS):
        schema = parse(schema_type, generate(Choices(seed)))
        stored, normalized = parse(schema_type, schema.text), parse(schema_type, schema.normalized_text)
        assert stored.text == schema.text
        assert stored.normalized_text == normalized.normalized_text == schema.normalized_text
        assert incompatibilities("FULL_TRANSITIVE", schema, [(1, stored), (2, normalized)]) == []


def damaged_tokens(random, text):
    tokens = re.findall(r'"[^"]*"|\w+|.', text)
    for _ in range(random.randint(1, 2)):
        at = random.randrange(len(tokens))
        tokens[at] = random.choice(["", tokens[at] * 2, random.choice(tokens), chr(random.randrange(300))])
    return "".join(tokens)


def damaged_json(random, text):
    """Still JSON, with one value replaced or one key renamed."""
    document = json.loads(text)
    containers = [document]
    for container in containers:
        values = container.values() if isinstance(container, dict) else container
        containers += [value for value in values if value and isinstance(value, dict | list)]
    target = random.choice(containers)
    key = random.choice(list(target) if isinstance(target, dict) else range(len(target)))
    value = random.choice([*SCALARS, -1, [], {}, [[]], "#/x", "//[", copy.deepcopy(random.choice(containers))])
    if isinstance(target, dict) and random.random() < 0.5:
        key = random.choice(["$id", "id", "$ref", "$anchor", "dependencies", "extends", "type", "default", "aliases"])
    target[key] = value
    if "$schema" in document:
        drafts = ["draft-03", "draft-04", "draft-06", "draft-07", "draft/2019-09", "draft/2020-12"]
        document["$schema"] = f"http://json-schema.org/{random.choice(drafts)}/schema"
    return json.dumps(document)


def damaged_descriptor(random, text):
    data = bytearray(base64.b64decode(parse("PROTOBUF", text).serialized))
    data[random.randrange(len(data))] ^= 1 << random.randrange(8)
    return base64.b64encode(data).decode()


@each_format
def test_a_damaged_schema_is_refused_as_invalid_or_is_fully_usable(schema_type, generate, capfd):
    outcomes = set()
    for seed in range(200 * ROUNDS):
        random, text = Random(seed), generate(Choices(seed))
        damage = random.choice([damaged_tokens, damaged_descriptor if schema_type == "PROTOBUF" else damaged_json])
        try:
            schema = parse(schema_type, damage(random, text))
        except InvalidSchema:
            outcomes.add("refused")
            continue
        outcomes.add("accepted")
        assert parse(schema_type, schema.text).normalized_text == schema.normalized_text
        incompatibilities("FULL", schema, [(1, parse(schema_type, text))])
    assert outcomes == {"refused", "accepted"}
    assert own_output(capfd) == ("", "")
