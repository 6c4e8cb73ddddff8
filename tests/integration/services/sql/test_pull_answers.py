"""What the answer to a pull query says about its writers, which keys are one row, and PRINT. No SQL service runs."""

from __future__ import annotations

import json
import struct
from collections.abc import Iterator

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from support.clients.sql_statements import SqlOperator, order
from support.clusters.registry import running_registry

from logctl.client.admin.offsets import commit_offsets
from logctl.common.errors import DeadlineExceeded
from logctl.embedded import Node
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.playbook_check import query_rows
from logctl.services.sql.admin.queries import writer_checks
from logctl.services.sql.admin.statements import prepare
from logctl.services.sql.server.checkpoint import PartitionProgress, QueryCheckpoint, QueryTotals, offsets_of


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node() as running:
        yield running


@pytest.fixture(scope="module")
def operator(node, tmp_path_factory) -> SqlOperator:
    return SqlOperator(node.bootstrap_servers, tmp_path_factory.mktemp("home"))


def produce(node: Node, topic: str, *records: tuple) -> None:
    """Each record is a key, a value and a partition."""
    producer = Producer({"bootstrap.servers": node.bootstrap_servers})
    for key, value, partition in records:
        producer.produce(topic, value, key, partition)
    assert producer.flush(60) == 0


def answer_to(operator: SqlOperator, text: str, **options) -> tuple[list[tuple], list[str]]:
    with operator.session() as session, prepare(session, text, SqlOptions(**options)) as answer:
        return [row for batch in answer.batches() for row in batch], answer.notices


def commit(operator: SqlOperator, sink: str, offset: int) -> None:
    query = operator.query(sink)
    consumer = Consumer({"bootstrap.servers": operator.address, "group.id": query.group_id})
    consumer.commit(offsets=[TopicPartition(query.input_topics[0], 0, offset)], asynchronous=False)
    consumer.close()


def test_an_answer_names_each_writer_that_holds_results_back(node, operator, monkeypatch):
    node.create_topic("sales", partitions=1)
    operator.apply(
        "CREATE STREAM sales (customer STRING, amount INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON')",
        "CREATE STREAM kept AS SELECT * FROM sales",
        "CREATE TABLE sums AS SELECT customer, SUM(amount) AS total FROM kept GROUP BY customer",
    )
    upstream, writer = operator.query("KEPT").id, operator.query("SUMS").id
    operator.produce("sales", order("a", 1), order("b", 2))
    operator.report("SUMS", "running")
    [notice] = operator.sql("SELECT * FROM sums", "-o", "json", code=4).json["notices"]
    assert all(part in notice for part in ("table SUMS", f"upstream query {upstream}", "unassigned", "2 records"))
    assert answer_to(operator, "SELECT * FROM sales")[1] == []

    with monkeypatch.context() as patched:
        patched.setattr(writer_checks, "CATCH_UP_S", 0.0)
        operator.report("KEPT", "running")
        commit(operator, "KEPT", 1)
        assert "is behind, with a lag of 1 record" in operator.sql("SELECT * FROM sums", "--strict", code=1).err
        with operator.session() as session, pytest.raises(DeadlineExceeded, match=upstream):
            query_rows(session, "SELECT * FROM sums")

    positions_of = writer_checks.query_positions

    def positions_before_a_step(*arguments):
        """The writer reaches the records of the query's start, while another record arrives."""
        positions = positions_of(*arguments)
        if [position.offset for position in positions.get(upstream, ())] == [1]:
            operator.produce("sales", order("c", 3))
            commit(operator, "KEPT", 2)
        return positions

    with monkeypatch.context() as patched:
        patched.setattr(writer_checks, "query_positions", positions_before_a_step)
        patched.setattr(writer_checks, "CATCH_UP_S", 60.0)
        assert answer_to(operator, "SELECT * FROM sums", strict=True) == ([], [])

    commit(operator, "KEPT", 3)
    operator.report("KEPT", "running")
    with monkeypatch.context() as patched:
        patched.setattr(writer_checks, "CATCH_UP_S", 0.0)
        results = Producer({"bootstrap.servers": node.bootstrap_servers, "transactional.id": "results"})
        results.init_transactions()
        results.begin_transaction()
        results.produce("KEPT", b"{}")
        assert results.flush(60) == 0
        operator.report("SUMS", "running")
        assert f"{writer} is behind" in answer_to(operator, "SELECT * FROM sums")[1][0]
        results.abort_transaction()
    commit(operator, "SUMS", 2)
    check_stopped_writer(operator, writer)


