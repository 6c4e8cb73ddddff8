"""`logctl sql run` as a process: the life of a query, several instances, rights, and `up --with sql`."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path

from support.clusters.node import running_node
from support.clusters.scram_node import scram_node
from support.clusters.services import PATIENT, kill_everything, logctl, states
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.command_runner import run_command
from support.generators.sql_oracle import CASES, START_MS, OracleEvent, random_events
from support.waiting import wait_until

from logctl.client.deadline import Deadline
from logctl.services.sql.admin.definitions.store import update_definitions

ORDERS = [event for event in random_events(3, 120) if event.topic == "orders"]
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "allow.everyone.if.no.acl.found": "false",
}


def wait_for_result(topics: SqlTopics, name: str, events: list[OracleEvent]) -> None:
    case = CASES[name]
    expected: Counter = case.expected(events)
    wait_until(lambda: case.result(topics.records(name)) == expected, f"the result of {name}", PATIENCE_S)


def test_a_standby_takes_over_from_a_paused_instance_and_hands_back(tmp_path: Path) -> None:
    with running_node(tmp_path / "node", SQL_NODE_SETTINGS) as node:
        topics = SqlTopics(node.address)
        topics.sql(CASES["aggregate"].create("aggregate"))
        query = topics.query("aggregate")
        with SqlServiceProcess(tmp_path / "old", node.address, "--session-timeout", "3s") as old:
            topics.produce(ORDERS[:20])
            instance = topics.wait_for(query, state="running", read=20).instance
            old.pause()
            topics.expire("orders")
            with SqlServiceProcess(tmp_path / "new", node.address, "--session-timeout", "2m") as new:
                topics.produce(ORDERS[20:40])
                successor = topics.wait_for(query, state="running", read=40).instance
                assert successor != instance
                old.resume()
                old.wait_for_log(f"Instance {successor} is elected to run all continuous queries")
                new.stop()
            topics.produce(ORDERS[40:])
            topics.wait_for(query, state="running", read=len(ORDERS), instance=instance)
            wait_for_result(topics, "aggregate", ORDERS)
            old.stop()
        assert topics.statuses()[query.id].state == "stopped"


def test_queries_are_paused_resumed_and_terminated_and_fail_alone(tmp_path: Path) -> None:
    with (
        running_node(tmp_path / "node", SQL_NODE_SETTINGS) as node,
        SqlServiceProcess(tmp_path / "service", node.address, "--session-timeout", "2m") as service,
    ):
        topics = SqlTopics(node.address)
        topics.sql(CASES["filter"].create("filter") + CASES["retraction"].create("retraction"))
        query, other = topics.query("filter"), topics.query("retraction")
        topics.wait_for(other, state="running")
        topics.logctl("topic", "delete", "customers", "--confirm", "customers")
        topics.admin.create("customers", 1, {})
        with topics.cluster() as cluster:
            update_definitions(cluster, Deadline(PATIENCE_S), lambda _: [(b"query:LATER", b'{"version": 99}')])
        topics.sql(f"PAUSE {query.id};")
        topics.wait_for(query, state="paused")
        topics.produce([*ORDERS, OracleEvent("orders", 0, START_MS, "bad", {"amount": "many"})])
        assert "deleted and created again" in topics.wait_for(other, state="failed").problem
        assert "version 99" in topics.wait_for(query._replace(id="LATER"), state="failed").problem
        assert topics.records("filter") == []

        topics.sql(f"RESUME {query.id};")
        status = topics.wait_for(query, state="running", read=len(ORDERS) + 1, unreadable=1)
        assert status.first_unreadable.startswith("partition 0 of orders, offset ")
        wait_for_result(topics, "filter", ORDERS)

        [folder] = service.state_dir.glob(f"*/*/query-{query.id}")
        assert folder.stat().st_mode & 0o077 == 0
        assert topics.changelogs() == {other.changelog_topic}  # the filter has no state
        topics.sql(f"TERMINATE {query.id}; TERMINATE {other.id};")
        wait_until(lambda: query.id not in topics.statuses() and not folder.exists(), "the cleanup", PATIENCE_S)
        wait_until(lambda: not topics.changelogs(), "the deletion of the changelog", PATIENCE_S)
        service.stop()


def test_each_missing_right_is_named_and_the_query_goes_on_when_it_is_granted(tmp_path: Path) -> None:
    with scram_node(tmp_path, SQL_NODE_SETTINGS | AUTHORIZER) as node:
        topics = SqlTopics(node.address)
        topics.sql(CASES["aggregate"].create("aggregate"))
        topics.produce(ORDERS)
        query = topics.query("aggregate")
        (tmp_path / "password").touch(0o600)
        (tmp_path / "password").write_text("kafka-secret")
        password = f"file:{tmp_path / 'password'}"
        topics.logctl("user", "create", "sql", "--password", password, "--mechanism", "SCRAM-SHA-256")
        wait_until(lambda: node.admits("sql", "kafka-secret", "SCRAM-SHA-256"), "the user can log in")
        login = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=sql"]
        options = [word for setting in (*login, f"sasl.password={password}") for word in ("-X", setting)]

        def grant(words: str) -> None:
            topics.logctl("acl", "grant", "--principal", "User:sql", *words.split())

        with SqlServiceProcess(tmp_path / "service", node.login_address, *options) as service:
            assert service.process.wait(PATIENCE_S) != 0
            assert "login needs Read and DescribeConfigs on the topics _logctl_sql_definitions" in service.log
            grant("--topic _logctl_sql_definitions --operation Read --operation DescribeConfigs")
            grant("--topic _logctl_sql_status --operation Read --operation DescribeConfigs")
            grant("--topic _logctl_sql_status --operation Write --operation Create")
            grant("--group logctl-sql --operation Read")
            service.launch()
            for missing, permission in {
                "needs Read on topic orders: ": "--topic orders --operation Read",
                f"Write on transactional id {query.group_id}": f"--transactional-id {query.group_id} --operation Write",
                f"Read on group {query.group_id}": f"--group {query.group_id} --operation Read",
                "needs Write on topic aggregate: topic aggregate": "--topic aggregate --operation Write",
            }.items():
                service.wait_for_log(missing)
                kind, name, _, operation = permission.split()
                assert f"acl grant --principal User:sql --operation {operation.lower()} {kind} {name}`" in service.log
                grant(permission)
            wait_for_result(topics, "aggregate", ORDERS)

            topics.wait_for(query, state="running", is_state_saved=False)
            health = run_command("cluster", "health", "-b", node.address).out
            assert query.changelog_topic in health
            described = run_command("query", "describe", query.id, "-b", node.address).out
            [words] = re.findall(r"`(acl grant [^`]+)`", described)
            topics.logctl(*words.split())
            grant("--topic aggregate --operation Read")
            topics.sql(f"PAUSE {query.id};")  # sooner than the next check of the rights
            topics.wait_for(query, state="paused")
            topics.sql(f"RESUME {query.id};")
            topics.wait_for(query, state="running", is_state_saved=True, changelog_problem=None)
            assert topics.changelogs() == {query.changelog_topic}


def test_up_starts_the_service_with_its_state_in_the_data_folder_and_its_own_login(tmp_path: Path, monkeypatch) -> None:
    def rights() -> set[tuple[str, str]]:
        acls = logctl("acl", "list", "--principal", "User:logctl-sql", "-o", "json").json["acls"]
        return {(acl["operation"], acl["resource_name"]) for acl in acls if "logctl" not in acl["resource_name"]}

    def query_states() -> dict[str, str]:
        return {query["sink"]: query["state"] for query in logctl("query", "list", "-o", "json").json["queries"]}

    monkeypatch.setenv("LOGCTL_DATA", str(tmp_path / "data"))
    try:
        logctl("up", "--detach", "--secure", "--port", 0, "-c", "group.initial.rebalance.delay.ms=0", *PATIENT)
        source = "CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='JSON', PARTITIONS=1)"
        logctl("query", "apply", f"{source}; CREATE STREAM early AS SELECT * FROM s", *PATIENT)
        logctl("up", "--detach", "--with", "sql", *PATIENT)
        assert states() == {"sql": "running"}
        assert list((tmp_path / "data/sql").glob("*/1/instance"))
        first_rights = {("read", "__mirror."), ("read", "in"), ("write", "EARLY"), ("read", "EARLY")}
        assert rights() == first_rights

        logctl("query", "apply", "CREATE STREAM late AS SELECT * FROM s", *PATIENT)
        logctl("acl", "revoke", "--principal", "User:logctl-sql", "--topic", "LATE", "-y")
        logctl("up", "--detach", *PATIENT)
        assert rights() == first_rights  # a definition alone gives no right
        assert run_command("record", "produce", "in", stdin=b'{"n": 1}').code == 0
        wait_until(lambda: query_states() == {"EARLY": "running", "LATE": "waiting"}, "the states", PATIENCE_S)
        wait_until(lambda: logctl("record", "consume", "EARLY").out.strip() == '{"N":1}', "the result", PATIENCE_S)
        logctl("query", "apply", "CREATE TABLE counts AS SELECT n, COUNT(*) FROM s GROUP BY n", *PATIENT)
        wait_until(
            lambda: logctl("query", "describe", "counts", "-o", "json").json["queries"][0]["is_state_saved"],
            "a changelog",
            PATIENCE_S,
        )
        logctl("down", *PATIENT)
        assert states() == {}
    finally:
        kill_everything(tmp_path / "data")
