"""Schemas in an ad-hoc query: a masking rule hides its field and changes no other, and a local file gives types."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from decimal import Decimal
from types import SimpleNamespace

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import message_factory
from support.clients.filled_topics import fill
from support.clusters.registry import running_registry

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.common.errors import OperationFailed, UsageError
from logctl.embedded import Node
from logctl.schemas.codecs.codec import zigzag
from logctl.schemas.formats import parse
from logctl.services.sql.admin.adhoc.query import ask
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation

PROTOBUF = """syntax = "proto3"; import "google/type/date.proto";
message M { uint64 u = 1; string card_no = 2; int32 z = 3; google.type.Date born = 4; map<string, int32> pins = 5; }"""
MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
ORDER = 'syntax = "proto3"; message Order { int64 id = 1; int32 qty = 2; bool paid = 3; string card = 4; }'
ORDERS = [b'\x08\x09\x10\x04\x18\x01"\x044111', b'\x08\x0a"\x011', b"\x08\x02", b""]
TIMES = {"tm": "timestamp-millis", "tu": "timestamp-micros", "lt": "local-timestamp-millis", "du": "time-micros"}
TIMES |= {"dm": "time-millis", "d": "date"}


def record_type(name: str, **fields) -> dict:
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def avro_values(client: SchemaRegistryClient) -> list[bytes]:
    # The branches are alike, so that `record consume --decode` names the branch.
    payment = ["null", *(record_type(name, number="long", limit=MONEY) for name in ("Gift", "Card"))]
    moment = {"type": "long", "logicalType": "timestamp-millis"}
    owner = record_type("Owner", pin="int", credit=MONEY)
    schema = record_type("R", card="string", f="double", g="float", b="bytes", d=MONEY, t=moment, o=owner, p=payment)
    money = Decimal("1234567890123456789.01")
    datum = {"card": "4111", "g": 0.1, "b": b"\xff\0a", "d": money, "t": datetime(2026, 1, 1, tzinfo=UTC)}
    datum |= {"o": {"pin": 4111, "credit": money}, "p": ("Card", {"number": 4111, "limit": money})}
    serialize = AvroSerializer(client, json.dumps(schema))
    return [serialize(datum | {"f": f}, SerializationContext("av", "value")) for f in (1.5, float("inf"))]


def protobuf_values(client: SchemaRegistryClient) -> list[bytes]:
    header = b"\0" + client.register_schema("pb-value", Schema(PROTOBUF, "PROTOBUF")).to_bytes(4) + b"\0"
    message = message_factory.GetMessageClass(parse("PROTOBUF", PROTOBUF).descriptor.message_types_by_name["M"])
    full = message(u=2**63, card_no="4111", born={"year": 1987, "month": 1, "day": 2}, pins={"a": 4111, "b": 2})
    return [header + one.SerializeToString() for one in (message(u=1), full)]


def time_values(client: SchemaRegistryClient) -> list[bytes]:
    """Return a record of zeros, and a record of the highest numbers."""
    bits = {name: 31 if name in ("dm", "d") else 63 for name in TIMES}
    fields = {name: {"type": "int" if bits[name] == 31 else "long", "logicalType": TIMES[name]} for name in TIMES}
    nested = record_type("N", unset=["null", fields["d"]], at={"type": "array", "items": fields["tm"]})
    schema = Schema(json.dumps(record_type("T", n="int", card="string", **fields, nested=nested)), "AVRO")
    header = b"\0" + client.register_schema("times-value", schema).to_bytes(4)
    rows = [[n, 0, *(n * (2**size - 1) for size in bits.values()), 0, 1, n * (2**63 - 1), 0] for n in (0, 1)]
    return [header + b"".join(map(zigzag, numbers)) for numbers in rows]


def connect_values(client: SchemaRegistryClient) -> list[bytes]:
    parameters = {"scale": "2", "connect.decimal.precision": "30"}
    money = {"type": "number", "title": "org.apache.kafka.connect.data.Decimal", "connect.parameters": parameters}
    schema = Schema(json.dumps({"properties": {"p": money, "a": {"type": "array", "items": money}}}), "JSON")
    header = b"\0" + client.register_schema("connect-value", schema).to_bytes(4)
    return [header + b'{"p":"BBo=","a":["BWvHXi1jEAAB"],"card":"4111"}']


@pytest.fixture(scope="module")
def target():
    with Node() as node, running_registry() as registry, SchemaRegistryClient({"url": registry.url}) as client:
        plain = [b'{"card": "4111", "n": 1}', b'{"card": "4111", "card": "4111", "n": 2}', b'{"card": "4111']
        topics = {"av": avro_values(client), "pb": protobuf_values(client), "plain": plain}
        topics |= {"text": [b"one", b"two"], "with_empty": [b'{"n": 1}', b""], "times": time_values(client)}
        topics["damaged"] = [plain[0], b"\xef\xbb\xbf" + plain[0], plain[0].replace(b"}", b', "x": "\xe9"}')]
        topics["connect"] = connect_values(client)
        topics["rarely"] = [ORDERS[0], b"one", b"two"]
        topics["framed"] = [b"\0\0\0\0\x63\0" + order for order in ORDERS]
        topics["bare_avro"] = [b"\0\x084111", b"\2\x084111", b"broken"]
        topics["dayless"] = [topics["pb"][0] + b'"\x04\x08\x01\x10\x02']
        pair = Schema(json.dumps(record_type("Pair", pin="int", qty="int")), "AVRO")
        prefix = b"\0" + client.register_schema("pair-value", pair).to_bytes(4)
        both, of_file, of_registry = prefix + b"\x0a\x0c", b"\2" * 7, topics["av"][0]
        topics |= {"both_only": [both], "both_file": [both, of_file], "both_registry": [both, of_registry]}
        topics["both_mixed"] = [both, of_file, of_registry]
        fill(node.bootstrap_servers, "bare", [(ORDERS[0], order) for order in ORDERS])
        for topic, values in topics.items():
            fill(node.bootstrap_servers, topic, [(None, value) for value in values])
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        schema = Schema(json.dumps(record_type("H", n="int", card="string")), "AVRO")
        fill(node.bootstrap_servers, "headed", [])
        header = b"\0" + client.register_schema("headed-value", schema).to_bytes(4)
        producer.produce("headed", b"\0\x084111", headers={"__value_schema_id": header})
        assert producer.flush(30) == 0
        yield ClusterTarget(node.bootstrap_servers, services={"registry": registry.url})


def answered(target, text, *masks, stream=None, strict=False):
    declared = SimpleNamespace(
        find=lambda name: None, find_input=lambda name: stream, hashed_partitions=lambda relation: 0
    )
    with open_session(target, 30) as opened, ask(opened, text, SqlOptions(masks=masks, strict=strict), declared) as one:
        return [row for batch in one.batches() for row in batch], one.notices, one.columns


@pytest.mark.parametrize(
    ("text", "rule"),
    [
        ("SELECT * EXCLUDE (card) FROM av", "value:$.card"),
        ("SELECT o.credit, d FROM av", "value:$.o.pin"),
        ("SELECT * EXCLUDE (card_no) FROM pb", "value:$.card_no"),
        ("SELECT * EXCLUDE (card_no) FROM pb", "value:$.cardNo"),
    ],
)
def test_other_fields_keep_their_values_and_types(target, text, rule):
    assert answered(target, text, rule) == answered(target, text)


@pytest.mark.parametrize(
    ("value", "topic", "rule"),
    [
        ("o.pin", "av", "value:$..pin"),
        ("p ->> 'number'", "av", "value:$.p.number"),
        ("p ->> 'number'", "av", "value:$.p.Card.number"),
        ("card_no", "pb", "value:$.cardNo"),
        ("z", "pb", "value:$.z"),
        ("born", "pb", "value:$.born.year"),
        ("pins['a']", "pb", "value:$.pins.a"),
    ],
)
def test_each_spelling_of_a_rule_masks(target, value, topic, rule):
    assert answered(target, f"SELECT {value} FROM {topic} WHERE _offset = 1", rule)[:2] == ([("***",)], [])


@pytest.mark.parametrize("stream", [None, SqlRelation("PLAIN", "STREAM", "plain", (SqlColumn("N", "INTEGER"),))])
def test_values_that_are_masked_whole_are_counted(target, stream):
    query = target, "SELECT n FROM plain", "value:$.card"
    rows, [notice], _ = answered(*query, stream=stream)
    assert rows == [(1,), (None,), (None,)]
    assert "2 records could not be read" in notice
    assert "offset 1: the whole value is masked" in notice
    with pytest.raises(OperationFailed, match="whole value is masked"):
        answered(*query, stream=stream, strict=True)


@pytest.mark.parametrize(("masks", "card"), [((), "4111"), (("$.card",), "***"), (("header:*",), "4111")])
def test_a_declared_stream_finds_the_schema_id_in_a_header(target, masks, card):
    columns = SqlColumn("N", "INTEGER"), SqlColumn("CARD", "VARCHAR")
    stream = SqlRelation("HEADED", "STREAM", "headed", columns, value_format="AVRO")
    assert answered(target, "SELECT n, card FROM headed", *masks, stream=stream)[0] == [(0, card)]


@pytest.mark.parametrize(("masks", "card"), [((), "4111"), (("value:$.card",), "***")])
def test_connect_s_base64_decimals_are_numbers_beside_a_field_without_a_schema(target, masks, card):
    row = (Decimal("10.50"), Decimal("1000000000000000000.01"), card)
    assert answered(target, "SELECT p, a[1], card FROM connect", *masks)[:2] == ([row], [])


def test_a_damaged_document_is_masked(target):
    assert "4111" not in str(answered(target, "SELECT card, n, _value FROM damaged", "value:$.card"))


def test_a_topic_whose_values_are_all_masked_whole_has_a_notice(target):
    for text in ("SELECT * FROM text", "SELECT _value FROM text"):
        [notice] = answered(target, text, "value:$.card")[1]
        assert "2 records could not be read" in notice
        assert "the whole value is masked" in notice
    assert answered(target, "SELECT * FROM text", "value", strict=True)[1] == []
    with pytest.raises(UsageError) as raised:
        answered(target, "SELECT card FROM text", "value:$.card")
    assert "the whole value is masked" in raised.value.hint


# ---- a local schema file ---------------------------------------------------------------------------------------------


def with_file(target, folder, name="order.proto", *, has_registry=True, setting="logctl.schema.location"):
    path = folder / name
    path.write_text(ORDER if name.endswith(".proto") else json.dumps(record_type("O", id="long", card="string")))
    services = target.services if has_registry else {}
    return target._replace(services=services, properties=(f"{setting}={path}",))


@pytest.mark.parametrize("masks", [(), ("value:$.card",)])
@pytest.mark.parametrize(("topic", "has_registry"), [("bare", True), ("bare", False), ("framed", False)])
def test_a_protobuf_file_gives_the_types_and_the_zeros(target, tmp_path, topic, has_registry, masks):
    text = f"SELECT max(id), avg(qty), count(*) FILTER (NOT paid), max(card) FROM {topic}"
    rows, notices, _ = answered(with_file(target, tmp_path, has_registry=has_registry), text, *masks, strict=True)
    assert (rows, notices) == ([(10, 1.0, 3, "***" if masks else "4111")], [])


@pytest.mark.parametrize("masks", [(), ("value:$.card",)])
def test_avro_data_that_begins_like_a_schema_id_is_read_by_the_file(target, tmp_path, masks):
    local = with_file(target, tmp_path, "order.avsc")
    rows, [notice], _ = answered(local, "SELECT id, card, _value FROM bare_avro", *masks)
    assert [row[:2] for row in rows] == [(number, "***" if masks else "4111") for number in (0, 1)] + [(None, None)]
    assert rows[2][2] == ("***" if masks else "broken")
    assert "1 record could not be read" in notice


@pytest.mark.parametrize("masks", [(), ("value:$.card",)])
@pytest.mark.parametrize("topic", ["av", "pb", "headed", "plain", "text", "with_empty"])
def test_a_file_changes_no_other_topic(target, tmp_path, topic, masks):
    text = f"SELECT * FROM {topic}"
    assert answered(saved(with_file(target, tmp_path), tmp_path), text, *masks) == answered(target, text, *masks)


def saved(target, folder):
    """Return the target with its properties in a file, and not in flags."""
    (folder / "saved").write_text("\n".join(target.properties))
    return target._replace(properties=(), command_config=str(folder / "saved"))


def test_a_file_that_differs_from_the_schema_of_the_records_is_named(target, tmp_path):
    local, text = with_file(target, tmp_path), "SELECT max(card_no) FROM pb"
    rows, [notice], _ = answered(local, text)
    assert (rows, "order.proto differs from the schema with the id" in notice) == ([("4111",)], True)
    with pytest.raises(UsageError) as raised:
        answered(local, "SELECT qty FROM pb")
    assert notice in raised.value.hint
    (tmp_path / "order.proto").write_text(PROTOBUF.replace("card_no", "card"))
    assert answered(saved(local, tmp_path), text)[1] == [notice]
    (tmp_path / "order.proto").write_text(PROTOBUF)
    assert answered(local, text)[1] == []


@pytest.fixture
def seven(target, tmp_path):
    """Return the target with a file that also fits the prefix and the data of the registry's schema Pair."""
    (tmp_path / "seven.avsc").write_text(json.dumps(record_type("Seven", **dict.fromkeys("abcdefg", "int"))))
    return target._replace(properties=(f"logctl.schema.location={tmp_path / 'seven.avsc'}",))


