"""Statements that write, the noun `query` and the check `sql`, against a node. No SQL service runs."""

from __future__ import annotations

import csv
import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from support.clients.sql_statements import LARGE, ORDERS, TOTALS, SqlOperator, order
from support.clusters.registry import running_registry

from logctl.admin.catalogue.cluster import HEALTH
from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe
from logctl.admin.runner import Answer, plan_change
from logctl.client.election import GroupElection
from logctl.common.errors import LogctlError, OperationFailed
from logctl.embedded import Node
from logctl.services.sql.admin import definition_actions, definition_store, flink_jobs
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definition_rules import DefinitionEdit, apply_edit
from logctl.services.sql.admin.statements import prepare
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, plan_of
from logctl.services.sql.model.status import ELECTION_GROUP

WITH_ACLS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": True,
}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node(settings=WITH_ACLS) as running:
        yield running


@pytest.fixture
def operator(node, tmp_path) -> SqlOperator:
    """The cluster has only the topic `orders`, with two partitions."""
    node.reset()
    node.create_topic("orders", partitions=2, configs={"retention.ms": -1})
    return SqlOperator(node.bootstrap_servers, tmp_path)


def rows(operator: SqlOperator, statement: str) -> list[list[str]]:
    return list(csv.reader(operator.sql(statement, "-o", "csv", "--no-headers").out.splitlines()))


def settings(operator: SqlOperator, topic: str) -> tuple[int, dict[str, str]]:
    with operator.session() as session:
        found = observe(session, SnapshotRequest((topic,), configs=True)).topics[topic]
    return len(found.partitions), found.configs


def commit(operator: SqlOperator, sink: str, offset: int) -> None:
    group = operator.query(sink).group_id
    operator.run("group", "reset", group, "--topic", "orders:0", "--to-offset", str(offset), "-y")


# -- CREATE ------------------------------------------------------------------------------------------------------------


def test_a_query_gets_a_fitting_topic_and_starts_at_the_earliest_offsets(operator) -> None:
    operator.produce("orders", order("a", 1), order("b", 2))
    operator.run("topic", "trim", "orders:0", "--before-offset", "1", "-y")
    created = operator.sql(f"{ORDERS}; {TOTALS}; {LARGE}")
    assert "no SQL service runs" in created.err
    timestamps = {"message.timestamp.type": "CreateTime"}
    assert settings(operator, "TOTALS") == (2, {"cleanup.policy": "compact", **timestamps})
    assert settings(operator, "LARGE") == (2, {"cleanup.policy": "delete", "retention.ms": "-1", **timestamps})
    query = operator.query("TOTALS")
    assert f"created query {query.id}" in created.err
    assert (query.statement, query.start_offsets, list(query.topic_ids)) == (TOTALS, {"orders": (1, 0)}, ["orders"])
    assert plan_of(query).sink == operator.definitions().relations["TOTALS"]


def test_latest_skips_the_records_of_streams_but_not_of_tables(operator) -> None:
    customers = "CREATE TABLE customers (id VARCHAR PRIMARY KEY, city VARCHAR) WITH (KAFKA_TOPIC='c', FORMAT='JSON'"
    operator.apply(ORDERS, f"{customers}, PARTITIONS=1)")
    operator.produce("orders", order("a", 1))
    operator.sql("INSERT INTO customers VALUES ('a', 'Oslo')")
    join = "CREATE STREAM j AS SELECT o.customer, city FROM orders o JOIN customers c ON o.customer = c.id"
    operator.apply("SET 'auto.offset.reset' = 'latest'", join)
    assert operator.query("J").start_offsets == {"orders": (1, 0), "c": (0,)}
    assert settings(operator, "c") == (1, {"cleanup.policy": "compact"})


