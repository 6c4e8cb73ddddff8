"""The rights of a query's author, and the ACLs that plans give to the SQL service."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from support.allowances import FIRST_ACL, LAST_ACL
from support.clients.sql_statements import LARGE, ORDERS, TOTALS, SqlOperator

from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import Rule
from logctl.embedded import Node
from logctl.services.sql.admin.queries.rights import ClusterAccess, missing_rules, service_rule, service_rules
from logctl.services.sql.admin.service_rights import SERVICE_PRINCIPAL, reach_warnings
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.status import CHANGELOG_PREFIX

AUTHOR = "User:ANONYMOUS"
SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": True,
}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node(settings=SETTINGS) as running:
        yield running


@pytest.fixture
def operator(node, tmp_path) -> Iterator[SqlOperator]:
    """The cluster knows the service's principal. A resource without an ACL is open to everyone."""
    node.reset()
    node.create_topic("orders")
    operator = SqlOperator(node.bootstrap_servers, tmp_path)
    grant(operator, SERVICE_PRINCIPAL, "read", "--group", "logctl-sql-any")
    operator.apply(ORDERS)
    yield operator
    operator.run("acl", "revoke", LAST_ACL, "--principal", AUTHOR, "--principal", SERVICE_PRINCIPAL, "-y")


def grant(operator: SqlOperator, principal: str, operations: str, *resource: str) -> str:
    flags = (f"--operation={operation}" for operation in operations.split())
    return operator.run("acl", "grant", FIRST_ACL, "--principal", principal, *flags, *resource, "-y").err


def close_topics(operator: SqlOperator) -> None:
    grant(operator, AUTHOR, "all", "--topic", "*")


def rights(operator: SqlOperator) -> set[str]:
    acls = operator.run("acl", "list", "--principal", SERVICE_PRINCIPAL, "-o", "json").json["acls"]
    return {f"{acl['operation']} {acl['resource_name']}" for acl in acls if acl["resource_type"] == "topic"}


@pytest.mark.parametrize(("topic", "lacking"), [("orders", "Read"), ("LARGE", "Write")])
def test_an_author_without_a_right_of_the_query_is_refused_before_any_change(operator, topic, lacking) -> None:
    plan = operator.run("query", "apply", LARGE, "--dry-run", "-o", "json").out
    grant(operator, AUTHOR, "describe describe-configs create", "--topic", topic)
    assert f"{lacking} on topic {topic}" in operator.sql(LARGE, code=8).err
    assert operator.topics() == {"orders"}
    refused = operator.run("query", "apply", "--plan", "-", stdin=plan, code=4)
    assert f"{lacking} on topic {topic}" in refused.err
    assert not operator.definitions().queries


def test_the_service_has_a_right_for_as_long_as_a_query_needs_it(operator) -> None:
    close_topics(operator)
    assert "Read on topic orders, Write on topic LARGE" in operator.run("query", "apply", LARGE, "--dry-run").out
    assert rights(operator) == set()
    first = operator.run("query", "apply", LARGE, "-o", "json").json["id"]
    operator.apply(TOTALS)
    assert rights(operator) == {"read orders", "write LARGE", "read LARGE", "write TOTALS", "read TOTALS"}
    assert operator.query("TOTALS").id in operator.run("audit", "undo", first, "-y").err
    assert rights(operator) == {"read orders", "write TOTALS", "read TOTALS"}

    operator.run("acl", "revoke", LAST_ACL, "--principal", SERVICE_PRINCIPAL, "--topic", "orders", "-y")
    operator.apply(TOTALS)
    assert rights(operator) == {"read orders", "write TOTALS", "read TOTALS"}
    operator.run("acl", "revoke", LAST_ACL, "--principal", SERVICE_PRINCIPAL, "--topic", "orders", "-y")
    operator.run("query", "restart", "TOTALS", "--from", "earliest", "-y")
    operator.apply(LARGE)
    operator.sql("DROP STREAM large DELETE TOPIC", "-y")
    assert rights(operator) == {"read orders", "write TOTALS", "read TOTALS"}
    operator.run("query", "terminate", "TOTALS", "--confirm", operator.query("TOTALS").id)
    assert rights(operator) == set()


def test_an_open_topic_gets_no_first_acl_and_a_closed_topic_keeps_its_last(operator) -> None:
    grant(operator, AUTHOR, "all", "--topic", "orders")
    assert "--allow sql-exposes-records" in operator.run("query", "apply", LARGE, "-y", code=5).err
    operator.run("query", "apply", LARGE, "--allow", "sql-exposes-records")
    assert rights(operator) == {"read orders"}
    operator.run("acl", "revoke", LAST_ACL, "--principal", AUTHOR, "--topic", "orders", "-y")
    assert "allow.everyone.if.no.acl.found" in operator.run("query", "terminate", "LARGE", "-y").err
    assert rights(operator) == {"read orders"}


@pytest.mark.parametrize(("allow_without_acl", "is_granted", "warns"), [(False, True, False), (None, False, True)])
def test_a_first_acl_needs_a_known_default(allow_without_acl, is_granted, warns) -> None:
    access = ClusterAccess([], AuthorizerSettings(None, allow_without_acl))
    missing, warnings = missing_rules([service_rule("read", "topic", "orders")], access)
    assert (bool(missing), bool(warnings)) == (is_granted, warns)


