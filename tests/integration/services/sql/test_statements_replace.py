"""CREATE OR REPLACE and the properties of SET, against a node."""

from __future__ import annotations

import json
from itertools import count

import pytest
from support.allowances import FIRST_ACL
from support.clients.sql_statements import LARGE, ORDERS, TOTALS, order
from support.clusters.registry import running_registry
from support.clusters.sql_service import PATIENCE_S, SqlServiceProcess
from support.waiting import settles, wait_until

from logctl.services.sql.admin.definitions import result_deletion
from logctl.services.sql.admin.definitions.store import update_definitions
from logctl.services.sql.model.definitions import plan_of, query_record
from logctl.services.sql.model.status import STATUS_TOPIC

WIDER_ORDERS = ORDERS.replace("amount INT", "amount INT, note STRING")
WITHOUT_TEST = TOTALS.replace("GROUP BY", "WHERE customer <> 'test' GROUP BY")
COPY = "CREATE TABLE copied AS SELECT * FROM totals"
MERGE = "SET 'cache.max.bytes.buffering' = '1'"


def script(*statements: str) -> str:
    return ";\n".join(statements).replace("CREATE", "CREATE OR REPLACE")


def values(operator, topic: str) -> list[dict]:
    return [json.loads(value) for [value] in operator.rows(f"SELECT CAST(_value AS JSON) FROM topic('{topic}')")]


def test_a_stream_keeps_its_positions_and_tables_are_computed_again(operator, tmp_path) -> None:
    amounts = count(5)

    def send_and_see(column: str) -> bool:
        operator.produce("orders", *(order("ann", next(amounts)) for _ in range(5)))
        return any(column in row for row in values(operator, "LARGE"))

    operator.produce("orders", order("test", 1))
    operator.apply(ORDERS, LARGE, TOTALS, COPY)
    with SqlServiceProcess(tmp_path / "service", operator.address) as service:
        wait_until(lambda: send_and_see("AMOUNT") and values(operator, "COPIED"), "first results", PATIENCE_S)
        operator.sql(script(LARGE.replace(" FROM", ", 1 AS b FROM"), WITHOUT_TEST, COPY), "-y")
        wait_until(lambda: send_and_see("B"), "the second statement's results", PATIENCE_S)
        service.kill()
        operator.sql(script(LARGE.replace(" FROM", ", UUID() AS c FROM")), "-y")
        service.launch()
        wait_until(lambda: send_and_see("C"), "the third statement's results", PATIENCE_S)
        sent = list(range(5, next(amounts)))
        settles(lambda: sorted(row["AMOUNT"] for row in values(operator, "LARGE")), sent, PATIENCE_S)
        settles(lambda: operator.rows("SELECT * FROM copied"), [["ann", str(sum(sent))]], PATIENCE_S)
    assert len(values(operator, "TOTALS")) == len(sent)
    assert {"CUSTOMER": "ann", "AMOUNT": 5} in values(operator, "LARGE")
    assert operator.run("config", "get", "--topic", "TOTALS", "cleanup.policy").out.strip() == "compact"


@pytest.mark.parametrize("is_resumed", [True, False])
def test_an_interrupted_replacement_is_finished(operator, monkeypatch, is_resumed) -> None:
    def interrupt(*arguments: object) -> None:
        raise KeyboardInterrupt

    operator.apply(ORDERS, TOTALS)
    operator.produce("TOTALS", 'test|{"TOTAL": 1}')
    with monkeypatch.context() as patch:
        patch.setattr(result_deletion, "trim", interrupt)
        stopped = operator.sql(script(WITHOUT_TEST), "-y", code=130)
    assert operator.definitions().queries == {}
    resume = "audit", "resume", stopped.err.partition("audit resume ")[2].split()[0]
    operator.run(*(resume if is_resumed else ("sql", script(WITHOUT_TEST))), "-y")
    assert (operator.query("TOTALS").statement, values(operator, "TOTALS")) == (script(WITHOUT_TEST), [])


def test_a_saved_plan_names_lost_input_and_deletes_results_only_once(operator, tmp_path) -> None:
    operator.produce("orders", order("a", 1), order("b", 2))
    operator.apply(ORDERS, TOTALS)
    operator.run("topic", "trim", "orders:0", "--before-offset", "1", "-y")
    operator.sql(script(WITHOUT_TEST), code=5)
    plan = tmp_path / "plan.json"
    plan.write_text(operator.sql(script(WITHOUT_TEST), "--dry-run", "-o", "json").out)
    assert "after 1 deleted or skipped offset of topic orders" in plan.read_text()
    operator.run("query", "apply", "--plan", str(plan), "-y")
    operator.produce("TOTALS", 'b|{"TOTAL": 2}')
    operator.run("query", "apply", "--plan", str(plan), "-y")
    assert not operator.sql(script(ORDERS, WITHOUT_TEST), "-o", "json").json["changed"]
    assert values(operator, "TOTALS") == [{"TOTAL": 2}]
    operator.sql("DROP TABLE totals", "-y")
    assert "stale rows" in operator.apply(TOTALS).err