def check_stopped_writer(operator: SqlOperator, writer: str) -> None:
    """A writer without lag is named; a strict query passes only if that writer is paused and still has no lag."""
    for state in ("waiting", "failed"):
        operator.report("SUMS", state, problem="no right")
        [notice] = answer_to(operator, "SELECT * FROM sums a, sums b")[1]
        assert all(part in notice for part in (f"its query {writer}", state, "no right", "0 records"))
    with operator.session() as session, pytest.raises(DeadlineExceeded, match=writer):
        query_rows(session, "SELECT * FROM sums")
    operator.report("SUMS", "paused")
    operator.sql(f"PAUSE {writer}", "-y")
    assert "is paused" in operator.sql("SELECT * FROM sums", "--strict").err
    with operator.session() as session:
        assert query_rows(session, "SELECT count(*) AS n FROM sums") == [{"n": 0}]
    operator.produce("KEPT", order("d", 4))
    assert "1 record" in operator.sql("SELECT * FROM sums", "--strict", code=1).err


def playbook_warnings(operator, text):
    warnings = []
    with operator.session() as session:
        query_rows(session._replace(front_end=session.front_end._replace(warn=warnings.append)), text)
    return " ".join(warnings)


def test_an_answer_names_what_its_chain_has_dropped(node, operator):
    node.create_topic("bills", partitions=1)
    operator.apply(
        "CREATE STREAM bills (shop STRING) WITH (KAFKA_TOPIC='bills', VALUE_FORMAT='JSON')",
        "CREATE STREAM paid AS SELECT * FROM bills",
        "CREATE TABLE shops AS SELECT shop, COUNT(*) AS n FROM paid GROUP BY shop",
    )
    operator.report("PAID", "running", read=9, unmatched=9)
    operator.report("SHOPS", "running", read=9, written=5, ungrouped=4)
    assert answer_to(operator, "SELECT * FROM shops", strict=True) == ([], [])
    unreported = QueryCheckpoint({("bills", 0): PartitionProgress(0)}, "", "", totals=QueryTotals(late=2, mistimed=1))
    with operator.session() as session:
        session.cluster.refresh(session.deadline, ["bills"])
        commit_offsets(session.cluster, {operator.query("PAID").group_id: offsets_of(unreported)}, {}, session.deadline)
    operator.report("SHOPS", "running", read=9, ungrouped=9)
    upstream, own = answer_to(operator, "SELECT * FROM shops")[1]
    assert f"query {operator.query('PAID').id} has skipped 2 late records, 1 record with a wrong time" in upstream
    assert "9 rows whose GROUP BY value is null" in own
    assert "2 late records" in operator.sql("SELECT * FROM shops", "--strict", code=1).err
    assert "--max-dropped 9" in operator.sql("SELECT * FROM shops", "--strict", "--max-dropped", "8", code=1).err
    assert "2 late records" in operator.sql("SELECT * FROM shops", "--strict", "--max-dropped", "9").err
    operator.sql("SELECT * FROM shops", code=4)
    operator.sql("SELECT * FROM shops", "--max-dropped", "9")
    assert operator.listed("shops")[0]["ungrouped"] == 9
    assert "2 late records" in playbook_warnings(operator, "SELECT * FROM shops")