def test_a_dry_run_changes_nothing_and_its_plan_can_be_run_once(operator, tmp_path) -> None:
    script = f"{ORDERS}; {TOTALS}"
    assert "create topic TOTALS with 2 partitions" in operator.run("query", "apply", script, "--dry-run").out
    plan = tmp_path / "plan.json"
    plan.write_text(operator.run("query", "apply", script, "--dry-run", "-o", "json").out)
    assert {"TOTALS", DEFINITIONS_TOPIC}.isdisjoint(operator.run("topic", "list", "-o", "name").out.split())
    operator.run("query", "apply", "--plan", str(plan))
    assert operator.query("TOTALS").id in plan.read_text()
    operator.sql("DROP TABLE totals DELETE TOPIC", "-y")
    assert "has been created and terminated" in operator.run("query", "apply", "--plan", str(plan), code=4).err


def test_the_same_definitions_are_no_change_and_other_definitions_are_refused(operator, tmp_path) -> None:
    insert = "INSERT INTO large SELECT customer, amount FROM orders WHERE amount < 0"
    script = tmp_path / "views.sql"
    script.write_text(";\r\n".join((ORDERS, TOTALS, LARGE, insert)), encoding="utf-8-sig")
    assert operator.run("query", "apply", "--file", str(script), "-o", "json").json["changed"]
    before = operator.definitions().queries
    again = operator.run("query", "apply", f"{TOTALS.lower()};  {insert.replace(' ', '  ')}; {ORDERS}", "-o", "json")
    assert not again.json["changed"]
    other = LARGE.replace("> 4", "> 5")
    assert "stream LARGE already exists, with another definition" in operator.sql(other, code=1).err
    skipped = operator.sql(other.replace("STREAM", "STREAM IF NOT EXISTS"))
    assert "exists with a different definition" in skipped.err
    assert operator.definitions().queries == before


def test_refused_statements_leave_nothing_behind(operator) -> None:
    operator.apply(ORDERS, LARGE)
    into = "CREATE STREAM s WITH ({}) AS SELECT * FROM large".format
    for statement, code, message in [
        (ORDERS.replace("orders (", "o (").replace("'orders'", "'order'"), 1, "did you mean the topic orders?"),
        (ORDERS.replace("orders (", "o (").replace("'JSON'", "'JSON', PARTITIONS=3"), 1, "has 2 partitions"),
        ("CREATE STREAM s AS SELECT * FROM order_s", 1, "did you mean the stream ORDERS?"),
        ("CREATE STREAM s AS SELECT * FROM payments", 1, "to use a topic, first declare a stream over it"),
        ("INSERT INTO large SELECT * FROM large", 2, "topic LARGE, which it reads"),
        ("INSERT INTO orders SELECT * FROM large", 1, "own results: topic LARGE -> orders -> LARGE"),
        (into("KAFKA_TOPIC='orders'"), 1, "own results"),
        (into(f"KAFKA_TOPIC='{DEFINITIONS_TOPIC}'"), 5, "SQL statements do not change topic"),
        (into("KAFKA_TOPIC='no topic'"), 2, "not a valid topic name"),
        (f"{TOTALS};\nCREATE STREAM s AS SELECT * FROM nowhere", 1, "the statement in line 2: there is no stream"),
        (f"{TOTALS}; SHOW TABLES", 2, "`sql query apply` takes CREATE"),
    ]:
        assert message in operator.run("query", "apply", statement, code=code).err
    assert "INVALID_REPLICATION_FACTOR" in operator.run("query", "apply", into("REPLICAS=3"), code=1).err
    assert (operator.topics(), set(operator.definitions().relations)) == ({"orders", "LARGE"}, {"ORDERS", "LARGE"})


def test_a_result_with_fewer_replicas_than_its_source_is_a_warning(operator, monkeypatch) -> None:
    operator.apply(ORDERS)
    assert "too few brokers" not in operator.apply(TOTALS).err
    monkeypatch.setattr(Topic, "replication_factor", 3)  # as if two brokers were down
    said = operator.run("query", "apply", LARGE, "--dry-run")
    assert "topic LARGE gets only 1 replica instead of the 3 of its source topic orders" in said.out + said.err
    assert "reassign execute --replication-factor LARGE=3" in said.out + said.err