def test_a_declaration_gains_a_column_under_its_queries(operator) -> None:
    star, insert = "CREATE STREAM star AS SELECT * FROM orders", "INSERT INTO large SELECT * FROM orders"
    operator.apply(ORDERS, TOTALS, LARGE, star, insert)
    ids = set(operator.definitions().queries)
    operator.sql("PAUSE star", "-y")
    operator.sql(script(WIDER_ORDERS, TOTALS, LARGE, star, insert), "-y")
    assert set(operator.definitions().queries) == ids
    assert (operator.query("STAR").sink.columns[-1].name, operator.query("STAR").is_paused) == ("NOTE", True)
    operator.run("query", "restart", "totals", "--from", "earliest", "-y")


def test_a_refused_replacement_changes_nothing(operator) -> None:
    operator.apply(ORDERS, TOTALS, COPY, LARGE, "INSERT INTO large SELECT * FROM orders")
    before = vars(operator.definitions())
    for statement, message in [
        (WITHOUT_TEST, "also CREATE OR REPLACE table COPIED"),
        (ORDERS.replace("INT", "DOUBLE"), "can only gain columns"),
        (LARGE.replace("amount FROM", "'x' AS amount FROM"), "query terminate INSERTQUERY_LARGE"),
        (LARGE.replace(" AS", " WITH (KAFKA_TOPIC='other') AS"), "cannot change"),
        ("CREATE STREAM orders WITH (KAFKA_TOPIC='orders') AS SELECT * FROM large", "was declared over topic"),
        (WIDER_ORDERS.replace("orders", "LARGE"), "is the result of query"),
        (LARGE.replace(" AS", " WITH (RETENTION_MS=5000) AS"), "--config retention.ms=5000"),
        (f"{WIDER_ORDERS}; {ORDERS}", "twice"),
    ]:
        assert message in operator.sql(script(statement), "-y", code=1).err
    subject = "--principal", "User:ANONYMOUS", "--topic", "COPIED"
    operator.run("acl", "grant", FIRST_ACL, *subject, "--operation", "read", "--operation", "write", "-y")
    assert "needs Delete" in operator.sql(script(WITHOUT_TEST, COPY), "-y", code=8).err
    operator.run("acl", "grant", FIRST_ACL, *subject, "--operation", "all", "-y")
    assert vars(operator.definitions()) == before


def test_rules_and_the_backup_store_apply_to_the_deletion(operator, tmp_path) -> None:
    operator.apply(ORDERS, TOTALS)
    operator.produce("TOTALS", 'test|{"TOTAL": 1}')
    del operator.environment["LOGCTL_BOOTSTRAP_SERVER"]
    (tmp_path / "store").mkdir()
    rules = tmp_path / "rules.yaml"
    rules.write_text("protected: [{topics: TOTALS, message: Ask finance.}]")
    flags = "--rules", str(rules), "--backup-store", str(tmp_path / "store"), "--use"
    operator.run("context", "add", "site", "-b", operator.address, *flags)
    assert "Ask finance" in operator.sql(script(WITHOUT_TEST), "-y", code=5).err
    operator.sql(script(WITHOUT_TEST), "-y", "--override-rules", "finance agrees")
    operator.run("backup", "restore", "--topic", "TOTALS", "--as", "saved", "-y")
    assert (values(operator, "TOTALS"), values(operator, "saved")) == ([], [{"TOTAL": 1}])


def test_the_records_of_other_writers_are_not_deleted(operator) -> None:
    operator.run("topic", "create", "TOTALS")
    operator.produce("TOTALS", 'test|{"TOTAL": 1}')
    operator.apply(ORDERS, TOTALS, "CREATE SOURCE STREAM u (total INT) WITH (KAFKA_TOPIC='TOTALS', FORMAT='JSON')")
    assert "SOURCE stream U" in operator.sql(script(WITHOUT_TEST), "-y", code=1).err
    for statement in ("DROP STREAM u", "TERMINATE totals"):
        operator.sql(statement, "-y")
        assert "before the table was created" in operator.sql(script(WITHOUT_TEST), "-y", code=1).err
    operator.run("topic", "trim", "TOTALS", "--to-latest", "-y")
    assert "other producers are lost" in operator.sql(script(WITHOUT_TEST), "-y").err
    earlier = query_record(operator.query("TOTALS")._replace(foreign_ends=None, has_own_topic=False))
    with operator.session() as session:
        update_definitions(session.cluster, session.deadline, lambda _: [earlier])
    assert "unknown whether topic TOTALS had records" in operator.sql(script(TOTALS), "-y").err


