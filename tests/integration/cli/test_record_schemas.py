"""logctl record produce and consume with a schema registry, against confluent-kafka's serializers."""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from datetime import UTC, datetime
from decimal import Decimal
from functools import partial
from pathlib import Path

import pytest
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from support.clusters.registry import running_registry
from support.fakes.scripted_http import scripted_http
from support.fixtures.cli import make_topic
from support.ports import free_port

NUMBER = {"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]}


@pytest.fixture(scope="module")
def registry():
    with running_registry("NONE") as running:
        yield running


@pytest.fixture
def client(registry):
    with SchemaRegistryClient({"url": registry.url}) as opened:
        yield opened


@pytest.fixture
def record(logctl, registry):
    return partial(logctl, "record", env={"LOGCTL_REGISTRY_URL": registry.url})


ANY_IDS = "--allow", "foreign-schema-ids,schema-id-missing"


def write_bytes(record, topic, *pairs):
    def fields(part, data):
        return {part: None} if data is None else {part: b64encode(data).decode(), f"{part}_encoding": "base64"}

    lines = "".join(json.dumps(fields("key", key) | fields("value", value)) + "\n" for key, value in pairs)
    assert record("produce", topic, "--json", *ANY_IDS, stdin=lines).code == 0


def read_bytes(record, topic):
    done = record("consume", topic, "-o", "json", "--key-format", "base64", "--value-format", "base64")
    items = map(json.loads, done.out.splitlines())
    return [tuple(item[part] and b64decode(item[part]) for part in ("key", "value")) for item in items]


def avro_case(client, registry, topic):
    registry.register(f"{topic}-customer", {"type": "enum", "name": "shop.Tier", "symbols": ["GOLD"]})
    types = {
        "id": "long",
        "tier": "shop.Tier",
        "sum": {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 2},
        "at": {"type": "long", "logicalType": "timestamp-millis"},
        "blob": ["null", "bytes"],
    }
    text = json.dumps({"type": "record", "name": "Order", "fields": [{"name": n, "type": t} for n, t in types.items()]})
    schema = Schema(text, "AVRO", [SchemaReference("shop.Tier", f"{topic}-customer", 1)])
    at = datetime(2026, 1, 31, tzinfo=UTC)
    value = {"id": 2**63 - 1, "tier": "GOLD", "sum": Decimal("-0.10"), "at": at, "blob": b"\xff"}
    printed = '{"id":9223372036854775807,"tier":"GOLD","sum":"-0.10","at":"2026-01-31T00:00:00+00:00","blob":"/w=="}'
    return AvroSerializer(client, schema), AvroDeserializer(client), value, printed, ()


def json_case(client, registry, topic):
    registry.register(f"{topic}-id", {"type": "integer"}, "JSON")
    text = json.dumps({"title": "Order", "type": "object", "properties": {"id": {"$ref": "id.json"}}})
    schema = Schema(text, "JSON", [SchemaReference("id.json", f"{topic}-id", 1)])
    deserializer = JSONDeserializer(schema, schema_registry_client=client)
    return JSONSerializer(schema, client), deserializer, {"id": 2**70, "é": None}, f'{{"id":{2**70},"é":null}}', ()


def protobuf_case(client, registry, topic):
    imported = descriptor_pb2.FileDescriptorProto(name=f"{topic}/money.proto", package="shop", syntax="proto3")
    imported.message_type.add(name="Money").field.add(name="cents", number=1, type=3, label=1)
    file = descriptor_pb2.FileDescriptorProto(name="o.proto", package="shop", syntax="proto3")
    file.dependency.append(imported.name)
    file.message_type.add(name="Other")
    line = file.message_type.add(name="Order").nested_type.add(name="Line")
    line.field.add(name="net_sum", number=1, type=11, label=1, type_name=".shop.Money")
    pool = descriptor_pool.DescriptorPool()
    pool.Add(imported)
    pool.Add(file)
    message = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order.Line"))
    value, printed = message(net_sum={"cents": 2**53 + 1}), '{"net_sum":{"cents":"9007199254740993"}}'
    return ProtobufSerializer(message, client), ProtobufDeserializer(message), value, printed, ("--message", "Line")


@pytest.mark.parametrize("case", [avro_case, json_case, protobuf_case])
def test_confluent_s_serializers_and_logctl_read_each_other(logctl, record, client, registry, topic, case):
    serialize, deserialize, value, printed, flags = case(client, registry, topic)
    of_key, of_value = SerializationContext(topic, "key"), SerializationContext(topic, "value")
    key = AvroSerializer(client, '"string"')("k", of_key)
    write_bytes(record, topic, (key, serialize(value, of_value)), (key, None))
    both = "--decode", "--decode-key"
    lines = record("consume", topic, *both, "--format", "%k\\t%s\\n", "-Z", "NULL")
    assert lines == (0, f'"k"\t{printed}\n"k"\tNULL\n', "")

    items = record("consume", topic, *both, "-o", "json").out
    flags += "--encode", "--encode-key", "-K", "\\t", "-Z", "NULL"
    by_subject = record("produce", topic, *flags, stdin=lines.out)
    by_id = record("produce", topic, "--json", "--as-new", stdin=items)
    assert (by_subject.code, by_id.code) == (0, 0), by_subject.err + by_id.err
    found = [(stored, deserialize(data, of_value)) for stored, data in read_bytes(record, topic)]
    assert found == [(key, value), (key, None)] * 3


def test_an_encoded_null_is_no_tombstone_and_bytes_have_no_length(record, client, registry, topic):
    null = b"\0" + registry.register(f"{topic}-value", '["null","int"]').to_bytes(4) + b"\0"
    key = AvroSerializer(client, '"bytes"')(b"\xff", SerializationContext(topic, "key"))
    write_bytes(record, topic, (key, null), (None, None))
    items = record("consume", topic, "--decode", "--decode-key", "-o", "json").out
    assert json.loads(items.splitlines()[0])["key"] == "/w=="
    assert record("produce", topic, "--json", "--as-new", stdin=items).code == 0
    assert read_bytes(record, topic) == [(key, null), (None, None)] * 2


def test_a_version_or_an_id_selects_the_schema(record, registry, topic):
    first = registry.register(f"{topic}-value", NUMBER)
    latest = registry.register(f"{topic}-value", '"string"')
    for flags, line in ((("--schema-version", "1"), '{"n":1}'), (("--schema-id", str(first)), '{"n":1}')):
        assert record("produce", topic, *flags, stdin=line).code == 0
    assert record("produce", topic, "--raw", "--subject", f"{topic}-value", stdin='\n"x"\n').code == 0
    assert [int.from_bytes(value[:5]) for _, value in read_bytes(record, topic)] == [first, first, latest]


def test_a_line_that_does_not_fit_ends_the_input(logctl, record, registry, topic):
    schema_id = registry.register(f"{topic}-value", NUMBER)
    first = record("produce", topic, "--encode", stdin='{"n":"x"}\n{"n":1}\n')
    assert (first.code, first.err.splitlines()) == (
        2,
        [
            f"0 records acknowledged in topic {topic}",
            f"error: line 1: the value does not fit the schema with the id {schema_id}: "
            'field $.n: expected an integer, found "x"',
        ],
    )
    later = record("produce", topic, "--encode", stdin='{"n":1}\n{"n":2,"m":3}\n{"n":3}\n')
    assert later.code == 4
    assert later.err.startswith(f"1 record acknowledged in topic {topic} (partition 0: offsets 0 to 0)\n")
    assert "line 2: the value does not fit" in later.err
    assert record("consume", topic, "--decode").out == '{"n":1}\n'


@pytest.mark.parametrize(
    ("flags", "line", "code", "message"),
    [
        (("--encode",), '\n\n{"n":1}', 2, "line 1: the value is empty"),
        (("--avro-json",), "{}", 2, "--avro-json needs a schema"),
        (("--schema-id-in", "header"), "{}", 2, "--schema-id-in needs a schema id"),
        (("--encode", "-I", "."), "{}", 2, "--proto-path needs a .proto file"),
        (("--schema-file", "a.proto", "--subject", "s"), "{}", 2, "--schema-file cannot be combined with --subject"),
        (("--encode",), "n=1", 2, "the text is not JSON"),
        (("--subject", "absent"), "{}", 1, "the schema registry has no subject absent"),
        (("--schema-id", "1", "--subject", "s"), "{}", 2, "--schema-id cannot be combined with --subject"),
        (("--message", "M"), "{}", 2, "a message name applies only to Protobuf"),
        (("--encode-key",), "{}", 2, "a schema for keys was requested, but the input records have no keys"),
        (("--json",), '{"value": 1, "value_schema_id": 99999}', 2, "line 1: the schema registry has no schema"),
        (("--json", "--encode"), '{"value": "00", "value_encoding": "hex"}', 2, "cannot be combined with a schema"),
    ],
)
def test_refusals_write_nothing(record, registry, topic, flags, line, code, message):
    registry.register(f"{topic}-value", NUMBER)
    done = record("produce", topic, *flags, stdin=line)
    assert (done.code, message in done.err) == (code, True), done.err
    assert read_bytes(record, topic) == []


def test_a_schema_with_data_rules_is_not_used_to_encode(record, topic):
    schema = {"schema": '"string"', "ruleSet": {"domainRules": [{"type": "ENCRYPT"}]}}
    with scripted_http(lambda _: (200, schema)) as other:
        done = record("produce", topic, "--schema-id", "1", "--registry", other.url, stdin='"secret"')
    assert (done.code, "has data rules" in done.err) == (1, True)


def test_an_undecodable_record_is_named_and_keeps_its_bytes(logctl, record, registry, topic):
    header = b"\0" + registry.register(f"{topic}-value", NUMBER).to_bytes(4)
    stored = [(None, value) for value in (header + b"\2", b"text", header + b"\x80", b"\0\0\1\0\0x", header + b"\4")]
    write_bytes(record, topic, *stored)
    done = record("consume", topic, "--decode", "-o", "json")
    assert done.code == 4
    assert done.err.splitlines()[:4] == [
        f"warning: topic {topic}, partition 0, offset {offset}: the value was not decoded: {reason}"
        for offset, reason in (
            (1, "the record key or value does not begin with a schema id"),
            (2, "the record data does not match its Avro schema: field $.n: the record data ends too early"),
            (3, "the schema registry has no schema with the id 65536"),
        )
    ] + ["error: 3 records could not be decoded"]
    copy = make_topic(logctl, f"{topic}-copy")
    assert record("produce", copy, "--json", *ANY_IDS, stdin=done.out).code == 0
    assert read_bytes(record, copy) == stored
    found = record("consume", topic, "--decode", "--grep", '"n":2')
    assert found[:2] == (4, '{"n":2}\n')
    assert f"error: 1 record could not be decoded; 2 records could not be examined: {topic}:0 offset 2 (" in found.err
    assert record("consume", topic, "--decode", "-n", "1") == (0, '{"n":1}\n', "")


def test_a_registry_that_is_down_ends_the_command(record, registry, topic):
    line = json.dumps({"value": {"n": 1}, "value_schema_id": registry.register(f"{topic}-value", NUMBER)})
    assert record("produce", topic, "--json", stdin=line).code == 0
    down = "--registry", f"http://127.0.0.1:{free_port()}"
    assert record("consume", topic, "--decode", *down)[:2] == (7, "")
    assert record("consume", topic, *down).code == 0
    done = record("produce", topic, "--json", *down, stdin=f'{{"value": null}}\n{line}\n')
    assert done.code == 7
    not_produced = "line 2 of stdin was not produced, because encoding it with a schema failed"
    assert f"{not_produced}: the schema registry cannot be reached" in done.err


@pytest.mark.parametrize("rule", ["$.pay.n", "$.pay.Card.n"])
def test_masks_reach_into_the_named_branch_of_a_union(record, registry, topic, rule):
    branches = [NUMBER, NUMBER | {"name": "Card"}]
    registry.register(f"{topic}-value", {"type": "record", "name": "T", "fields": [{"name": "pay", "type": branches}]})
    assert record("produce", topic, "--encode", stdin='{"pay":{"Card":{"n":4111}}}').code == 0
    assert record("consume", topic, "--decode", "-X", f"logctl.mask={rule}") == (0, '{"pay":{"n":"***"}}\n', "")


@pytest.mark.parametrize("rule", ["$.pay_by.card_no", "$.payBy.pan", "$.pay_by.pan", "$..pan", "$.payBy.*"])
def test_masks_match_a_protobuf_field_by_either_name(record, registry, topic, rule):
    text = 'syntax = "proto3"; message T { message C { string card_no = 1 [json_name = "pan"]; } C pay_by = 1; }'
    registry.call("POST", f"/subjects/{topic}-value/versions", {"schemaType": "PROTOBUF", "schema": text})
    assert record("produce", topic, "--encode", stdin='{"payBy":{"pan":"4111"}}').code == 0
    for flags in (["--decode"], []):
        masked = record("consume", topic, *flags, "-X", f"logctl.mask={rule}")
        assert masked == (0, '{"pay_by":{"card_no":"***"}}\n', "")


@pytest.mark.parametrize(
    ("flags", "text"), [(["--encode"], '{"n":1}'), (["--value-format", "int"], "1"), (["-K:"], "k:v")]
)
def test_invalid_empty_lines_at_the_end_are_ignored(record, registry, topic, flags, text):
    registry.register(f"{topic}-value", NUMBER)
    assert record("produce", topic, *flags, *ANY_IDS, stdin=f"{text}\n\n \t\n\n").code == 0
    assert record("produce", topic, "--encode", "-Z", "", stdin="\n").code == 0
    assert [value is None for _, value in read_bytes(record, topic)] == [False, True]


def test_avro_s_json_encoding_is_marked_in_json_records(record, registry, topic):
    prefix = b"\0" + registry.register(f"{topic}-value", '["null","bytes"]').to_bytes(4)
    assert record("produce", topic, "--encode", "--avro-json", stdin='{"bytes":"test"}').code == 0
    assert record("consume", topic, "--decode", "--avro-json").out == '{"bytes":"test"}\n'
    items = record("consume", topic, "--decode", "--avro-json", "-o", "json").out
    assert record("produce", topic, "--json", "--as-new", stdin=items).code == 0
    assert read_bytes(record, topic) == [(None, prefix + b"\2\x08test")] * 2


def test_a_proto_file_needs_no_registry(logctl, topic, tmp_path):
    file = tmp_path / "shop.proto"
    file.write_text('syntax = "proto3"; message Key { string id = 1; } message Order { int32 n = 1; }')
    record, flags = partial(logctl, "record"), ("--key-schema-file", str(file), "--schema-file", f"{file}:Order")
    assert record("produce", topic, "-K", " ", *flags, stdin='{"id":"k"} {"n":7}').code == 0
    assert read_bytes(record, topic) == [(b"\x0a\1k", b"\x08\7")]
    assert record("consume", topic, *flags, "--format", "%k %s") == (0, '{"id":"k"} {"n":7}', "")
    wrong = record("consume", topic, "--schema-file", str(file))
    assert (wrong.code, "FILE:MESSAGE" in wrong.err) == (4, True)


@pytest.fixture
def schema_files(tmp_path, monkeypatch):
    """Each 'other' file gives the field `card` of the 'own' file another name."""
    monkeypatch.chdir(tmp_path)
    for name, fields in (("own", ("card", "memo")), ("other", ("memo", "card"))):
        typed = [{"name": field, "type": "string"} for field in fields]
        Path(f"{name}.avsc").write_text(json.dumps({"type": "record", "name": "Pay", "fields": typed}))
        pay = "message Pay {{ string {} = 1; string {} = 2; }}".format(*fields)
        Path(f"{name}.proto").write_text(f'syntax = "proto3"; {pay} message Refund {{ string card = 3; }}')


def register_own(registry, topic, extension):
    schema = {"schemaType": {"avsc": "AVRO", "proto": "PROTOBUF"}[extension]}
    schema["schema"] = Path(f"own.{extension}").read_text()
    return str(registry.call("POST", f"/subjects/{topic}-value/versions", schema)["id"])


PAYMENT = '{"card":"4111","memo":"m"}\n'


@pytest.mark.parametrize("extension", ["avsc", "proto"])
def test_another_schema_file_does_not_reveal_a_masked_field(record, registry, topic, schema_files, extension):
    own, other, masked = f"own.{extension}", f"other.{extension}", PAYMENT.replace("4111", "***")
    register_own(registry, topic, extension)
    assert record("produce", topic, "--encode", stdin=PAYMENT).code == 0
    assert record("produce", topic, "--schema-file", own, *ANY_IDS, stdin=PAYMENT).code == 0
    Path("rules").write_text("logctl.mask=$.card\n")
    Path("both").write_text(f"logctl.mask=$.card\nlogctl.schema.location={own}\n")

    def read(properties, offset, *flags):
        return record("consume", topic, "--command-config", properties, "--from", offset, "-n", "1", *flags)[:2]

    assert read("rules", "0", "--schema-file", own) == read("both", "1", "--schema-file", own) == (0, masked)
    for properties, offset in (("rules", "0"), ("rules", "1"), ("both", "1")):
        assert read(properties, offset, "--schema-file", other) == (2, "")
    assert read("both", "1", "-X", f"logctl.schema.location={other}") == (2, "")


def test_an_avro_file_is_compared_with_the_schema_of_the_id(logctl, record, registry, topic, schema_files):
    register_own(registry, topic, "avsc")
    for place in ("prefix", "prefix", "header"):
        assert record("produce", topic, "--encode", "--schema-id-in", place, stdin=PAYMENT).code == 0
    assert record("consume", topic, "--schema-file", "own.avsc") == (0, PAYMENT * 3, "")
    other = record("consume", topic, "--schema-file", "other.avsc")
    assert (other.code, other.out, other.err.count("other.avsc")) == (0, PAYMENT * 3, 1)
    for flags in (
        ("--schema-file", "own.avsc"),
        ("--decode", "-X", "logctl.schema.location=own.avsc"),
        ("--schema-file", "own.avsc", "--registry", f"http://127.0.0.1:{free_port()}"),
    ):
        unchecked = logctl("record", "consume", topic, *flags)
        assert (unchecked.code, unchecked.out, unchecked.err.count("not checked")) == (0, PAYMENT * 3, 1)


def test_a_protobuf_file_is_compared_with_the_schema_of_the_id(record, registry, topic, schema_files):
    register_own(registry, topic, "proto")
    for place in ("prefix", "prefix", "header"):
        assert record("produce", topic, "--encode", "--schema-id-in", place, stdin=PAYMENT).code == 0
    Path("wider.proto").write_text(Path("own.proto").read_text().replace("= 2;", "= 2; int32 n = 4;"))
    for file in ("own.proto", "wider.proto"):
        assert record("consume", topic, "--schema-file", file) == (0, PAYMENT * 3, "")
    other = record("consume", topic, "--schema-file", "other.proto:Pay")
    assert (other.code, other.out, other.err.count("other.proto")) == (0, PAYMENT * 3, 1)


def test_data_that_fits_a_file_and_a_schema_id_is_not_guessed(record, registry, topic, schema_files):
    fields = [{"name": "head", "type": {"type": "fixed", "name": "Head", "size": 5}}]
    fields += [{"name": name, "type": "string"} for name in ("pin", "note")]
    Path("bare.avsc").write_text(json.dumps({"type": "record", "name": "Bare", "fields": fields}))
    register_own(registry, topic, "avsc")
    assert record("produce", topic, "--encode", stdin=PAYMENT).code == 0
    configured, flag = ("-X", "logctl.schema.location=bare.avsc"), ("--schema-file", "bare.avsc")
    undecided = record("consume", topic, "--decode", *configured)
    assert (undecided.code, "ambiguous" in undecided.err, "card" in undecided.out) == (4, True, False)
    chosen = record("consume", topic, *flag)
    assert (chosen.code, json.loads(chosen.out)["pin"], chosen.err.count("bare.avsc")) == (0, "4111", 1)
    for flags in (configured, ("--decode", *configured), flag, (*flag, *configured)):
        for rule in ("$.pin", "$.card"):
            assert record("consume", topic, *flags, "-X", f"logctl.mask={rule}").out == "***\n"


@pytest.mark.parametrize("extension", ["avsc", "proto"])
def test_a_file_must_be_the_schema_of_the_written_id(logctl, record, registry, topic, schema_files, extension):
    flags = "produce", topic, "--schema-id", register_own(registry, topic, extension), "--schema-file"
    assert record(*flags, f"other.{extension}", stdin=PAYMENT).code == 2
    checked = record(*flags, f"own.{extension}", stdin=PAYMENT)
    unchecked = logctl("record", *flags, f"own.{extension}", stdin=PAYMENT)
    assert (checked.err.count("not checked"), unchecked.err.count("not checked")) == (0, 1)
    assert record("consume", topic, "--decode").out == PAYMENT * 2


def test_json_records_without_an_id_keep_their_message_and_need_a_schema(record, registry, topic, schema_files):
    schema_id, file = register_own(registry, topic, "proto"), ("--schema-file", "own.proto")
    assert record("produce", topic, "--message", "Refund", stdin='{"card":"4111"}').code == 0
    mask = "-X", "logctl.mask=$.card"
    lines = [record("consume", topic, "-o", "json", *flags).out for flags in (file, ("--decode", *mask), mask)]
    assert [record("produce", topic, "--json", stdin=line).code for line in lines] == [2, 2, 2]
    load = partial(record, "produce", topic, "--json", "--as-new")
    assert load(*file, "--schema-id", schema_id, stdin=lines[0]).code == 0
    assert load(*file, *ANY_IDS, stdin=lines[0]).code == 0
    assert load("--encode", "--allow", "masked-values", stdin=lines[1]).code == 0
    first, *copies = (value for _, value in read_bytes(record, topic))
    assert copies == [first, first[7:], first[:7] + b"\x1a\3***"]


def test_a_null_that_a_file_decoded_is_no_tombstone(record, topic, tmp_path):
    (tmp_path / "n.avsc").write_text('["null","int"]')
    file = "--schema-file", str(tmp_path / "n.avsc")
    write_bytes(record, topic, (None, b"\0"), (None, None))
    export = record("consume", topic, *file, "-o", "json").out
    assert record("produce", topic, "--json", "--as-new", *file, stdin=export).code == 0
    assert read_bytes(record, topic) == [(None, b"\0"), (None, None)] * 2


def test_a_mask_keeps_the_branch_names_of_other_fields(record, registry, topic):
    fields = [{"name": "card", "type": ["null", NUMBER]}, {"name": "m", "type": ["int", "long"]}]
    registry.register(f"{topic}-value", {"type": "record", "name": "T", "fields": fields})
    assert record("produce", topic, "--encode", stdin='{"card":{"n":4111},"m":{"long":5}}').code == 0
    read = partial(record, "consume", topic, "--decode", "-X", "logctl.mask=$.card.n")
    assert read().out == '{"card":{"n":"***"},"m":{"long":5}}\n'
    assert read("--avro-json").out == '{"card":{"R":{"n":"***"}},"m":{"long":5}}\n'
    assert json.loads(read("--avro-json", "-o", "json").out)["value_encoding"] == "avro-json"


JAVA = json.loads(Path(__file__).with_name("id_headers_of_java.json").read_text())


@pytest.mark.parametrize("case", JAVA["cases"], ids=lambda case: case["schema"]["schemaType"])
def test_schema_ids_in_headers_as_java_writes_them(logctl, record, registry, topic, case):
    """The Avro value begins with a zero byte, and one Protobuf value is empty."""
    items = "\n".join(map(json.dumps, case["records"]))
    for header, schema in zip(case["records"][0]["headers"], ({"schema": '"string"'}, case["schema"]), strict=True):
        subject = f"{topic}-{header['key'].split('_')[2]}"
        guid = registry.call("POST", f"/subjects/{subject}/versions", schema)["guid"]
        items = items.replace(header["value"][2:34], guid.replace("-", ""))
    assert record("produce", topic, "--json", "--as-new", stdin=items).code == 0
    both, lines = ("--decode", "--decode-key"), "".join(f"{line}\n" for line in case["decoded"])
    assert record("consume", topic, *both, "--format", "%k %s\\n") == (0, lines, "")
    assert record("consume", topic, "--search", "$.card=4111", "--count").out == "1\n"
    for flags in (both, ()):
        masked = record("consume", topic, *flags, "-n", "1", "-o", "json", "-X", "logctl.mask=$.card").out
        assert ("***" in masked, "card" in masked, "__value_schema_id" in masked) == (True, True, False)
    for masks, card in (((), "4111"), (("--mask", "$.card"), "***")):
        query = f'SELECT _key, card FROM "{topic}" LIMIT 1'
        rows = logctl("sql", query, "-o", "json", *masks, "--registry", registry.url)
        assert json.loads(rows.out)["rows"] == [{"_key": '"k"', "card": card}], rows.err

    items = record("consume", topic, *both, "-o", "json").out
    assert record("produce", topic, "--json", "--as-new", stdin=items).code == 0
    flags = "--encode", "--encode-key", "--schema-id-in", "header", "-K", " ", *case["flags"]
    assert record("produce", topic, *flags, stdin=lines).code == 0
    stored = record("consume", topic, "-o", "json").out
    parts = [[item[name] for name in ("key", "value", "headers")] for item in map(json.loads, stored.splitlines())]
    assert parts == parts[: len(case["records"])] * 3


def test_a_key_with_a_schema_is_found_by_its_text(logctl, record, registry, topic):
    registry.register(f"{topic}-key", '"string"')
    for key in ("c-1042", "c-7"):
        assert record("produce", topic, "--encode-key", "-k", json.dumps(key), "--value", "{}").code == 0
    for options in (("--key", "c-1042"), ("--search", "key=c-1*"), ("--search", "key != c-7")):
        done = record("consume", topic, "--count", *options)
        assert (done.out, "warning" in done.err) == ("1\n", False)
    query = f"""select count(*) from "{topic}" where (_key ->> '$') = 'c-1042'"""
    done = logctl("sql", query, "-o", "csv", env={"LOGCTL_REGISTRY_URL": registry.url})
    assert (done.out.split()[-1], "_key is JSON with quotes" in done.err) == ("1", True)


def test_exported_lines_get_the_newest_version_that_they_fit(record, registry, topic):
    ids = [registry.register(f"{topic}-value", NUMBER | {"fields": [{"name": name, "type": "int"}]}) for name in "ab"]
    lines = "".join(json.dumps({"value": {name: 1}, "value_schema_id": 9999}) + "\n" for name in "ab")
    assert record("produce", topic, "--json", "--encode", "--schema-version", "2", stdin=lines).code == 2
    assert "such lines get version 1" in record("produce", topic, "--json", "--encode", stdin=lines).err
    assert sorted(int.from_bytes(value[1:5]) for _, value in read_bytes(record, topic)) == ids


def test_a_long_that_another_program_has_rounded_is_refused(record, registry, topic):
    registry.register(f"{topic}-value", '"long"')
    done = record("produce", topic, "--encode", "--value", "1.79e+18")
    assert (done.code, "may have rounded 1.79e+18" in done.err) == (2, True)
