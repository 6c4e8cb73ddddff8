"""Ad-hoc queries on declared streams and tables, against a node: current rows, conditions on the key, masks."""

from __future__ import annotations

import json
import struct
from collections.abc import Iterator

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from support.clients.sql_statements import SqlOperator
from support.clusters.registry import running_registry

from logctl.client.producing.partitioner import partition_for
from logctl.common.errors import UsageError
from logctl.embedded import Node
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.statements import prepare

PARTITIONS = 4
NAMES = [f"k{number}".encode() for number in range(20)]


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node() as running:
        yield running


@pytest.fixture(scope="module")
def operator(node, tmp_path_factory) -> SqlOperator:
    return SqlOperator(node.bootstrap_servers, tmp_path_factory.mktemp("home"))


@pytest.fixture(scope="module")
def fill(node, operator):
    """Declares a relation over a new topic. A record is a key, a value for the column N, and maybe a partition.
    `is_result`: the relation is the table of a query, whose results the records stand for."""

    def filled(name: str, records, key: str = "k VARCHAR PRIMARY KEY", settings: str = "", is_result=False) -> None:
        if is_result:
            filled(f"{name}_input", [], key, settings)
            operator.apply(f"CREATE TABLE {name} WITH (KAFKA_TOPIC='{name}') AS SELECT * FROM {name}_input")
        else:
            node.create_topic(name, partitions=PARTITIONS, configs={"retention.ms": "-1"})
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        for time_ms, (record_key, number, *chosen) in enumerate(records, 1):
            value = None if number is None else json.dumps({"n": number})
            partition = chosen[0] if chosen else partition_for(record_key, PARTITIONS)
            producer.produce(name, value, record_key, partition, timestamp=time_ms)
        assert producer.flush(60) == 0
        kind = "TABLE" if "PRIMARY" in key else "STREAM"
        properties = f"KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON'{settings}"
        if not is_result:
            operator.apply(f"CREATE {kind} {name} ({key}, n INT) WITH ({properties})")

    return filled


@pytest.fixture(scope="module")
def counts(fill) -> None:
    for name in ("counts", "results"):
        fill(name, [*((key, 1) for key in NAMES), (b"k1", 2), (b"k2", None)], is_result=name == "results")


def asked(operator: SqlOperator, text: str, **options) -> tuple[list[tuple], int]:
    """The sorted rows, and the number of records that were read."""
    read = [0]
    given = SqlOptions(on_progress=lambda records_read, _: read.append(records_read), **options)
    with operator.session() as session, prepare(session, text, given) as answer:
        rows = next(filter(None, answer.batches()), [])
    return sorted(rows, key=repr), read[-1]


def records_beside(*keys: bytes) -> int:
    partitions = {partition_for(key, PARTITIONS) for key in keys}
    return sum(partition_for(key, PARTITIONS) in partitions for key in (*NAMES, b"k1", b"k2"))


@pytest.mark.parametrize(
    ("condition", "rows", "read"),
    [
        ("k = 'k1'", [("k1", 2)], records_beside(b"k1")),
        ("k = 'k1' AND n = 1", [], records_beside(b"k1")),
        ("k IN ('k2', 'k' || '3')", [("k3", 1)], 22),
        ("k IN ('k2', 'k3')", [("k3", 1)], records_beside(b"k2", b"k3")),
        ("k = 'absent'", [], 22),
        ("k = 'k3' OR n = 2", [("k1", 2), ("k3", 1)], 22),
        ("k = 'K1' COLLATE NOCASE", [("k1", 2)], 22),
        ("k = NULL", [], None),
    ],
)
def test_a_table_gives_current_rows_from_the_partitions_of_listed_keys(operator, counts, condition, rows, read):
    found, records_read = asked(operator, f"SELECT * FROM results WHERE {condition}")
    assert found == rows == asked(operator, f"SELECT * FROM counts WHERE {condition}")[0]
    assert read in (records_read, None)


def test_a_key_in_another_partition_is_found(operator, fill):
    elsewhere = (partition_for(b"k1", PARTITIONS) + 1) % PARTITIONS
    fill("moved", [(b"k1", 1, elsewhere)], is_result=True)
    assert asked(operator, "SELECT n FROM moved WHERE k = 'k1'")[0] == [(1,)]


def test_the_partition_of_a_key_is_not_trusted_beside_another_partitioner(operator, fill):
    shifted = [(key, 2, (partition_for(key, PARTITIONS) + 1) % PARTITIONS) for key in NAMES]
    fill("mixed", [(b"k1", 1), *shifted], is_result=True)
    assert asked(operator, "SELECT n FROM mixed WHERE k = 'k1'")[0] == [(2,)]