def test_masks_and_read_only_refuse_writes(operator) -> None:
    operator.apply(ORDERS, LARGE)
    masks = "-X", "logctl.mask=value:$.customer"
    assert "masking rules" in operator.sql(TOTALS, "--mask", "value:$.customer", code=5).err
    assert "masking rules" in operator.run("query", "apply", TOTALS, *masks, code=5).err
    assert "masking rules" in operator.run("query", "restart", "large", "--from", "earliest", *masks, code=5).err
    assert "--strict does not apply" in operator.sql(TOTALS, "--strict", code=2).err
    for statement in (TOTALS, "INSERT INTO orders VALUES ('a', 1)", "DROP STREAM large", "PAUSE ALL", "TERMINATE ALL"):
        assert "LOGCTL_READ_ONLY" in operator.sql(statement, "-y", code=5, LOGCTL_READ_ONLY="1").err
    assert [(one["sink"], one["state"], one["lag"]) for one in operator.listed()] == [("LARGE", "unassigned", 0)]


def test_no_warning_when_a_service_is_elected(operator) -> None:
    with operator.session() as session, ThreadPoolExecutor() as pool:
        election, is_elected = GroupElection(session.cluster, ELECTION_GROUP, "sql", "a", 30), threading.Event()
        pool.submit(election.run, session.deadline, lambda result: result.leader and is_elected.set())
        try:
            assert is_elected.wait(60)
            assert "SQL service" not in operator.apply(ORDERS, TOTALS).err
        finally:
            session.deadline.cancel()


# -- DROP, undo and resume ---------------------------------------------------------------------------------------------


def test_a_relation_that_another_query_uses_cannot_be_dropped(operator) -> None:
    operator.apply(ORDERS, LARGE, "INSERT INTO large SELECT * FROM orders")
    own, insert = sorted(operator.definitions().queries)
    assert f"query {own} reads it" in operator.sql("DROP STREAM orders", "-y", code=1).err
    assert f"query {insert} writes to it" in operator.sql("DROP STREAM large", "-y", code=1).err
    assert "write DROP STREAM" in operator.sql("DROP TABLE large", "-y", code=1).err
    operator.sql(f"TERMINATE {insert}", "-y")
    assert "add -y" in operator.sql("DROP STREAM large DELETE TOPIC", code=5).err
    assert f"terminated query {own}" in operator.sql("DROP STREAM large DELETE TOPIC", "-y").err
    assert "does not exist" in operator.sql("DROP STREAM IF EXISTS large").err
    assert (operator.topics(), operator.definitions().queries) == ({"orders"}, {})
    operator.apply(LARGE)
    assert operator.query("LARGE").id != own


def test_a_shared_topic_is_not_deleted_and_a_drop_can_be_undone(operator) -> None:
    operator.apply(ORDERS, ORDERS.replace("orders (", "twin ("))
    before = operator.definitions().relations
    assert "also the topic of stream TWIN" in operator.sql("DROP STREAM orders DELETE TOPIC", "-y", code=1).err
    dropped = operator.sql("DROP STREAM orders", "-y", "-o", "json").json
    assert list(operator.definitions().relations) == ["TWIN"]
    operator.run("audit", "undo", dropped["id"], "-y")
    assert operator.definitions().relations == before


def test_an_undo_keeps_the_topic_while_another_query_reads_the_stream(operator) -> None:
    operator.apply(ORDERS)
    created = operator.sql(LARGE, "-o", "json").json["id"]
    operator.apply("CREATE STREAM copied AS SELECT * FROM large")
    assert "reads it" in operator.run("audit", "undo", created, "-y", code=1).err
    assert "LARGE" in operator.topics()
    operator.sql("DROP STREAM copied DELETE TOPIC", "-y")
    operator.run("audit", "undo", created, "-y")
    assert (operator.topics(), list(operator.definitions().relations)) == ({"orders"}, ["ORDERS"])


