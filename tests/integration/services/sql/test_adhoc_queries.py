"""Ad-hoc queries over the topics of a node that another client has written."""

from __future__ import annotations

import json
import threading
from datetime import UTC, datetime
from decimal import Decimal
from itertools import pairwise

import duckdb
import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from support.clients.filled_topics import fill
from support.clusters.registry import running_registry

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.common.errors import Cancelled, OperationFailed, UsageError
from logctl.embedded import Node
from logctl.services.sql.admin.adhoc.query import ask, columns_of
from logctl.services.sql.admin.answer import SqlOptions

LARGE = 30_000
"""Records of 400 bytes: several chunks."""


def documents(values) -> list[tuple[None, bytes]]:
    return [(None, value if isinstance(value, bytes) else json.dumps(value).encode()) for value in values]


def with_middle(usual, odd) -> list[tuple[None, bytes]]:
    """The odd value is at offset 100, which the sample of both ends does not reach."""
    return documents([*[usual] * 100, odd, *[usual] * 100])


@pytest.fixture(scope="module")
def address():
    with Node() as node:
        orders = [(b"c%d" % (n % 4), json.dumps({"id": n, "customer": f"c{n % 4}"}).encode()) for n in range(40)]
        fill(node.bootstrap_servers, "orders", orders, partitions=2, headers=[("trace", b"t1")])
        large = [{"n": n if n != LARGE - 500 else 0.5, "text": "x" * 380} for n in range(LARGE)]
        fill(node.bootstrap_servers, "large", documents(large))
        yield node.bootstrap_servers


@pytest.fixture
def session(address):
    with open_session(ClusterTarget(address), 30) as opened:
        yield opened


def answered(session, text, **options):
    with ask(session, text, SqlOptions(**options)) as answer:
        return [row for batch in answer.batches() for row in batch], answer.notices


def rows(session, text, **options):
    found, notices = answered(session, text, **options)
    assert notices == []
    return found


def test_a_filtered_aggregate(session):
    text = "SELECT customer, count(*), sum(id) FROM orders WHERE id >= 20 GROUP BY 1 ORDER BY 1 LIMIT 2;"
    assert rows(session, text) == [("c0", 5, 140), ("c1", 5, 145)]


def test_the_columns_of_a_record(session):
    with ask(session, "FROM ORDERS WHERE id = 3", SqlOptions()) as answer:
        assert [one.name for one in answer.columns] == ["id", "customer", "_partition", "_offset", "_timestamp", "_key"]
        assert list(answer.batches()) == [[(3, "c3", 1, 1, datetime(2023, 11, 14, 22, 13, 23), "c3")]]
    text = "SELECT _value, _headers['trace'] FROM orders WHERE id = 3"
    assert rows(session, text) == [('{"id": 3, "customer": "c3"}', "t1")]
    assert [one[:2] for one in columns_of(session, "orders", SqlOptions())][:3] == [
        ("id", "BIGINT"), ("customer", "VARCHAR"), ("_partition", "INTEGER"),
    ]  # fmt: skip


def test_bytes_that_are_no_text_and_repeated_headers_are_kept(session, address):
    fill(address, "raw.bytes-1", [(b"\0\0\0\0\0\0\0\xff", b"caf\xc3\xa9")], headers=[("h", b"1"), ("h", b"2")])
    found, notices = answered(session, """SELECT _key, _value, _headers, _header_list[1].value FROM "raw.bytes-1" """)
    assert found == [("\\x00" * 7 + "\\xFF", "café", {"h": "2"}, "1")]
    assert len(notices) == 1
    assert "repeated header" in notices[0]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("SELECT count(*) FROM orders a JOIN orders b USING (customer)", 400),
        ("WITH orders AS (FROM orders WHERE id < 3) SELECT count(*) FROM orders", 3),
        ("SELECT 'é;' || max(orders.id) FROM orders WHERE id IN (SELECT n FROM large WHERE _offset < 7) -- é", "é;6"),
        ("SELECT c1 FROM (PIVOT (SELECT customer, id FROM orders) ON customer USING max(id))", 37),
        ("SELECT count(*) FROM (SUMMARIZE orders)", 6),
        ("SELECT o FROM orders o WHERE _offset = 0 AND _partition = 0", {
            "id": 0, "customer": "c0", "_partition": 0, "_offset": 0, "_key": "c0",
            "_timestamp": datetime(2023, 11, 14, 22, 13, 20)}),
        ("SELECT [TIMESTAMPTZ '2026-01-01 01:00:00+01']", [datetime(2026, 1, 1)]),
        ("SELECT INTERVAL 1 MONTH", "1 month"),
        ("SELECT {'a': [0.1::FLOAT], 'b': INTERVAL 1 DAY}", {"a": [0.1], "b": "1 day"}),
        ("SELECT max(orders.id) FROM topic(orders)", 39),
        ("SELECT c1 FROM (PIVOT (SELECT customer, id FROM topic('orders')) ON customer USING max(id))", 37),
    ],
)  # fmt: skip
def test_the_forms_of_select(session, text, expected):
    assert rows(session, text) == [(expected,)]