def test_a_lookup_equals_the_scan_where_the_placement_of_keys_is_unknown(operator, fill):
    records = [(b"1", 1), (b"1", 2, (partition_for(b"1", PARTITIONS) + 1) % PARTITIONS)]
    fill("declared", records, "k INT PRIMARY KEY", ", KEY_FORMAT='JSON'")
    assert asked(operator, "SELECT n FROM declared WHERE k = 1")[0] == [(2,)]

    key = next(key for key in NAMES if partition_for(key, PARTITIONS) != partition_for(key, PARTITIONS + 1))
    fill("grown", [(key, 1)], is_result=True)
    operator.run("topic", "alter", "grown", "--partitions", str(PARTITIONS + 1), "-y", "--allow=keys-split")
    operator.sql(f"INSERT INTO grown VALUES ('{key.decode()}', 2)", "-y")
    assert asked(operator, f"SELECT n FROM grown WHERE k = '{key.decode()}'")[0] == [(2,)]


def test_a_stream_gives_the_records_of_a_key_from_all_partitions(operator, fill):
    fill("events", [(struct.pack(">i", 7), n, n) for n in range(PARTITIONS)] + [(bytes(4), 9)], "k INT KEY")
    assert asked(operator, "SELECT n FROM events WHERE k = 7")[0] == [(0,), (1,), (2,), (3,)]
    assert asked(operator, "SELECT n FROM events WHERE k IN (0, 7.4, 3000000000)")[0] == [(9,)]


def test_a_windowed_table_gives_each_window_of_a_key(operator, fill):
    keys = [key + struct.pack(">q", start_ms) for key, start_ms in ((b"a", 0), (b"a", 1000), (b"ba", 0), (b"a", 0))]
    settings = ", WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 SECOND'"
    fill("windows", [(key, n) for n, key in enumerate(keys)], settings=settings)
    assert asked(operator, "SELECT * FROM windows WHERE k = 'a'")[0] == [("a", 0, 1000, 3), ("a", 1000, 2000, 1)]
    in_ksql = "SELECT n FROM windows WHERE k = 'a' AND WINDOWSTART > '1970-01-01T00:00:00.500'"
    assert asked(operator, in_ksql)[0] == asked(operator, in_ksql.replace(" n ", " `N` "))[0] == [(1,)]


def test_a_key_of_several_columns_selects_its_partition(operator, fill):
    records = [(b'{"A":"x","B":%d}' % number, number) for number in range(20)]
    fill("pairs", records, "a VARCHAR PRIMARY KEY, b BIGINT PRIMARY KEY", ", KEY_FORMAT='JSON'", is_result=True)
    rows, read = asked(operator, "SELECT n FROM pairs WHERE a = 'x' AND b = 5")
    assert (rows, read < len(records)) == ([(5,)], True)


@pytest.mark.parametrize("emit", ["", "EMIT CHANGES"])
def test_a_masked_number_is_null(operator, counts, emit):
    text = f"SELECT k, n FROM counts WHERE k = 'k5' {emit}"
    assert asked(operator, text, masks=("value:$.n",), from_beginning=True, strict=True)[0] == [("k5", None)]


@pytest.mark.parametrize("emit", ["", "EMIT CHANGES LIMIT 1"])
def test_a_mask_may_spell_a_field_as_sql_shows_it(operator, counts, emit):
    text = f"SELECT k, n FROM counts WHERE k = 'k5' {emit}"
    assert asked(operator, text, masks=("value:$.N",), from_beginning=True)[0] == [("k5", None)]


def test_expressions_have_the_meaning_of_ksql_if_the_query_reads_a_stream_or_table(operator, counts):
    def answer(text: str) -> tuple[list[dict], list[str]]:
        document = operator.sql(text, "-o", "json").json
        return document["rows"], document["notices"]

    text = "SELECT TIMESTAMPTOSTRING(ROWTIME, 'HH:mm') AS t, n / 2 AS h FROM counts WHERE k = 'k3'"
    assert answer(text) == ([{"t": "00:00", "h": 0}], [])
    assert answer("SELECT min(n) / 2 AS h FROM topic(counts)") == ([{"h": 0.5}], [])
    rows, [notice] = answer("SELECT t.n / 2 AS h FROM topic(counts) t JOIN counts ON _key = k WHERE k = 'k3'")
    assert (rows, "operator /" in notice) == ([{"h": 0}], True)
    assert answer("SELECT count(*) AS c FROM topic(counts), counts WHERE _offset < CAST(0.9 AS INT)")[0] == [{"c": 0}]
    assert answer("SELECT min(_offset) AS o FROM topic(counts), counts WHERE _offset >= 0.9::INT")[0] == [{"o": 0}]
    refused = "SELECT TIMESTAMPTOSTRING(1, 'HH:mm') FROM topic(counts)"
    assert "TIMESTAMPTOSTRING is a KSQL function" in operator.sql(refused, code=2).err
    assert "TOPK is a KSQL aggregate" in operator.sql("SELECT TOPK(n, 2) FROM counts", code=2).err
    assert "KSQL" not in operator.sql("SELECT nothing_like_it(n) FROM counts", code=2).err