def test_the_dry_run_of_an_undo_is_refused_as_the_undo_is(operator) -> None:
    operator.apply(ORDERS)
    created = operator.sql(TOTALS, "-o", "json").json["id"]
    operator.run("audit", "undo", created, "--dry-run")
    operator.run("query", "restart", "totals", "--from", "earliest", "-y")
    for flag in ("--dry-run", "-y"):
        said = operator.run("audit", "undo", created, flag, code=1).err
        assert f"query {operator.query('TOTALS').id} writes to it" in said


def test_a_statement_that_was_interrupted_after_its_topic_is_resumed(operator, monkeypatch) -> None:
    def interrupt(*arguments: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(definition_actions, "update_definitions", interrupt)
        stopped = operator.run("query", "apply", f"{ORDERS}; {TOTALS}", code=130)
    assert (operator.topics(), operator.definitions().relations) == ({"orders", "TOTALS"}, {})
    operator.run("audit", "resume", stopped.err.partition("audit resume ")[2].partition("`")[0])
    assert operator.query("TOTALS").statement == TOTALS


# -- concurrent writers ------------------------------------------------------------------------------------------------


def test_a_writer_that_is_overtaken_decides_again(operator) -> None:
    seen = []

    def decide(definitions):
        seen.append(set(definitions.relations))
        if len(seen) == 1:
            operator.apply(ORDERS)
        return apply_edit(definitions, DefinitionEdit((SqlRelation("MINE", "STREAM", "orders", ()),)))

    with operator.session() as session:
        definition_store.update_definitions(session.cluster, session.deadline, decide)
    assert seen == [set(), {"ORDERS"}]
    assert set(operator.definitions().relations) == {"ORDERS", "MINE"}


def test_of_statements_that_close_a_cycle_together_one_is_refused(operator, monkeypatch) -> None:
    monkeypatch.setenv("LOGCTL_JOURNAL", "off")
    create = "CREATE STREAM s{0} (v INT) WITH (KAFKA_TOPIC='s{0}', VALUE_FORMAT='JSON', PARTITIONS=1)".format
    operator.apply(*map(create, range(4)))
    all_planned = threading.Barrier(4)

    def insert(number: int) -> str:
        with operator.session() as session:
            text = f"INSERT INTO s{(number + 1) % 4} SELECT * FROM s{number}"
            run = plan_change(session, prepare(session, text, SqlOptions()))
            all_planned.wait(60)
            try:
                list(run.events(Answer(yes=True)))
            except LogctlError as error:
                return error.message.partition(":")[0]
            return "done"

    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(insert, range(4))) == ["done"] * 3 + ["the query would read its own results"]
    assert len(operator.definitions().queries) == 3


# -- INSERT INTO ... VALUES, SHOW and DESCRIBE -------------------------------------------------------------------------


def test_inserted_values_are_records_of_the_topic(operator) -> None:
    operator.apply(ORDERS.replace("VARCHAR", "VARCHAR KEY"))
    operator.sql("INSERT INTO orders VALUES ('x', 1)", "--dry-run")
    operator.sql("INSERT INTO orders VALUES ('x', 3000000000)", code=2)
    done = operator.sql("INSERT INTO orders (amount, customer, ROWTIME) VALUES (1 + 2, 'it''s;', 5000), (NULL, 'b', 6)")
    assert "wrote 2 rows to stream ORDERS" in done.err
    consumed = operator.run("record", "consume", "orders", "--from", "beginning", "--to", "end", "-o", "json").out
    records = sorted((r["key"], r["timestamp"], r["value"]) for r in map(json.loads, consumed.splitlines()))
    assert [(key, time, json.loads(value)) for key, time, value in records] == [
        ("b", 6, {"AMOUNT": None}),
        ("it's;", 5000, {"AMOUNT": 3}),
    ]
    insert = "INSERT INTO orders VALUES ('x', 1)"
    assert "sampled key" not in operator.sql(insert).err
    operator.run("topic", "alter", "orders", "--partitions", "11", "-y")
    assert "sampled keys in other partitions" in operator.sql(insert).err