def test_other_records_tell_whether_the_file_or_the_id_applies(seven):
    assert answered(seven, "SELECT f FROM both_file", strict=True)[:2] == ([(5,), (1,)], [])
    rows, notices, _ = answered(seven, "SELECT pin FROM both_registry", strict=True)
    assert (rows, ["differs from the schema" in notice for notice in notices]) == ([(5,), (None,)], [True, True])


@pytest.mark.parametrize("topic", ["both_only", "both_mixed"])
def test_an_ambiguous_record_has_a_notice(seven, topic):
    text = f"SELECT max(pin) FROM {topic}"
    rows, notices, _ = answered(seven, text)
    [notice] = (notice for notice in notices if "are ambiguous" in notice)
    assert (rows, "seven.avsc" in notice) == ([(5,)], True)
    with pytest.raises(OperationFailed, match="ambiguous"):
        answered(seven, text, strict=True)


@pytest.mark.parametrize("rule", ["value:$.f", "value:$.pin"])
@pytest.mark.parametrize("topic", ["both_only", "both_file", "both_registry"])
def test_an_ambiguous_record_is_masked_whole(seven, topic, rule):
    [row], notices, _ = answered(seven, f"SELECT *, _value FROM {topic} WHERE _offset = 0", rule)
    assert any("ambiguous: they fit both" in notice for notice in notices)
    assert (row[-1], 5 in row) == ("***", False)