def test_a_failed_calculation_is_null_with_a_notice_unless_the_query_is_strict(operator, counts):
    text = "SELECT CAST(k AS INT) AS i, n AS n FROM counts WHERE k = 'k3'"
    answer = operator.sql(text, "-o", "json", code=4).json
    assert (answer["rows"], "failed calculation" in answer["notices"][0]) == ([{"i": None, "n": 1}], True)
    assert "--strict" in operator.sql(text, "--strict", code=1).err


def test_a_declaration_is_repeated_after_its_schema_has_evolved(node, operator):
    def schema(*fields: dict) -> str:
        return json.dumps({"type": "record", "name": "Person", "fields": [{"type": "string", **f} for f in fields]})

    create = "CREATE STREAM {} (k STRING KEY{}) WITH (KAFKA_TOPIC='evolved', VALUE_FORMAT='AVRO')".format
    node.create_topic("evolved")
    with running_registry() as registry:
        flags = "--registry", registry.url, "-o", "csv"
        registry.register("evolved-value", schema({"name": "name"}))
        operator.sql(f"{create('early', '')}; INSERT INTO early VALUES ('a', 'x')", *flags)
        assert "keeps its existing columns" not in operator.sql(create("early", ""), *flags).err
        registry.register("evolved-value", schema({"name": "long", "aliases": ["name"]}, {"name": "e", "default": "d"}))
        warning = "stream EARLY keeps its existing columns, which differ from"
        assert warning in operator.sql(create("early", ""), *flags).err
        for other in (create("early", "").replace("k STRING", "k INT"), create("early", ", e STRING")):
            assert "with another definition" in operator.sql(other, *flags, code=1).err
        operator.sql(create("later", ""), *flags)  # defaults are applied, and aliases are not
        assert operator.sql("SELECT * FROM later", *flags).out.split() == ["K,LONG,E", "a,,d"]


def test_the_topic_of_a_table_with_its_name_can_be_read(operator, counts):
    with pytest.raises(UsageError, match="_offset") as refusal:
        asked(operator, "SELECT _offset FROM counts")
    assert 'topic("counts")' in refusal.value.hint
    assert asked(operator, 'SELECT count(_offset) FROM topic("counts")') == ([(22,)], 22)
    assert asked(operator, "SELECT count(*) FROM topic(counts) WHERE _offset < 1") == ([(PARTITIONS,)], PARTITIONS)


def test_a_masked_key_cannot_be_looked_up(operator, counts):
    assert asked(operator, "SELECT n FROM counts WHERE k = 'k1'", masks=("key",)) == ([], 22)


def test_an_avro_table_is_declared_written_and_asked_through_the_command(node, operator):
    fields = [{"name": "city", "type": "string"}, {"name": "card", "type": "long"}]
    schema = json.dumps({"type": "record", "name": "Customer", "fields": fields})
    with running_registry() as registry, SchemaRegistryClient({"url": registry.url}) as client:
        node.create_topic("people")
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        value = AvroSerializer(client, schema)({"city": "Oslo", "card": 1}, SerializationContext("people", "value"))
        producer.produce("people", value, "ann")
        assert producer.flush(60) == 0
        flags = "--registry", registry.url, "--yes", "-o", "csv"
        create = "CREATE TABLE people (id VARCHAR PRIMARY KEY) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='AVRO')"
        operator.sql(f"{create}; INSERT INTO people VALUES ('bob', 'Rome', 2)", *flags)
        query = "SELECT * FROM people ORDER BY id"
        assert operator.sql(query, *flags).out.split() == ["ID,CITY,CARD", "ann,Oslo,1", "bob,Rome,2"]
        assert operator.sql(query, *flags, "--mask", "value:$.card").out.split()[1:] == ["ann,Oslo,", "bob,Rome,"]