def test_a_definition_that_was_written_directly_gets_no_wildcard_and_no_internal_topic(operator) -> None:
    operator.apply(LARGE)
    query = operator.query("LARGE")
    inputs, sink = (query.inputs[0]._replace(topic="*"),), query.sink._replace(topic=DEFINITIONS_TOPIC)
    assert service_rules([query._replace(inputs=inputs, sink=sink)]) == []


@pytest.mark.parametrize(
    ("rule", "warns"),
    [
        (f"{DEFINITIONS_TOPIC} literal write allow", True),
        ("_logctl prefixed all allow", True),
        ("* literal write allow", True),
        (f"{DEFINITIONS_TOPIC} literal read allow", False),
        ("* literal write deny", False),
        ("_other prefixed write allow", False),
    ],
)
def test_write_on_the_definitions_is_granted_with_a_warning(rule, warns) -> None:
    granted = Rule("User:ann", "*", "topic", *rule.split())
    assert bool(reach_warnings([granted], [])) == warns


def test_the_warning_names_the_topics_that_the_service_reaches(operator) -> None:
    grant(operator, SERVICE_PRINCIPAL, "read", "--topic", "payroll")
    assert "read topic payroll" in grant(operator, AUTHOR, "all", "--topic", "_logctl_", "--pattern", "prefixed")


def test_the_preview_has_the_commands_that_close_open_definitions_and_results(operator) -> None:
    def commands() -> list[list[str]]:
        preview = operator.run("query", "apply", LARGE, "--dry-run", "--allow", "sql-exposes-records").err
        return [command.split() for command in re.findall(r"`logctl (acl grant [^`]+)`", preview)]

    assert commands() == []
    grant(operator, AUTHOR, "all", "--topic", "orders")
    closing = commands()
    grants = [(command[command.index("--operation") + 1], command[command.index("--topic") + 1]) for command in closing]
    assert grants == [
        ("read", DEFINITIONS_TOPIC),
        ("write", "LARGE"),
        ("read", "LARGE"),
        ("create", "_logctl_changelog_"),
    ]
    assert DEFINITIONS_TOPIC in grant(operator, SERVICE_PRINCIPAL, "read", "--topic", "payroll")
    for command in closing:
        operator.run(*command, FIRST_ACL, "-y")
        grant(operator, AUTHOR, "all", "--topic", command[command.index("--topic") + 1])
    assert commands() == []


def test_the_preview_says_who_can_use_the_changelog(operator) -> None:
    def command() -> list[str]:
        preview = operator.run("query", "apply", TOTALS, "--dry-run", "--allow", "sql-exposes-records").err
        return " ".join(re.findall(r"`logctl (acl grant [^`]+ prefixed[^`]*)`", preview)).split()

    assert command() == []
    grant(operator, AUTHOR, "all", "--topic", "orders")
    closing = command()  # everyone could read the state of a closed topic
    assert CHANGELOG_PREFIX in closing
    assert CHANGELOG_PREFIX in grant(operator, AUTHOR, "read", "--topic", "_logctl_ch", "--pattern", "prefixed")
    assert command() == closing  # the service could not write it
    assert "can read" not in operator.run(*closing, "-y").err
    assert command() == []


def test_no_query_is_defined_or_granted_a_right_on_a_changelog(operator) -> None:
    topic = f"{CHANGELOG_PREFIX}CTAS_OTHER_1"
    operator.run("topic", "create", topic)
    operator.apply(f"CREATE STREAM state (data BYTES) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='KAFKA')")
    assert topic in operator.sql("CREATE STREAM copied AS SELECT * FROM state", code=5).err
    operator.apply(LARGE)
    query = operator.query("LARGE")
    inputs, sink = (query.inputs[0]._replace(topic=topic),), query.sink._replace(topic=topic)
    assert service_rules([query._replace(inputs=inputs, sink=sink)]) == []


def test_a_reader_without_the_definitions_is_told_that_a_name_is_a_topic(operator) -> None:
    grant(operator, SERVICE_PRINCIPAL, "read", "--topic", DEFINITIONS_TOPIC)
    [notice] = operator.sql("SELECT count(*) FROM orders", "--strict", "-o", "json").json["notices"]
    assert "orders is read as a topic" in notice
    assert DEFINITIONS_TOPIC in notice
    assert DEFINITIONS_TOPIC in operator.sql("SELECT amount FROM orders", code=2).err
    assert DEFINITIONS_TOPIC in operator.sql("DESCRIBE orders").err
    assert operator.sql("SELECT count(*) FROM topic(orders)", "-o", "json").json["notices"] == []


def test_a_writer_whose_state_and_lag_are_hidden_is_called_unknown(operator) -> None:
    operator.apply(TOTALS)
    operator.report("TOTALS", "running")
    grant(operator, SERVICE_PRINCIPAL, "read", "--topic", "_logctl_sql_status")
    grant(operator, SERVICE_PRINCIPAL, "read", "--group", operator.query("TOTALS").group_id)
    assert "unknown lag" in operator.sql("SELECT * FROM totals", code=4).err
    assert "unknown state" in operator.sql("SELECT * FROM totals", "--strict", code=1).err