@pytest.mark.parametrize(
    ("rest", "count", "offsets"),
    [
        ("WHERE _partition = 1", 20, 20),
        ("WHERE _partition IN (0, 7) AND 15 <= _offset", 5, 5),
        ("WHERE _offset BETWEEN 2 AND 2 + 1", 4, 4),
        ("WHERE _offset > 2.5 AND _offset < 5", 4, 10),
        ("WHERE _timestamp >= TIMESTAMP '2023-11-14 22:14:00' - INTERVAL 10 SECOND", 10, 10),
        ("WHERE _timestamp >= '2023-11-15T00:13:50+02:00'", 10, 10),
        ("WHERE _timestamp >= TIMESTAMP '2023-11-14 17:14:00-05' - INTERVAL 10 SECOND", 10, 10),
        ("WHERE _timestamp < '2023-11-14 22:13:21.0005'", 2, 40),
        ("WHERE _timestamp > now() - INTERVAL 1 HOUR AND id > 0", 0, 0),
        ("WHERE _partition = 1 OR id = 0", 21, 40),
        ("a LEFT JOIN orders b ON a.id = b.id + 1 WHERE b._offset < 1", 2, 42),
        ("a ASOF JOIN orders b ON a.id >= b.id WHERE b._offset < 1", 2, 80),
    ],
)
def test_conditions_reduce_what_is_fetched_and_not_the_answer(session, rest, count, offsets):
    progress = [(0, 0)]
    text = f"SELECT count(*) FROM orders {rest}"
    assert rows(session, text, on_progress=lambda *now: progress.append(now)) == [(count,)]
    assert progress[-1] == (offsets, offsets)


def test_numbers_and_times_in_text_are_converted_or_named(session, address):
    times = ("2026-01-31T12:00:00+02:00", "2026-01-31T11:00:00Z")
    values = [{"seen": times[0], "price": 9, "zip": "9", "u": {"age": 3}}]
    values += [{"seen": times[1], "price": "25", "zip": "10", "u": {"Age": 4}}]
    fill(address, "texts", documents(values))
    assert rows(session, "SELECT min(seen::TIMESTAMP), count(zip) FROM texts") == [(datetime(2026, 1, 31, 10), 2)]
    for select, expected, named in (
        ("max(seen)", times[0], "seen::TIMESTAMP"),
        ("max(zip)", "9", "zip::DOUBLE"),
        ("max(price)", 25, "BIGINT"),
        ("sum(u.age)", 7, "'age', 'Age'"),
    ):
        found, [notice] = answered(session, f"SELECT {select} FROM texts")
        assert (found, named in notice) == ([(expected,)], True)


def test_binary_integers_have_one_form_and_a_function_reads_them(session, address):
    numbers = [(1, 4), (200, 4), (-2, 4), (0x41425C27, 4), (0x5C2700, 4), (2**40, 8), (5, 3)]
    fill(address, "numbered", [(number.to_bytes(size, signed=True), b"{}") for number, size in numbers])
    keys, integers = zip(*rows(session, "SELECT _key, kafka_integer(_key) FROM numbered"), strict=True)
    assert keys[:2] == (r"\x00\x00\x00\x01", r"\x00\x00\x00\xC8")
    assert integers == (*(number for number, _ in numbers[:-1]), None)