def test_only_a_real_insert_registers_a_schema(operator) -> None:
    with running_registry() as registry:
        operator.environment["LOGCTL_REGISTRY_URL"] = registry.url
        operator.apply(ORDERS.replace("'JSON'", "'AVRO'"))
        operator.sql("INSERT INTO orders VALUES ('a', 1)", "--dry-run")
        assert registry.get("/subjects") == []
        operator.sql("INSERT INTO orders VALUES ('a', 1)")
        operator.apply("CREATE STREAM inferred WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO')")
        script = "SET 'auto.offset.reset' = 'earliest'; SELECT customer, amount FROM inferred EMIT CHANGES LIMIT 1"
        assert rows(operator, script) == [["a", "1"]]


def test_a_refused_row_is_an_error(operator) -> None:
    operator.apply(ORDERS)
    operator.run("topic", "alter", "orders", "--config", "max.message.bytes=100", "-y")
    said = operator.sql(f"INSERT INTO orders VALUES ('{'x' * 200}', 1)", code=1).err
    assert all(text in said for text in ("row 1: ", "MESSAGE_TOO_LARGE"))


def test_show_and_describe(operator) -> None:
    assert rows(operator, "SHOW STREAMS") == []
    operator.produce("orders", order("a", 1))
    assert ["customer", "VARCHAR", ""] in rows(operator, "DESCRIBE orders")
    operator.apply(ORDERS, TOTALS)
    query_id = operator.query("TOTALS").id
    assert rows(operator, "SHOW STREAMS") == [["ORDERS", "orders", "KAFKA", "JSON", ""]]
    assert [row[0] for row in rows(operator, "LIST TABLES")] == ["TOTALS"]
    assert rows(operator, "SHOW TOPICS") == [["TOTALS", "2", "1"], ["orders", "2", "1"]]
    assert [DEFINITIONS_TOPIC, "1", "1"] in rows(operator, "SHOW ALL TOPICS")
    assert [row[:4] for row in rows(operator, "SHOW QUERIES")] == [[query_id, "TOTALS", "unassigned", "1"]]
    assert rows(operator, "DESCRIBE totals")[0] == ["CUSTOMER", "VARCHAR", "primary key"]
    assert ["statement", TOTALS] in rows(operator, "DESCRIBE totals EXTENDED")
    assert ["read by", query_id] in rows(operator, "DESCRIBE EXTENDED orders")
    assert "did you mean the table TOTALS?" in operator.sql("DESCRIBE total", code=1).err


# -- logctl sql query --------------------------------------------------------------------------------------------------


def test_a_query_is_listed_with_its_lag_and_its_counters(operator) -> None:
    operator.produce("orders", *[order("a", 1)] * 5)
    operator.produce("orders", order("b", 1), partition=1)
    operator.apply(ORDERS, TOTALS, LARGE)
    commit(operator, "TOTALS", 3)
    first = "partition 0 of orders, offset 1: AMOUNT cannot hold 'secret'"
    operator.report("TOTALS", "running", records_per_s=12.0, read=3, late=1, unreadable=2, first_unreadable=first)
    figures = [[query[name] for name in ("state", "lag", "records_per_s", "late")] for query in operator.listed()]
    assert figures == [["unassigned", 6, None, None], ["running", 3, 12.0, 1]]
    assert [query["sink"] for query in operator.listed("tot*")] == ["TOTALS"]
    described = operator.run("query", "describe", "totals").out
    assert all(text in described for text in ("running on host-1", TOTALS, "2 unreadable", first))
    masked = operator.run("query", "describe", "totals", "-X", "logctl.mask=value:$.amount").out
    assert "offset 1" in masked
    assert "secret" not in masked
    operator.run("topic", "delete", "orders", "-y")
    assert [query["lag"] for query in operator.listed()] == [None, None]