@pytest.fixture(scope="module")
def carts(node, operator) -> None:
    for topic in ("carts", "stock", "baskets"):
        node.create_topic(topic, partitions=1)
    for topic in ("carts", "stock"):
        first = b'{"qty": 2, "price": 1.75, "code": 9, "coupon": "A"}'
        produce(node, topic, (b"k", first, 0), (b"k", b'{"qty": 3, "price": 2.5, "code": 10}', 0))
    columns = "qty INT, price DOUBLE, code STRING, coupon STRING"
    operator.apply(
        f"CREATE STREAM carts (id STRING KEY, {columns}) WITH (KAFKA_TOPIC='carts', VALUE_FORMAT='JSON')",
        f"CREATE STREAM baskets ({columns}) WITH (KAFKA_TOPIC='carts', VALUE_FORMAT='JSON')",
        f"CREATE TABLE stock (id STRING PRIMARY KEY, {columns}) WITH (KAFKA_TOPIC='stock', VALUE_FORMAT='JSON')",
    )


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("count(*) FROM carts WHERE coupon NOT IN ('X')", "operator NOT"),
        ("sum(qty) / count(*) FROM carts", "operator /"),
        ("CAST(price AS INT) FROM carts", "CAST"),
        ("coupon || '!' FROM carts", "||"),
        ("coupon = 'A' FROM carts", "comparison with NULL"),
        ("max(code) FROM carts", "CODE is VARCHAR"),
        ("count(*) FROM stock", "latest record of each key"),
        ("count(*) FROM baskets", "reads topic carts"),
        ("* FROM carts WHERE qty NOT IN (2)", None),
        ("price / 3, abs(qty), CAST(qty AS DOUBLE) FROM carts", None),
        ("qty, random() FROM carts WHERE coupon = 'A'", None),
        ("qty / 2, ROWTIME FROM carts", None),
        ("qty / 2, MASK(coupon) FROM carts", None),
        ("qty FROM stock WHERE id = 'k'", None),
    ],
)
def test_a_hidden_topic_is_named_only_if_its_answer_differs(operator, carts, text, reason):
    notices = answer_to(operator, f"SELECT {text}")[1]
    assert ["hides topic" in notice and reason in notice for notice in notices] == ([True] if reason else [])


def test_the_topic_and_the_stream_each_have_a_spelling(operator, carts):
    select = "SELECT sum(qty) / count(*) FROM"
    assert "hides topic" in playbook_warnings(operator, f"{select} carts")
    refusal = operator.sql(f"{select} carts", "--strict", code=1).err
    for source, value in (('topic("carts")', 2.5), ('declared("CARTS")', 2)):
        assert source in refusal
        assert answer_to(operator, f"{select} {source}", strict=True) == ([(value,)], [])
    assert 'topic("carts")' in operator.sql("SELECT _timestamp FROM carts", code=2).err
    assert "no stream or table" in operator.sql(f"{select} declared(nothing)", code=1).err
    by_path = "SELECT carts._value -> p FROM topic(carts), (SELECT 'qty' AS p) ORDER BY _offset"
    assert answer_to(operator, by_path)[0] == [("2",), ("3",)]


def test_old_avro_records_get_the_default_of_a_new_field(node, operator):
    node.create_topic("fees", partitions=1)
    with running_registry() as registry:
        fields = [{"name": "n", "type": "int"}, {"name": "currency", "type": "string", "default": "EUR"}]
        old, new = (
            registry.register("fees-value", {"type": "record", "name": "F", "fields": fields[:n]}) for n in (1, 2)
        )
        produce(node, "fees", *[(None, struct.pack(">bIb", 0, old, 2), 0)] * 2500)
        flags = "--registry", registry.url, "--strict"
        assert (
            "sampled"
            not in operator.sql("CREATE STREAM due WITH (KAFKA_TOPIC='fees', VALUE_FORMAT='AVRO')", *flags).err
        )

        def counts(source: str, *mask: str) -> dict[str, int]:
            text = f"SELECT currency AS c, count(*) AS n FROM {source} GROUP BY 1"
            return {row["c"]: row["n"] for row in operator.sql(text, *flags, *mask, "-o", "json").json["rows"]}

        assert counts("fees") == {"EUR": 2500}
        produce(node, "fees", (None, struct.pack(">bIb", 0, new, 2) + b"\6USD", 0))
        for source in ("fees", "due"):
            assert counts(source) == counts(source, "--mask", "value:$.n") == {"EUR": 2500, "USD": 1}
        assert list(counts("fees", "--mask", "value:$.currency").values()) == [2501]