def test_a_field_named_user_is_found_or_missed_as_any_other(session, address):
    fill(address, "visits", with_middle({"n": 1}, {"user": "ann"}))
    assert rows(session, "SELECT max(user) FROM visits") == [("ann",)]
    assert rows(session, "SELECT customer AS user FROM orders WHERE user = 'c1' LIMIT 1") == [("c1",)]
    with pytest.raises(UsageError, match='"user" not found') as raised:
        rows(session, "SELECT user FROM orders")
    assert "has the columns id, customer" in raised.value.hint


@pytest.mark.parametrize("name", ["order-events", "shop.web-events", "2024_orders", "order"])
def test_a_topic_name_that_needs_quotes_gets_a_hint(session, name):
    with pytest.raises(UsageError) as raised:
        rows(session, f"SELECT * FROM orders JOIN {name} ON true")
    assert raised.value.hint.endswith(f'"{name}"')


def test_a_limit_ends_the_reading(session):
    progress = []
    assert rows(session, "SELECT n FROM large LIMIT 2", on_progress=lambda *now: progress.append(now)) == [(0,), (1,)]
    assert progress[-1][0] < LARGE


def test_the_usual_query_reads_the_topic_once_and_a_changed_type_twice(session):
    for text, expected, passes in (
        ("SELECT count(text) FROM large", LARGE, 1),
        ("SELECT sum(n) FROM large", sum(range(LARGE)) - (LARGE - 500) + 0.5, 2),
    ):
        progress = []
        assert rows(session, text, on_progress=lambda read, _, seen=progress: seen.append(read)) == [(expected,)]
        assert 1 + sum(later < earlier for earlier, later in pairwise(progress)) == passes


@pytest.fixture(scope="module")
def late(address):
    odd = {"id": 2, "Coupon": "x", "note": 5, "place": {"city": "b", "zip": 7}}
    fill(address, "late", with_middle({"id": 1, "note": None, "place": {"city": "a"}}, odd))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("SELECT max(coupon) FROM late", "x"),
        ("SELECT sum(note) FROM late", 5),
        ("SELECT max(place.zip) FROM late", 7),
        ("SELECT max(COLUMNS('^[Cc]oup')) FROM late", "x"),
        ("SELECT (SELECT max(l.id) FROM late l WHERE Coupon = 'x') FROM (SELECT 'y' AS Coupon)", 2),
    ],
)
def test_a_field_that_the_sample_lacks_is_found(session, late, text, expected):
    assert rows(session, text) == [(expected,)]


def test_a_star_has_a_late_field(session, late):
    assert rows(session, "FROM late WHERE id = 2")[0][:4] == (2, 5, {"city": "b", "zip": 7}, "x")


@pytest.mark.parametrize("condition", ["_offset >= 2", "_offset + 0 >= 2"])
def test_a_name_means_the_same_in_each_case_and_whatever_is_fetched(session, address, condition):
    topic = f"pay{len(condition)}"
    fill(address, topic, documents([{"amount": 10}, {"amount": 20}, {"Amount": 1}, {"AMOUNT": 2}]))
    for name in ("amount", "AMOUNT"):
        text = f"SELECT sum({name}), max(_value ->> 'Amount') FROM {topic} WHERE {condition}"
        found, [notice] = answered(session, text)
        assert found == [(3, "1")]
        assert "are read as one column" in notice


def test_an_open_transaction_is_reported_where_it_holds_back_records(session, address):
    fill(address, "open", documents([{"v": 1}]))
    producer = Producer({"bootstrap.servers": address, "transactional.id": "open"})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce("open", b'{"v": 100}')
    assert producer.flush(30) == 0
    found, [notice] = answered(session, "SELECT v FROM open")
    assert found == [(1,)]
    assert "open transaction in partition 0 at offset 1" in notice
    assert rows(session, "SELECT v FROM open WHERE _offset < 1") == [(1,)]
    producer.commit_transaction(30)