def test_an_incompatible_schema_is_refused(operator) -> None:
    avro = LARGE.replace(" AS", " WITH (VALUE_FORMAT='AVRO') AS")
    with running_registry() as registry:
        flags = "--registry", registry.url, "-y"
        operator.sql(f"{ORDERS}; {avro}; INSERT INTO large VALUES ('a', 5)", *flags)
        refused = operator.sql(script(avro.replace("amount FROM", "'x' AS amount FROM")), *flags, code=1)
        assert "incompatible with subject LARGE-value" in refused.err
        operator.sql(script(avro.replace("amount FROM", "CAST(amount AS BIGINT) AS amount FROM")), *flags)


@pytest.mark.parametrize("topic", ["orders", "TOTALS"])
def test_a_saved_plan_ends_no_query_for_a_login_that_cannot_finish(operator, tmp_path, topic) -> None:
    operator.apply(ORDERS, TOTALS)
    before, plan = operator.query("TOTALS"), tmp_path / "plan.json"
    plan.write_text(operator.sql(script(WITHOUT_TEST), "--dry-run", "-o", "json").out)
    grant = "acl", "grant", FIRST_ACL, "--principal", "User:ANONYMOUS", "--topic", topic, "-y", "--operation"
    operator.run(*grant, "write")
    try:
        operator.run("query", "apply", "--plan", str(plan), "-y", code=8)
    finally:
        operator.run("acl", "grant", "--principal", "User:*", "--topic", topic, "-y", "--operation", "all")
    assert operator.query("TOTALS") == before


def test_properties_stay_with_their_query_and_readers_of_merged_updates_are_warned(operator) -> None:
    operator.apply(ORDERS, MERGE, "SET 'max.task.idle.ms' = '0'", TOTALS, "UNSET 'max.task.idle.ms'", LARGE)
    operator.run("query", "restart", "totals", "--from", "earliest", "-y")
    described = operator.run("query", "describe", "-o", "json").json["queries"]
    assert [(query["merges_updates"], query["idle_wait_ms"]) for query in described] == [(False, None), (True, 0)]
    assert "other SET properties" in operator.sql(TOTALS, code=1).err
    join = "CREATE STREAM j AS SELECT o.customer, total FROM orders o JOIN totals t ON o.customer = t.customer"
    for reader in (join, "CREATE STREAM u (total BIGINT) WITH (KAFKA_TOPIC='TOTALS', VALUE_FORMAT='JSON')"):
        assert "will miss updates of table TOTALS" in operator.apply(reader).err
    warnings = operator.sql(script(TOTALS, join), "-y").err
    assert "will miss" not in warnings
    operator.run(*warnings.partition("first run `logctl ")[2].partition("`")[0].split(), "-y")
    assert "compaction may remove" not in operator.sql(script(WITHOUT_TEST, join), "-y").err


def test_a_join_of_copied_event_times_warns_and_finds_new_keys(operator) -> None:
    operator.apply(ORDERS.replace("INT", "BIGINT").replace("WITH (", "WITH (TIMESTAMP='amount', "), LARGE, TOTALS)
    for source, warns in (("orders o", False), ("large o ASOF", False), ("large o", True)):
        join = f"CREATE STREAM j AS SELECT o.customer, total FROM {source} JOIN totals t ON o.customer = t.customer"
        assert ("timing decides" in operator.sql(script(join), "-y").err) == warns
        assert plan_of(operator.query("J")).joins[0].misses_new_keys == (source == "orders o")


def test_results_that_expire_on_arrival_are_named_and_an_idle_query_is_not(operator) -> None:
    operator.apply(ORDERS, LARGE.replace(" AS", " WITH (RETENTION_MS=1) AS"))
    created_ms = operator.query("LARGE").created_ms
    operator.report("LARGE", "running", written=1, watermark_ms=created_ms)
    assert operator.listed()[0]["problem"] is None
    operator.report("LARGE", "running", written=1, watermark_ms=created_ms - 5000)
    assert "topic alter LARGE" in operator.run("query", "describe").out
    assert "writes results that expire on arrival" in json.dumps(operator.health(code=1))


def test_no_query_is_replaced_while_a_service_of_an_older_release_runs(operator) -> None:
    operator.apply(ORDERS, TOTALS)
    operator.report("TOTALS", "running")
    status = {"version": 1, "id": operator.query("TOTALS").id, "state": "running"}
    flags = "--key-separator", "|"
    operator.run("record", "produce", STATUS_TOPIC, *flags, stdin=f"{status['id']}|{json.dumps(status)}")
    before = operator.query("TOTALS")
    operator.apply(LARGE)
    assert "the SQL service" in operator.sql(script(WITHOUT_TEST), "-y", code=5).err
    assert operator.query("TOTALS") == before