def test_an_answer_names_a_terminated_writer(node, operator):
    node.create_topic("taps", partitions=1)
    columns = "(n INT) WITH (KAFKA_TOPIC='taps', VALUE_FORMAT='JSON')"
    copies = ("CREATE STREAM near AS SELECT * FROM taps", "CREATE STREAM far AS SELECT * FROM near")
    operator.apply(f"CREATE STREAM taps {columns}", *copies)
    operator.run("query", "restart", "FAR", "--from", "earliest", "-y")
    operator.report("FAR", "running")
    writer = operator.query("NEAR").id
    operator.sql(f"TERMINATE {writer}", "-y")
    for name in ("near", "far"):
        [notice] = answer_to(operator, f"SELECT * FROM {name}", strict=True)[1]
        assert all(part in notice for part in (name.upper(), writer, "terminated"))
    operator.sql(f"DROP STREAM far; DROP STREAM near; CREATE STREAM near {columns}", "-y")
    assert answer_to(operator, "SELECT * FROM near")[1] == []


def test_a_key_is_its_columns_whatever_its_schema_id_or_partition(node, operator):
    node.create_topic("members", partitions=2)
    with running_registry() as registry:
        record = {"type": "record", "name": "Key", "fields": [{"name": "id", "type": "int"}]}
        first, second = (registry.register("members-key", json.dumps(record | more)) for more in ({}, {"doc": "new"}))
        assert first != second

        def key(schema_id: int, number: int) -> bytes:
            return struct.pack(">bIb", 0, schema_id, 2 * number)

        produce(node, "members", *((key(first, number), b'{"n": 1}', 0) for number in (1, 2, 3)))
        produce(node, "members", (key(second, 1), b'{"n": 2}', 0), (key(second, 2), None, 0))
        flags = "--registry", registry.url, "-o", "json"
        formats = "KEY_FORMAT='AVRO', VALUE_FORMAT='JSON'"
        columns = "k STRUCT<id INT> PRIMARY KEY, n INT"
        operator.sql(f"CREATE TABLE members ({columns}) WITH (KAFKA_TOPIC='members', {formats})", *flags)
        queries = [f"SELECT n AS n FROM {source} ORDER BY n" for source in ("declared(members)", "latest(members)")]
        for query in queries:
            for mask in ((), ("--mask", "key")):
                answer = operator.sql(query, *flags, *mask).json
                assert (answer["rows"], answer["notices"]) == ([{"n": 1}, {"n": 2}], [])
        produce(node, "members", (key(second, 3), b'{"n": 3}', 1))
        for query in queries:
            answer = operator.sql(query, *flags).json
            assert answer["rows"] == [{"n": 2}, {"n": 3}]
            assert "1 key in several partitions" in answer["notices"][0]


def test_print_shows_every_nth_record_with_masks(node, operator):
    node.create_topic("Log.lines-1", partitions=1)
    produce(node, "Log.lines-1", *((b"\x00\xff", b'{"n": %d, "pin": 7}' % number, 0) for number in range(7)))
    rows, notices = answer_to(operator, "PRINT Log.lines-1 FROM BEGINNING INTERVAL 3 LIMIT 3", masks=("value:$.pin",))
    assert [(key, json.loads(value)["n"], offset) for _, key, value, _, offset in rows] == [
        ("0x00ff", number, number) for number in (0, 3, 6)
    ]
    assert ("7" in "".join(row[2] for row in rows), notices) == (False, [])
    assert "log.lines-1" in operator.sql("PRINT 'log.lines-1'", code=1).err


def test_print_follows_a_topic_from_its_end_and_shows_declared_keys(node, operator):
    node.create_topic("visits", partitions=1)
    window = "WINDOW_TYPE='TUMBLING', WINDOW_SIZE='1 SECOND'"
    operator.apply(
        f"CREATE TABLE visits (k INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='visits', VALUE_FORMAT='JSON', {window})"
    )
    produce(node, "visits", (struct.pack(">iq", 1, 0), b"{}", 0))
    with operator.session() as session, prepare(session, "PRINT `visits`", SqlOptions()) as answer:
        produce(node, "visits", (struct.pack(">iq", 200, 5000), None, 0))
        batches = answer.batches()
        assert [row[1:] for row in next(filter(None, batches))] == [("[200@5000/-]", None, 0, 1)]
        answer.cancel()
        assert list(batches) == []
