"""Statements on a real Flink: one node and one JVM for all tests."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest
from confluent_kafka import Producer
from support.clients.filled_topics import fill
from support.clients.scrape import scrape
from support.clients.service_metrics import assert_documented
from support.clusters.engine_matrix import OUR_SETTINGS
from support.clusters.flink import RunningFlink, require_flink, running_flink
from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command
from support.generators.certificates import Authority
from support.generators.sql_cases import CASES
from support.generators.sql_oracle import (
    FIELDS,
    GRACE_MS,
    PARTITIONS,
    OracleCase,
    OracleEvent,
    declarations,
    random_events,
)
from support.manual import Shell
from support.ports import free_port
from support.waiting import settles

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.flink.inputs import topic_ranges
from logctl.services.sql.admin.statements import prepare

pytestmark = pytest.mark.timeout(900)  # the first test also waits for a cold JVM

PATIENCE_S = 240
PASSWORD = 'it\'s "a" s3cret\\'
FROM_THE_BEGINNING = "SET 'auto.offset.reset' = 'earliest';"
THINGS = [
    {"Name": "Ann's", "n": 7, "big": 9007199254740993, "price": 12.5, "x": 2.5, "tags": ["a", "b"], "at": 1700000000123,
     "home": {"City": "Köln", "zip": 1}, "parts": [{"partNo": 1}], "by": {"k": 1}, "day": 19000, "ok": True},
    {"name": " a%b\\c ", "N": -7, "big": -1, "price": 0.05, "x": -2.5, "tags": [], "at": -1500, "home": {"city": None},
     "by": {}, "day": -1, "ok": False},
    {},
]  # fmt: skip


class Site(NamedTuple):
    address: str
    flink: RunningFlink
    folder: Path
    login: list[str]

    def logctl(self, *words: str, code: int = 0) -> CommandResult:
        """The gateway is found as a local service."""
        env = {"HOME": str(self.folder), "XDG_STATE_HOME": str(self.flink.state_home), "PASSWORD": PASSWORD}
        result = run_command(*words, "--timeout", f"{PATIENCE_S}s", env=env | {"LOGCTL_BOOTSTRAP_SERVER": self.address})
        assert result.code == code, result.err + self.flink.log()[-3000:]
        return result

    def on_flink(self, text: str, *words: str, code: int = 0) -> CommandResult:
        return self.logctl("sql", "--engine", "flink", "--yes", text, *words, code=code)

    def both_answers(self, text: str) -> tuple[str, str]:
        return self.on_flink(text, "-o", "json").out, self.logctl("sql", text, "-o", "json").out

    def committed(self, topic: str) -> list[tuple[bytes | None, bytes | None]]:
        records = []
        with open_session(ClusterTarget(self.address), PATIENCE_S) as session:
            reader = ChunkReader(session.cluster, topic_ranges(session.cluster, topic, session.deadline))
            while not reader.is_finished:
                for _, chunk in reader.poll(1):
                    records += zip(chunk.keys.to_list(), chunk.values.to_list(), strict=True)
        return records

    def running_jobs(self) -> list[str]:
        with self.flink.session() as session:
            jobs = session.execute("SHOW JOBS", Deadline(PATIENCE_S))
        return [name for _, name, state, _ in jobs if state == "RUNNING"]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """The node has a second listener, which wants a client certificate and a password."""
    require_flink()
    folder, port, secured = tmp_path_factory.mktemp("flink"), free_port(), f"127.0.0.1:{free_port()}"
    authority = Authority(folder)
    listeners = f"PLAINTEXT://127.0.0.1:{port},SASL_SSL://{secured}"
    settings = {"listeners": listeners, "advertised.listeners": listeners, "sasl.enabled.mechanisms": "SCRAM-SHA-256"}
    settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(authority.issue("127.0.0.1").pem)}
    settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(authority.trust)}
    settings["listener.name.sasl_ssl.ssl.client.auth"] = "required"
    properties = ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=ann"]
    properties += ["sasl.password=env:PASSWORD", f"ssl.ca.location={authority.trust}", "ssl.keystore.type=PEM"]
    properties += [f"ssl.keystore.location={authority.issue('ann').pem}"]
    login = ["-b", secured, *(word for pair in properties for word in ("-X", pair))]
    with (
        running_node(folder / "node", OUR_SETTINGS | settings, port) as node,
        running_flink(node.address, folder, options=("--metrics-port", "0")) as flink,
    ):
        site = Site(node.address, flink, folder, login)
        fill(node.address, "things", [(b"k%d" % n, json.dumps(thing).encode()) for n, thing in enumerate(THINGS)])
        site.logctl("user", "create", "ann", "--password", "env:PASSWORD", "--yes")
        site.logctl(
            "sql", "--yes",
            "CREATE STREAM s (id STRING KEY, name STRING, n INT, big BIGINT, price DECIMAL(6,2), x DOUBLE, ok BOOLEAN, "
            "tags ARRAY<STRING>, `at` TIMESTAMP, home STRUCT<city STRING, zip INT>, parts ARRAY<STRUCT<partno INT>>, "
            "`by` MAP<STRING, INT>, `day` DATE) WITH (KAFKA_TOPIC='things', VALUE_FORMAT='JSON')",
        )  # fmt: skip
        yield site


@pytest.fixture(scope="module")
def events(site: Site) -> list[OracleEvent]:
    """With late stream records, nulls, deleted table rows and an aborted transaction. A last record in each partition
    closes all windows. Flink does not see a stream's null values, and wants a table's versions in the order of time.
    The stream PUNCTUAL has the orders in the order of time: a table join depends on timing for any other record."""
    streams = [event for event in random_events(29, has_tombstones=False) if event.topic != "customers"]
    events = [event for event in random_events(29, has_late=False) if event.topic == "customers"] + streams
    end_ms = max(event.time_ms for event in events) + 60_000
    events += [OracleEvent(t, p, end_ms, f"{t}{p}", {"item": "z"}) for t in FIELDS for p in range(PARTITIONS)]
    punctual = [e._replace(topic="punctual") for e in sorted(events, key=lambda e: e.time_ms) if e.topic == "orders"]
    for topic in (*FIELDS, "punctual"):
        fill(site.address, topic, [], partitions=PARTITIONS)
    producer = Producer({"bootstrap.servers": site.address, "transactional.id": "events", "compression.type": "zstd"})
    producer.init_transactions(PATIENCE_S)
    for batch, end in ((streams[:40], producer.abort_transaction), (events + punctual, producer.commit_transaction)):
        producer.begin_transaction()
        for event in batch:
            producer.produce(event.topic, event.value_bytes, event.key_bytes, event.partition, timestamp=event.time_ms)
        assert producer.flush(PATIENCE_S) == 0
        end(PATIENCE_S)
    site.logctl("sql", "--yes", "\n".join([*declarations(), declarations()[0].replace("orders", "punctual")]))
    return events


# Flink writes a record without its partner only if no partner ever comes. The last records are never due.
PAIRS = f"""WITH pairs AS (
    SELECT o.id, amount, paid, o.n AS o_n, p.n AS p_n FROM orders o JOIN payments p
    ON o.id = p.id AND p.t BETWEEN o.t - 2000 AND o.t + 5000 AND (o.seen <= p.seen AND p.seen <= o.t + 7000 + {GRACE_MS}
        OR p.seen <= o.seen AND o.seen <= p.t + 7000 + {GRACE_MS}))
    SELECT id, amount, paid FROM pairs
    UNION ALL SELECT id, amount, NULL FROM orders WHERE n NOT IN (SELECT o_n FROM pairs) AND item <> 'z'
    UNION ALL SELECT id, NULL, paid FROM payments WHERE n NOT IN (SELECT p_n FROM pairs) AND id LIKE 'o%'"""
ON_FLINK = {
    **{name: CASES[name] for name in ("aggregate", "hopping")},
    "distinct": OracleCase(
        "TABLE",
        "SELECT customer, COUNT_DISTINCT(amount % 5) AS n FROM orders WHERE NOT (amount > 90) GROUP BY customer",
        ("orders",),
        ("n",),
        "SELECT customer, count(DISTINCT amount % 5) FROM orders "
        "WHERE customer IS NOT NULL AND coalesce(amount <= 90, true) GROUP BY 1",
    ),
    "as_of": OracleCase(
        "STREAM",
        "SELECT o.customer, amount, region FROM punctual o ASOF LEFT JOIN customers c ON o.customer = c.id",
        ("orders", "customers"),
        ("amount", "region"),
        "SELECT customer, amount, region FROM orders o "
        "LEFT JOIN versions v ON v.n = (SELECT max(n) FROM versions WHERE id = o.customer AND since <= o.t)",
    ),
    "full_stream_join": CASES["full_stream_join"]._replace(sqlite=PAIRS),
}


@pytest.mark.parametrize("name", ON_FLINK)
def test_a_job_gives_the_result_of_sqlite(site: Site, events: list[OracleEvent], name: str) -> None:
    case, sink = ON_FLINK[name], f"{name}_result"
    site.on_flink(case.create(sink))
    settles(lambda: case.result(site.committed(sink)), case.expected(events), PATIENCE_S)
    site.logctl("query", "terminate", sink, "--yes")
    assert site.running_jobs() == []


@pytest.mark.parametrize(("name", "group"), [("by_text", "customer"), ("by_number", "amount % 2")])
def test_an_aggregate_writes_every_update_and_no_tombstone(site: Site, name: str, group: str) -> None:
    fill(site.address, name, [(b"k", b'{"customer": "ann", "amount": 3, "status": "paid"}')] * 50, retention_ms="-1")
    fill(site.address, f"{name}_sums".upper(), [], retention_ms="-1")  # not compacted
    site.on_flink(
        f"CREATE STREAM {name} (customer STRING, amount INT, status STRING) "
        f"WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON');"
        f"CREATE TABLE {name}_sums AS SELECT {group}, COUNT(*) AS n, SUM(amount) AS total FROM {name} "
        f"WHERE status = 'paid' GROUP BY {group}"
    )
    sink, updates = f"{name}_sums".upper(), [{"N": count, "TOTAL": 3 * count} for count in range(1, 51)]
    settles(lambda: [value and json.loads(value) for _, value in site.committed(sink)][-1:], updates[-1:], PATIENCE_S)
    site.logctl("query", "terminate", sink, "--yes")
    assert [value and json.loads(value) for _, value in site.committed(sink)] == updates


def test_a_job_with_a_login_is_listed_follows_a_table_and_leaves_nothing_open(site: Site) -> None:
    fill(site.address, "stock", [(b"a", b'{"shelf": 1, "n": 5}'), (b"b", b'{"shelf": 2, "n": 9}')])
    lasting = {"transaction.timeout.ms": 600_000}
    lost_job = Producer({"bootstrap.servers": site.address, "transactional.id": "logctl-sql-TERMINATED-0-0"} | lasting)
    lost_job.init_transactions(PATIENCE_S)
    lost_job.begin_transaction()
    lost_job.produce("stock", b"{}", b"never committed")
    assert lost_job.flush(PATIENCE_S) == 0
    created = site.on_flink(
        "CREATE TABLE stock (id STRING PRIMARY KEY, shelf INT, n INT) WITH (KAFKA_TOPIC='stock', VALUE_FORMAT='JSON');"
        "CREATE TABLE filled AS SELECT shelf, SUM(n) AS n FROM stock GROUP BY shelf HAVING SUM(n) NOT IN (1, 2)",
        *site.login,
    )
    first, second = (shelf.to_bytes(4, "big") for shelf in (1, 2))
    settles(lambda: dict(site.committed("FILLED")), {first: b'{"N":5}', second: b'{"N":9}'}, PATIENCE_S)
    fill(site.address, "stock", [(b"a", b'{"shelf": 1, "n": 2}'), (b"b", None)])
    settles(lambda: dict(site.committed("FILLED")), {first: None, second: b'{"N":0}'}, PATIENCE_S)

    def listed() -> list[tuple[str, str, int]]:
        items = json.loads(site.logctl("query", "list", "filled", "-o", "json").out)["queries"]
        return [(item["engine"], item["state"], item["lag"]) for item in items]

    settles(listed, [("flink", "running", 0)], PATIENCE_S)
    seen = scrape(site.flink.metrics_url)
    assert seen.value("logctl_flink_jobs", state="running") == len(site.running_jobs()) == 1
    assert_documented(seen, "JVM of Connect and Flink", "Flink")
    site.logctl("query", "terminate", "filled", "--yes")
    assert (site.logctl("query", "list", "-o", "name").out, site.running_jobs()) == ("", [])
    assert "Ongoing" not in site.logctl("txn", "list").out
    files = [path for path in site.flink.state_home.rglob("*") if path.is_file() and "work" not in path.parts]
    kept = [created.out, created.err, str(site.committed("_logctl_sql_definitions"))]
    assert [text for text in (*kept, *(path.read_text(errors="replace") for path in files)) if "s3cret" in text] == []


EXPRESSIONS = """id, name, n, big, price, x, ok, tags, `at`, home, parts, `by`, `day`, ROWTIME, ROWPARTITION, ROWOFFSET,
    n / 2, n % 2, -n, big - 1, n + big, price * 3, price / 3, price + n, x / 2, 1e3 * n, 12345678901234567890.5 + n,
    name + '!', name || 'é', CONCAT(name, '-', id), CONCAT_WS('/', name, id), UCASE(name), TRIM(name), LEN(name),
    SUBSTRING(name, 2, 2), SUBSTRING(name, -2), SUBSTRING(name, 0, 1), REPLACE(name, 'a', 'xx'), INSTR(name, 'n'),
    name LIKE 'A_n%', name LIKE '%\\%', name NOT LIKE '%!%%' ESCAPE '!', SPLIT(name, '%'),
    n BETWEEN 0 AND 7, n IN (1, 7), n IS NULL, n IS DISTINCT FROM 7, NOT ok OR n > 0, `at` > '2023-01-01',
    CASE WHEN n > 0 THEN 'up' WHEN n < 0 THEN 'downward' END, CASE n WHEN 7 THEN 1 ELSE price END,
    CAST(x AS INT), CAST(price AS BIGINT), CAST(n AS STRING), CAST(ok AS STRING), CAST(price AS STRING),
    CAST('12' AS INT), CAST(`at` AS DATE), CAST(`at` AS STRING), CAST(NULL AS INT),
    ROUND(x), ROUND(price, 1), ABS(n), SIGN(x), FLOOR(x), CEIL(price), SQRT(ABS(x)), POWER(x, 2),
    GREATEST(n, 0), LEAST(n, big), COALESCE(n, 0), IFNULL(name, ''), NULLIF(n, 7),
    tags[1], tags[-1], tags[0], tags[5], `by`['k'], home->city, parts[1]->partno, ARRAY_LENGTH(tags),
    ARRAY_CONTAINS(tags, 'b'), ARRAY_MAX(tags), ARRAY[n, big], MAP('n' := n), STRUCT(a := n, b := name),
    EXTRACTJSONFIELD('{"a": {"b": [1, "x"]}}', '$.a.b[1]'), UNIX_TIMESTAMP(`at`), FROM_UNIXTIME(ROWTIME),
    TIMESTAMPTOSTRING(ROWTIME, 'yyyy-MM-dd HH:mm:ss.SSS'), FORMAT_TIMESTAMP(`at`, 'yyyy/MM/dd'),
    NOT (n > 0), n NOT IN (1, 2), n + 1 > 0, ARRAY_CONTAINS(tags, NULL), REPLACE(name, '', '-'),
    CAST(x * 1e10 AS STRING),
    ROUND(-price, 1), ROUND(-price), ROUND(n * 5, -1), ROUND(x / 2, 1), ROUND(x * 0.402e0, 2),
    EXTRACTJSONFIELD('{"null": null}', '$.null'), EXTRACTJSONFIELD('{"a": null}', '$.b'), CAST(name AS TIMESTAMP),
    CAST(CONCAT('2026-01-31T00:30:0', CAST(ROWOFFSET AS STRING), '.5-02:30') AS TIMESTAMP),
    CAST('2026-01-31T00:30Z' AS TIMESTAMP), COALESCE(CAST(name AS INT), -1), CAST(name AS BOOLEAN),
    SUBSTRING(name, NULL), LEN(NULL)"""


def test_a_push_query_has_the_values_of_the_own_engine_and_its_job_ends(site: Site) -> None:
    on_flink, own = site.both_answers(f"{FROM_THE_BEGINNING} SELECT {EXPRESSIONS} FROM s EMIT CHANGES LIMIT 3")
    assert '"Köln"' in own
    assert on_flink == own
    settles(site.running_jobs, [], PATIENCE_S)


def test_explode_has_the_rows_of_the_own_engine(site: Site) -> None:
    items = "id, EXPLODE(ARRAY[home, STRUCT(city := name, zip := n)])->city, EXPLODE(parts)"
    on_flink, own = site.both_answers(f"{FROM_THE_BEGINNING} SELECT {items} FROM s EMIT CHANGES LIMIT 6")
    assert on_flink == own


def test_a_result_keeps_a_missing_key_and_has_the_time_of_its_column(site: Site) -> None:
    keys = (b'{"A":1,"B":2}', None, b'{"A":null,"B":null}')
    fill(site.address, "paired", [(keys[0], b"{}"), *((key, b'{"sent": [5000]}') for key in keys)])
    site.on_flink(
        "CREATE SOURCE STREAM paired (a INT KEY, b INT KEY, sent ARRAY<BIGINT>) "
        "WITH (KAFKA_TOPIC='paired', FORMAT='JSON');"
        "CREATE STREAM timed WITH (TIMESTAMP='sent') AS SELECT a, b, sent[1] AS sent FROM paired"
    )
    settles(lambda: Counter(key for key, _ in site.committed("TIMED")), Counter(keys), PATIENCE_S)
    times = site.logctl("sql", "SELECT DISTINCT epoch_ms(_timestamp) AS ms FROM topic(TIMED)", "-o", "csv")
    assert times.out.split() == ["ms", "5000"]
    site.logctl("query", "terminate", "timed", "--yes")


@pytest.mark.parametrize(
    "query",
    [
        "SELECT customer, count(*), sum(amount) AS total, avg(amount), count(DISTINCT item), max(amount) / 2, "
        "min(amount) // 7, count(*) FILTER (amount > 50), min(rowtime) FROM orders "
        "WHERE item LIKE '_' AND rowpartition < 2 GROUP BY 1 HAVING total > 0 ORDER BY count(*) DESC, 1 LIMIT 5",
        "WITH t AS (SELECT big, price, _key, _offset, _timestamp FROM things WHERE _key <> 'k2' "
        "AND _timestamp < '2023-11-14T20:00:00-05:00') "
        "SELECT ('2026-01-31T00:30:0' || t._offset::VARCHAR || '+02:00')::TIMESTAMP, "
        "t.big, s.home.zip, s.price, s.tags, s.rowoffset, "
        "CAST(t.price AS INT), upper(t._key), date_trunc('minute', t._timestamp) FROM t LEFT JOIN s ON t._key = s.id "
        "ORDER BY t._offset DESC",
        "SELECT id, NOT (n > 0), n + 1 > 0, id || name, trim(name), n / 2 / 2, x / 2, sum(n) / 2, avg(n), "
        "round(x), round(x / 2, 1), floor(x), sum(n) FILTER (ok) FROM s GROUP BY id, name, n, x ORDER BY id",
        "SELECT _key, big / 2, CAST(x AS INT), NOT (x > 0) FROM things WHERE _offset = 0 OR x IS NULL ORDER BY 1",
        "SELECT customer FROM orders UNION SELECT item FROM orders ORDER BY 1",
    ],
    ids=["aggregate", "join", "stream", "topic", "union"],
)
def test_an_adhoc_query_has_the_answer_of_duckdb(site: Site, events: list[OracleEvent], query: str) -> None:
    on_flink, own = map(json.loads, site.both_answers(query))
    assert len(own["rows"]) >= 2
    assert (on_flink["columns"], on_flink["rows"]) == (own["columns"], own["rows"])


def test_a_push_query_fails_with_its_topic_and_does_not_create_it_again(site: Site) -> None:
    fill(site.address, "brief", [(None, b'{"n": 1}')])
    site.logctl("sql", "--yes", "CREATE STREAM brief (n INT) WITH (KAFKA_TOPIC='brief', VALUE_FORMAT='JSON')")
    target = ClusterTarget(site.address, services={"flink": site.flink.url})
    options = SqlOptions(engine="flink", from_beginning=True)
    with (
        open_session(target, PATIENCE_S) as session,
        prepare(session, "SELECT n FROM brief EMIT CHANGES", options) as answer,
    ):
        assert next(filter(None, answer.batches())) == [(1,)]
        site.logctl("topic", "delete", "brief", "--yes")
        with pytest.raises(OperationFailed, match="the input topic brief does not exist"):
            list(answer.batches())
    settles(site.running_jobs, [], PATIENCE_S)
    assert "brief" not in site.logctl("topic", "list", "-o", "name").out.split()


class ShellAtSite(Shell):
    """The site stands in for the node and the Flink that a page starts and stops, which saves a JVM."""

    def __init__(self, home: Path, site: Site) -> None:
        super().__init__(home)
        self.environment |= {"XDG_STATE_HOME": str(site.flink.state_home), "LOGCTL_BOOTSTRAP_SERVER": site.address}

    def run(self, script: str, stderr: int = subprocess.STDOUT) -> subprocess.CompletedProcess[str]:
        return super().run(re.sub(r"(?m)^logctl (up --detach --with flink|down)$", "", script), stderr)


def test_the_guide_prints_what_it_shows(site: Site, tmp_path: Path) -> None:
    jobs = site.running_jobs()
    ShellAtSite(tmp_path, site).follow("guides/flink.md")
    assert set(site.running_jobs()) <= set(jobs)


def test_masks_refuse_flink(site: Site) -> None:
    assert "unmasked" in site.on_flink("SELECT * FROM s", "--mask", "key", code=5).err


def test_strict_fails_at_an_unreadable_record(site: Site) -> None:
    fill(site.address, "torn", [(None, b'{"n": 1}'), (None, b'{"n": ')])
    assert "Flink failed: " in site.on_flink("SELECT sum(n) FROM torn", "--strict", code=1).err


def test_flink_listens_on_loopback_only(site: Site) -> None:
    sockets = {os.readlink(path) for path in Path(f"/proc/{site.flink.pid}/fd").iterdir() if path.exists()}
    tables = [path for path in (Path("/proc/net/tcp"), Path("/proc/net/tcp6")) if path.exists()]
    rows = [line.split() for path in tables for line in path.read_text().splitlines()[1:]]
    addresses = [row[1].partition(":")[0] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets]
    assert {address[-8:] for address in addresses} == {"0100007F"}
