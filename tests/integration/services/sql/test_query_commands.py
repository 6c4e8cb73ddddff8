"""`logctl sql query`, the check `sql` and their rights, against a node. No SQL service runs."""

from __future__ import annotations

import json
import time
from contextlib import closing

from confluent_kafka import Consumer
from support.allowances import FIRST_ACL, LAST_ACL
from support.clients.sql_statements import LARGE, ORDERS, TOTALS, SqlOperator, order
from support.waiting import wait_until

from logctl.services.sql.admin.definitions import store as definition_store
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.status import ELECTION_GROUP


def commit(operator: SqlOperator, sink: str, offset: int) -> None:
    group = operator.query(sink).group_id
    operator.run("group", "reset", group, "--topic", "orders:0", "--to-offset", str(offset), "-y")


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


def test_unmatched_records_are_shown_only_for_a_query_that_counts_them(operator) -> None:
    operator.apply(ORDERS, TOTALS, LARGE)
    operator.report("LARGE", "running")
    operator.report("TOTALS", "running", unmatched=1234)
    assert [query["unmatched"] for query in operator.listed()] == [None, 1234]
    assert operator.run("query", "describe", "totals").out.count("without a join partner: 1,234") == 1
    assert "join partner" not in operator.run("query", "describe", "large").out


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
    operator.produce(DEFINITIONS_TOPIC, 'query:NEWER|{"version": 99}')
    assert "has format version 99" in operator.run("query", "list", code=4).err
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


# -- health and rights -------------------------------------------------------------------------------------------------


def test_health_reports_stopped_queries(operator, monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.delattr(definition_store, "committed_records")  # a cluster without definitions costs no read
        assert "sql" not in operator.health()["checks"]
    operator.apply(ORDERS, TOTALS)
    operator.report("TOTALS", "running", late=3, failed_rows=2)
    [finding] = [finding for finding in operator.health()["findings"] if finding["check"] == "sql"]
    sentence = "the query has skipped 3 late records and has counted 2 failed rows"
    assert (finding["severity"], finding["sentence"]) == ("info", sentence)
    operator.report("TOTALS", "failed", problem="the state is lost", advice="restart it")
    [cause] = operator.health(code=1)["causes"]
    assert (cause["kind"], cause["detail"], cause["hint"]) == ("query-stopped", "the state is lost", "restart it")
    operator.report("TOTALS", "running", age_ms=60_000)
    assert [cause["title"] for cause in operator.health(code=1)["causes"]] == ["No SQL service runs"]
    with closing(Consumer({"bootstrap.servers": operator.address, "group.id": ELECTION_GROUP})) as instance:
        instance.subscribe(["orders"])
        wait_until(lambda: instance.poll(0.1) or instance.assignment(), "a member of the service's group", 60)
        [cause] = operator.health(code=1)["causes"]
        assert cause["detail"] == "the SQL service runs, but no longer reports on the query"


def test_a_watermark_far_ahead_of_the_clock_is_a_warning_for_windows(operator) -> None:
    operator.apply(ORDERS, LARGE, TOTALS.replace("GROUP BY", "WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY"))
    in_2099_ms = 4_070_908_800_000
    operator.report("LARGE", "running", watermark_ms=in_2099_ms)
    operator.report("TOTALS", "running", watermark_ms=int(time.time() * 1000) + 60_000)
    assert [query["problem"] for query in operator.listed()] == [None, None]
    operator.report("TOTALS", "running", watermark_ms=in_2099_ms)
    assert "the query's event-time watermark is ahead of the clock by" in operator.listed("totals")[0]["problem"]
    [cause], query_id = operator.health(code=1)["causes"], operator.query("TOTALS").id
    assert cause["title"] == f"Query {query_id} drops new records as late"
    assert f"logctl sql query restart {query_id} --from latest" in cause["hint"]


def test_describe_gives_the_remedy_for_late_records(operator) -> None:
    operator.apply(ORDERS, TOTALS.replace("GROUP BY", "WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY"))
    for late in (0, 3):
        operator.report("TOTALS", "running", late=late)
        text = operator.run("sql", "query", "describe", "totals").out
        assert ("--idle-after" in text, "longer GRACE PERIOD" in text) == (late > 0, late > 0)


def test_without_the_right_to_read_definitions_topics_still_answer(operator) -> None:
    operator.produce("orders", order("a", 1))
    operator.apply(ORDERS, TOTALS)
    operator.report("TOTALS", "failed", problem="the state is lost")
    acl = "--principal", "User:ANONYMOUS", "--topic", DEFINITIONS_TOPIC, "--operation", "describe", "-y"
    operator.run("acl", "grant", FIRST_ACL, *acl)
    try:
        assert operator.rows("SELECT _offset, customer FROM orders") == [["0", "a"]]
        assert "sql" not in operator.health()["checks"]
        operator.run("cluster", "health", "sql", code=4)
        assert DEFINITIONS_TOPIC in operator.sql(LARGE, code=8).err
    finally:
        operator.run("acl", "revoke", LAST_ACL, *acl)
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
            operator.run("acl", "grant", FIRST_ACL, *acl)
        operator.apply(ORDERS, TOTALS)
        assert [query["lag"] for query in operator.listed()] == [0]
    finally:
        for acl in acls:
            operator.run("acl", "revoke", LAST_ACL, *acl)


def test_a_join_with_a_compacted_table_keeps_its_results_after_an_undo(operator, tmp_path) -> None:
    operator.environment["LOGCTL_BACKUP_STORE"] = str(tmp_path)
    operator.run("topic", "create", "rates", "--config", "cleanup.policy=compact")
    operator.produce("orders", *[order("a", 1)] * 6)
    rates = "CREATE TABLE rates (id STRING PRIMARY KEY, rate INT) WITH (KAFKA_TOPIC='rates', VALUE_FORMAT='JSON')"
    join = "STREAM priced AS SELECT o.customer, rate FROM orders o JOIN rates r ON o.customer = r.id"
    operator.apply(ORDERS, rates, f"CREATE {join}")
    commit(operator, "PRICED", 4)
    previews = [
        operator.run("query", "restart", "priced", "--from", "earliest", "--dry-run"),
        operator.sql(f"CREATE OR REPLACE {join} WHERE rate > 0", "--dry-run"),
    ]
    operator.run("topic", "delete", "orders", "-y")
    previews.append(operator.run("audit", "undo", "last", "-y"))
    for preview in previews:
        said = " ".join((preview.out + preview.err).split())
        assert "topic rates, so old records are joined with the current rows" in said
        assert "keep the existing results" in said
    assert said.index("--from committed") < said.index("topic trim")
    operator.run("query", "restart", "priced", "--from", "committed", "-y")
    assert operator.query("PRICED").start_offsets["orders"] == (4, 0)
    commit(operator, "PRICED", 5)
    operator.run("topic", "delete", "orders", "-y")
    operator.run("topic", "create", "orders", "--partitions", "2")
    operator.produce("orders", *[order("a", 1)] * 6)
    operator.run("query", "restart", "priced", "--from", "committed", "-y")
    assert operator.query("PRICED").start_offsets["orders"] == (0, 0)