def test_pause_resume_and_terminate(operator) -> None:
    operator.apply(ORDERS, TOTALS, LARGE)
    paused = operator.run("query", "pause", "totals", "-y", "-o", "json").json
    assert [query["state"] for query in operator.listed()] == ["unassigned", "paused"]
    assert "already paused" in operator.sql(f"PAUSE {operator.query('TOTALS').id.lower()}").err
    operator.run("audit", "undo", paused["id"], "-y")
    assert not operator.query("TOTALS").is_paused
    operator.sql("PAUSE ALL", "-y")
    assert "no SQL service runs" in operator.run("query", "resume", "large").err
    assert [query["state"] for query in operator.listed()] == ["unassigned", "paused"]
    mistyped = operator.run("query", "terminate", "total", "-y", code=1)
    assert "did you mean the query that writes to TOTALS?" in mistyped.err
    ended = operator.run("query", "terminate", "totals", "gone", "--if-exists", "-y", "-o", "json").json
    assert "irreversible" in operator.run("audit", "undo", ended["id"], "-y", code=1).err
    assert [query["sink"] for query in operator.listed()] == ["LARGE"]
    assert "table TOTALS already exists, and no query writes to it" in operator.sql(TOTALS, code=1).err


def test_a_stopped_query_is_restarted_under_a_new_id(operator) -> None:
    operator.produce("orders", *[order("a", 1)] * 6)
    operator.apply(ORDERS, TOTALS)

    def restart(start: str) -> tuple[tuple[int, ...], str]:
        old = operator.query("TOTALS")
        said = operator.run("query", "restart", old.id, "--from", start, "-y").err
        new = operator.query("TOTALS")
        assert (new.id != old.id, new.statement) == (True, TOTALS)
        return new.start_offsets["orders"], said

    operator.report("TOTALS", "running")
    assert "only a query that has stopped" in operator.run("query", "restart", "totals", "--from", "latest", code=1).err
    operator.report("TOTALS", "failed", problem="the state is lost")
    commit(operator, "TOTALS", 2)
    assert restart("committed")[0] == (2, 0)
    operator.run("topic", "trim", "orders:0", "--before-offset", "5", "-y")
    offsets, said = restart("committed")
    assert (offsets, "skips 3 unread offsets" in said) == ((5, 0), True)
    assert [restart(start)[0] for start in ("latest", "earliest")] == [(6, 0), (5, 0)]


def test_an_unreadable_query_is_reported_and_can_be_terminated(operator) -> None:
    operator.apply(ORDERS)
    operator.produce(DEFINITIONS_TOPIC, 'query:NEWER|{"version": 2}')
    assert "has format version 2" in operator.run("query", "list", code=4).err
    assert "The cluster's SQL definitions cannot be read" in operator.run("cluster", "health", code=1).out
    assert "query terminate NEWER" in operator.sql("DROP STREAM orders", "-y", code=1).err
    operator.run("query", "terminate", "NEWER", "-y")
    assert operator.listed() == []


def test_a_playbook_applies_statements_once_and_sees_the_queries(operator, tmp_path) -> None:
    steps = [
        {"change": "query apply", "with": {"statement": ORDERS}},
        {"change": "query apply", "with": {"statement": TOTALS}, "register": "applied"},
        {"check": "queries.exists(q, q.sink == 'TOTALS' && q.lag == 0)"},
        {"tell": "changed: ${applied.changed}"},
    ]
    playbook = tmp_path / "views.yaml"
    playbook.write_text(json.dumps({"name": "views", "description": "Views.", "steps": steps}))
    printed = [operator.run("playbook", "run", str(playbook), "-y").out.splitlines()[-1] for _ in range(2)]
    assert printed == ["changed: true", "changed: false"]


# -- the engine flink, with a dictionary in place of Flink -------------------------------------------------------------


@pytest.fixture
def jobs(monkeypatch) -> dict[str, flink_jobs.FlinkJob]:
    jobs: dict[str, flink_jobs.FlinkJob] = {}

    def set_state(state: str, session, query) -> flink_jobs.FlinkJob:
        jobs[query.id] = flink_jobs.FlinkJob(f"job of {query.id}", query.id, state)
        return jobs[query.id]

    monkeypatch.setattr(flink_jobs, "list_jobs", lambda session, is_patient=True: jobs)
    monkeypatch.setattr(flink_jobs, "submit_query", partial(set_state, "RUNNING"))
    monkeypatch.setattr(flink_jobs, "stop_query", partial(set_state, "CANCELED"))
    return jobs