def test_a_changed_type_is_explained(session, address):
    fill(address, "changed", with_middle({"amount": 1}, {"amount": "02"}))
    with pytest.raises(UsageError, match=r"sum\(VARCHAR\)") as refusal:
        rows(session, "SELECT sum(amount) FROM changed")
    assert "strings (partition 0, offset 100)" in refusal.value.hint
    assert answered(session, "SELECT sum(amount::INT) FROM changed") == ([(202,)], [refusal.value.hint])


def test_unreadable_records_are_counted_or_fail(session, address):
    fill(address, "broken", with_middle({"n": 1}, b'{"n": ') + documents([b"text"]))
    found, [notice] = answered(session, "SELECT count(*), sum(n) FROM broken")
    assert found == [(202, 200)]
    assert "2 records could not be read" in notice
    assert "partition 0 at offset 100" in notice
    with pytest.raises(OperationFailed, match="partition 0 at offset 100"):
        rows(session, "SELECT count(*) FROM broken", strict=True)


def test_latest_has_the_last_value_of_each_key(session, address):
    written = [(b"a", b'{"n": 1}'), (b"b", b'{"n": 2}'), (b"a", b'{"n": 3}'), (b"b", None), (b"c", b'{"n": 4}')]
    fill(address, "state", [*written, (b"c", b'{"n": 5}'), (None, b'{"n": 6}')], partitions=2)
    found, [notice, split] = answered(session, "SELECT _key, n FROM latest(state) ORDER BY 1")
    assert "1 key in several partitions" in split
    assert found == [("a", 3), ("c", 5)]
    assert "left out 1 record without a key" in notice
    assert answered(session, "SELECT n FROM latest('state') s WHERE s._offset = 0")[0] == []
    assert answered(session, "SELECT _key, n FROM latest(state) ORDER BY 2", masks=("key",))[0] == [
        ("***", 3), ("***", 5),
    ]  # fmt: skip


def test_the_masks_of_the_settings_hold_on_every_column(address):
    target = ClusterTarget(address, properties=["logctl.mask=value:$.id header:trace"])
    with open_session(target, 30) as session:
        text = "SELECT DISTINCT id, _value, _headers['trace'] FROM orders WHERE customer = 'c1'"
        assert rows(session, text) == [("***", '{"id":"***","customer":"c1"}', "***")]


def test_records_written_or_deleted_meanwhile(session, address):
    fill(address, "moving", documents({"n": n} for n in range(10)))
    admin, calls = AdminClient({"bootstrap.servers": address}), []

    def change(*_):
        if not calls:
            calls.append(fill(address, "moving", documents([{"n": 100}])))
            for deletion in admin.delete_records([TopicPartition("moving", 0, 4)]).values():
                deletion.result(30)

    found, [notice] = answered(session, "SELECT min(n), max(n) FROM moving", on_progress=change)
    assert found == [(4, 9)]
    assert "offsets 0 to 3 were deleted" in notice


def test_schemas_give_the_types_and_may_evolve(address):
    money = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
    moment = {"type": "long", "logicalType": "timestamp-millis"}
    fields = [{"name": "price", "type": money}, {"name": "at", "type": moment}]
    datum = {"price": Decimal("1234567890123456789.01"), "at": datetime(2026, 1, 1, tzinfo=UTC), "rate": float("inf")}
    with running_registry() as registry, SchemaRegistryClient({"url": registry.url}) as client:
        old, new = (
            AvroSerializer(client, json.dumps({"type": "record", "name": "R", "fields": fields + more}))(
                datum, SerializationContext("avro", "value")
            )
            for more in ([], [{"name": "rate", "type": "double", "default": 0}])
        )
        key = AvroSerializer(client, '{"type": "record", "name": "K", "fields": [{"name": "id", "type": "int"}]}')
        stored_key = key({"id": 1}, SerializationContext("avro", "key"))
        fill(address, "avro", [(stored_key, value) for _, value in with_middle(old, new) + documents([old[:7]])])
        with open_session(ClusterTarget(address, services={"registry": registry.url}), 30) as session:
            found, [notice] = answered(session, 'SELECT sum(price), max("at"), max(rate), max(_key) FROM avro')
            assert found == [(datum["price"] * 201, datetime(2026, 1, 1), float("inf"), '{"id":1}')]
            assert "offset 201" in notice
            text = "SELECT price, _value FROM avro WHERE _offset = 0"
            [(price, value)] = rows(session, text, masks=("value:$.price",))
            assert (price, json.loads(value)["price"]) == ("***", "***")
    with open_session(ClusterTarget(address), 30) as session, pytest.raises(UsageError, match="price") as refusal:
        rows(session, "SELECT price FROM avro")
    assert "--registry" in refusal.value.hint


