"""CREATE, DROP, their undo and concurrent writers, against a node. No SQL service runs."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor

from support.clients.sql_statements import LARGE, ORDERS, TOTALS, SqlOperator, order

from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.runner import Confirmation, plan_change
from logctl.client.election import GroupElection
from logctl.common.errors import LogctlError
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions import actions as definition_actions
from logctl.services.sql.admin.definitions import store as definition_store
from logctl.services.sql.admin.definitions.rules import DefinitionEdit, apply_edit
from logctl.services.sql.admin.statements import prepare
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, plan_of
from logctl.services.sql.model.status import ELECTION_GROUP


def settings(operator: SqlOperator, topic: str) -> tuple[int, dict[str, str]]:
    with operator.session() as session:
        found = observe(session, SnapshotRequest((topic,), configs=True)).topics[topic]
    return len(found.partitions), found.configs


# -- CREATE ------------------------------------------------------------------------------------------------------------


def test_a_query_gets_a_fitting_topic_and_starts_at_the_earliest_offsets(operator) -> None:
    operator.produce("orders", order("a", 1), order("b", 2))
    operator.run("topic", "trim", "orders:0", "--before-offset", "1", "-y")
    created = operator.sql(f"{ORDERS}; {TOTALS}; {LARGE}")
    assert "no SQL service runs" in created.err
    timestamps = {"message.timestamp.type": "CreateTime"}
    kept = {"min.compaction.lag.ms": "3600000", "segment.bytes": "67108864", "segment.ms": "3153600000000"}
    assert settings(operator, "TOTALS") == (2, {"cleanup.policy": "compact", **timestamps, **kept})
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
    operator.run("audit", "resume", stopped.err.partition("audit resume ")[2].split()[0])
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
                list(run.events(Confirmation(yes=True)))
            except LogctlError as error:
                return error.message.partition(":")[0]
            return "done"

    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(insert, range(4))) == ["done"] * 3 + ["the query would read its own results"]
    assert len(operator.definitions().queries) == 3