def test_a_flink_job_follows_its_query(operator, jobs) -> None:
    assert "SQL service" not in operator.run("query", "apply", f"{ORDERS}; {LARGE}", "--engine", "flink").err
    first = operator.query("LARGE")
    assert first.flink_job_id == f"job of {first.id}"
    assert [(query["engine"], query["state"]) for query in operator.listed()] == [("flink", "running")]
    assert "Flink cannot pause" in operator.sql("PAUSE ALL", "-y", code=2).err
    jobs[first.id] = jobs[first.id]._replace(state="FAILED")
    assert [cause["detail"] for cause in health(operator, code=1)["causes"]] == ["the Flink job is FAILED"]
    operator.run("query", "restart", "large", "--from", "earliest", "-y")
    second = operator.query("LARGE")
    assert jobs[second.id].state == "RUNNING"
    operator.sql("DROP STREAM large", "-y")
    assert jobs[second.id].state == "CANCELED"


def test_a_failed_submission_is_made_up_for_and_a_failed_stop_keeps_the_query(operator, jobs, monkeypatch) -> None:
    def refuse(*arguments: object) -> None:
        raise OperationFailed("no free slot")

    operator.apply(ORDERS)
    with monkeypatch.context() as patch:
        patch.setattr(flink_jobs, "submit_query", refuse)
        assert "no free slot" in operator.sql(LARGE, "--engine", "flink", code=4).err
    operator.sql(LARGE, "--engine", "flink")
    monkeypatch.setattr(flink_jobs, "stop_query", refuse)
    operator.run("query", "terminate", "large", "-y", code=1)
    assert [query["state"] for query in operator.listed()] == ["running"]
    assert "is not stopped" in operator.run("query", "terminate", "large", "--keep-job", "-y").err
    assert operator.listed() == []


@pytest.mark.parametrize(("role", "topic"), [("input", "orders"), ("result", "LARGE")])
def test_a_flink_query_fails_with_its_topic(operator, jobs, role: str, topic: str) -> None:
    def conditions() -> list[tuple[str, str | None]]:
        return [(query["state"], query["problem"]) for query in operator.listed()]

    operator.sql(f"{ORDERS}; {LARGE}", "--engine", "flink")
    operator.run("topic", "delete", topic, "-y")
    assert conditions() == [("failed", f"the {role} topic {topic} does not exist")]
    operator.run("topic", "create", topic)
    problem = f"the {role} topic {topic} was deleted and created again"
    assert conditions() == [("failed", problem)]
    assert problem in [cause["detail"] for cause in health(operator, code=1)["causes"]]
    assert problem in operator.sql(LARGE, "--engine", "flink", code=1).err
    operator.run("query", "restart", "large", "--from", "earliest", "-y")
    assert conditions() == [("running", None)]


def test_a_repeated_statement_names_a_lost_job_and_another_engine(operator, jobs) -> None:
    insert = "INSERT INTO large SELECT customer, amount FROM orders WHERE amount < 0"
    tolerant = LARGE.replace("STREAM", "STREAM IF NOT EXISTS")
    for _ in range(2):
        assert "does not run" not in operator.sql(f"{ORDERS}; {LARGE}; {insert}", "--engine", "flink").err
    jobs.clear()
    for statement, code in ((LARGE, 1), (insert, 1), (tolerant, 0)):
        printed = operator.sql(statement, "--engine", "flink", code=code).err
        assert "does not run: Flink has no job" in printed
        assert "logctl sql query restart" in printed
        assert "on the SQL engine 'flink', not on 'logctl'" in operator.sql(statement, code=code).err
    assert len(operator.definitions().queries) == 2