def test_parquet_has_exact_sums_and_is_read_only_if_named(session, tmp_path):
    file = tmp_path / "it's.parquet"
    text = "SELECT sum(id + 9000000000000000000) + 1 AS total FROM orders"
    assert answered(session, text, parquet_file=file) == ([], [f"wrote 1 row to {file}"])
    assert duckdb.connect().read_parquet(str(file)).fetchall() == [(360000000000000000781,)]
    with pytest.raises(OperationFailed, match="c0"):
        rows(session, "SELECT customer::INT FROM orders WHERE id = 0", parquet_file=file)
    assert list(tmp_path.iterdir()) == [file]
    quoted = "'" + str(file).replace("'", "''") + "'"
    assert rows(session, f"SELECT count(*) FROM orders, {quoted}", allowed_files=(str(file),)) == [(40,)]
    for source in (quoted, f"read_parquet({quoted})"):
        with pytest.raises(UsageError, match="only files given with --allow-file"):
            rows(session, f"FROM {source}")


def test_parquet_keeps_the_whole_of_an_interval(session, tmp_path):
    answered(session, "SELECT INTERVAL '1 month 1 microsecond'", parquet_file=tmp_path / "i.parquet")
    assert duckdb.connect().read_parquet(str(tmp_path / "i.parquet")).fetchall() == [("1 month 00:00:00.000001",)]


def test_an_allowed_file_may_be_spelt_in_another_way(session, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "ok.csv").write_text("n\n1\n")
    assert rows(session, "FROM './ok.csv'", allowed_files=("ok.csv", str(tmp_path / "ok.csv"))) == [(1,)]


@pytest.mark.parametrize(
    ("text", "error", "message", "hint"),
    [
        ("FROM ordres", OperationFailed, "topic ordres does not exist", "did you mean the topic orders"),
        ("SELECT idd FROM orders", UsageError, '"idd" not found', "has the columns id, customer"),
        ("FROM orders WHERE _key = \u2018c1\u2019", UsageError, "not found", "typographic quotes"),
        ("SELECT 1 +", UsageError, "syntax error", ""),
        ("SELECT 1; SELECT 2", UsageError, "one SQL statement", ""),
        ("INSTALL httpfs", UsageError, "expected a SELECT", ""),
        ("FROM latest(orders, 1)", UsageError, "one topic", "latest(orders)"),
        ("SELECT list(range) FROM range(1000000000)", OperationFailed, "more memory", "--memory"),
    ],
)
def test_mistakes_are_explained(session, text, error, message, hint):
    with pytest.raises(error, match=message) as refusal:
        rows(session, text, memory_bytes=64 << 20)
    assert hint in refusal.value.hint


def test_a_result_larger_than_the_memory_limit_streams(session):
    text = "SELECT repeat(md5(n::VARCHAR), 100) FROM large"
    with ask(session, text, SqlOptions(memory_bytes=64 << 20)) as answer:
        sizes = [len(batch) for batch in answer.batches()]
    assert (sum(sizes), max(sizes)) == (LARGE, 2048)


def test_cancelling_and_ctrl_c_stop_an_endless_computation(session):
    text, cancelled = "SELECT sum(hash(id + range)) FROM orders, range(1000000000000)", threading.Event()

    def interrupt(*_):
        raise KeyboardInterrupt

    with pytest.raises(Cancelled):
        rows(session, text, cancelled=cancelled, on_progress=lambda read, _: read and cancelled.set())
    with pytest.raises(KeyboardInterrupt):
        rows(session, text, on_progress=interrupt)
    assert "sql-adhoc" not in [thread.name for thread in threading.enumerate()]
    assert rows(session, "SELECT count(*) FROM orders") == [(40,)]