def test_a_flag_s_file_is_refused_under_saved_field_rules(target, tmp_path):
    (tmp_path / "rules").write_text("logctl.mask=$.memo\n")
    with pytest.raises(UsageError, match=r"order\.proto"):
        answered(with_file(target, tmp_path)._replace(command_config=str(tmp_path / "rules")), "SELECT * FROM bare")


def test_an_avro_file_for_an_unchecked_id_has_a_notice(target, tmp_path):
    rows, [notice], _ = answered(with_file(target, tmp_path, "order.avsc", has_registry=False), "SELECT id FROM headed")
    assert (rows, "order.avsc" in notice) == ([(0,)], True)


def test_a_file_that_is_not_used_is_named(target, tmp_path):
    [notice] = answered(with_file(target, tmp_path), "SELECT * FROM rarely")[1]
    assert "fits only 1 of 3" in notice
    with pytest.raises(UsageError) as raised:
        answered(with_file(target, tmp_path), "SELECT id FROM text")
    assert "order.proto" in raised.value.hint


@pytest.mark.parametrize(("masks", "card"), [((), "4111"), (("key:$.card",), "***")])
def test_keys_are_read_by_their_file(target, tmp_path, masks, card):
    local = with_file(target, tmp_path, setting="logctl.key.schema.location")
    [(key,)] = answered(local, "SELECT _key FROM bare WHERE _offset = 0", *masks)[0]
    assert json.loads(key) == {"id": 9, "qty": 4, "paid": True, "card": card}


# ---- times beyond SQL's types ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("masks", [(), ("value:$.card",)])
@pytest.mark.parametrize("column", [*TIMES, "nested"])
def test_a_time_that_its_type_cannot_hold_has_a_notice(target, column, masks):
    text = f"SELECT n, {column} FROM times"
    rows, [notice], _ = answered(target, text, *masks)
    assert [row[0] for row in rows] == [0, 1]
    assert f"partition 0 at offset 1, in column {column}" in notice
    assert answered(target, f"{text} WHERE _offset = 0", *masks, strict=True)[1] == []
    with pytest.raises(OperationFailed, match=f"column {column}"):
        answered(target, text, *masks, strict=True)


def test_a_protobuf_date_without_a_day_has_a_notice(target):
    rows, [notice], _ = answered(target, "SELECT born FROM dayless")
    assert rows == [(None,)]
    assert "in column born" in notice