def test_without_a_gateway_nothing_is_created(operator) -> None:
    operator.run("query", "apply", f"{ORDERS}; {LARGE}", "--engine", "flink", code=2)
    assert (operator.topics(), operator.definitions().relations) == ({"orders"}, {})


# -- health and rights -------------------------------------------------------------------------------------------------


def health(operator: SqlOperator, code: int = 0) -> dict:
    [item] = operator.run("cluster", "health", "-o", "json", code=code).json[HEALTH.noun]
    return item


def test_health_reports_stopped_queries(operator, monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.delattr(definition_store, "_committed_records")  # a cluster without definitions costs no read
        assert "sql" not in health(operator)["checks"]
    operator.apply(ORDERS, TOTALS)
    operator.report("TOTALS", "running", late=3, failed_rows=2)
    [finding] = [finding for finding in health(operator)["findings"] if finding["check"] == "sql"]
    sentence = "the query has skipped 3 late records and has counted 2 failed rows"
    assert (finding["severity"], finding["sentence"]) == ("info", sentence)
    operator.report("TOTALS", "failed", problem="the state is lost", advice="restart it")
    [cause] = health(operator, code=1)["causes"]
    assert (cause["kind"], cause["detail"], cause["hint"]) == ("query-stopped", "the state is lost", "restart it")
    operator.report("TOTALS", "running", age_ms=60_000)
    assert [cause["title"] for cause in health(operator, code=1)["causes"]] == ["No SQL service runs"]


def test_a_watermark_far_ahead_of_the_clock_is_a_warning_for_windows(operator) -> None:
    operator.apply(ORDERS, LARGE, TOTALS.replace("GROUP BY", "WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY"))
    in_2099_ms = 4_070_908_800_000
    operator.report("LARGE", "running", watermark_ms=in_2099_ms)
    operator.report("TOTALS", "running", watermark_ms=int(time.time() * 1000) + 60_000)
    assert [query["problem"] for query in operator.listed()] == [None, None]
    operator.report("TOTALS", "running", watermark_ms=in_2099_ms)
    assert "the query's event-time watermark is ahead of the clock by" in operator.listed("totals")[0]["problem"]
    [cause], query_id = health(operator, code=1)["causes"], operator.query("TOTALS").id
    assert cause["title"] == f"Query {query_id} drops new records as late"
    assert f"logctl sql query restart {query_id} --from latest" in cause["hint"]


def test_without_the_right_to_read_definitions_topics_still_answer(operator) -> None:
    operator.produce("orders", order("a", 1))
    operator.apply(ORDERS, TOTALS)
    operator.report("TOTALS", "failed", problem="the state is lost")
    acl = "--principal", "User:ANONYMOUS", "--topic", DEFINITIONS_TOPIC, "--operation", "describe", "-y"
    operator.run("acl", "grant", *acl)
    try:
        assert rows(operator, "SELECT _offset, customer FROM orders") == [["0", "a"]]
        assert "sql" not in health(operator)["checks"]
        operator.run("cluster", "health", "sql", code=4)
        assert DEFINITIONS_TOPIC in operator.sql(LARGE, code=8).err
    finally:
        operator.run("acl", "revoke", *acl)
    assert "LARGE" not in operator.topics()


def test_the_documented_rights_suffice(operator) -> None:
    """A resource that has ACLs allows only their operations."""
    rights = {
        ("--topic", DEFINITIONS_TOPIC): "read write describe-configs create",
        ("--transactional-id", definition_store.WRITER_ID): "write",
        ("--topic", "orders"): "read",
        ("--topic", "TOTALS"): "create describe-configs write",
    }
    acls = [
        ("--principal", "User:ANONYMOUS", *resource, *(f"--operation={one}" for one in operations.split()), "-y")
        for resource, operations in rights.items()
    ]
    try:
        for acl in acls:
            operator.run("acl", "grant", *acl)
        operator.apply(ORDERS, TOTALS)
        assert [query["lag"] for query in operator.listed()] == [0]
    finally:
        for acl in acls:
            operator.run("acl", "revoke", *acl)
