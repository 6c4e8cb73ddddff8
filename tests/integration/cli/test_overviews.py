"""The tables that differ on a terminal, and everyday command lines of other tools."""

import json
from contextlib import closing
from functools import partial

import pytest
from confluent_kafka import Consumer
from support.allowances import FIRST_ACL, LAST_ACL
from support.clients.committed import Committed
from support.clusters.node import running_node
from support.fixtures.cli import make_topic, run_in_process
from support.waiting import wait_until

from logctl.common.errors import DeadlineExceeded

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}


def on_terminal(logctl, line):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("support.command_runner._Kept.isatty", lambda stream: True)
        patch.setattr("logctl.cli.shell.output.terminal_width", lambda: 120)
        result = logctl(*line.split())
    assert result.code == 0, result.err
    return result


def rows(result):
    return [line.split() for line in result.out.splitlines()]


def make_groups(logctl, bootstrap, name):
    """Create the topic, and the groups NAME-a with a lag of 2 and NAME-b with a lag of 10."""
    make_topic(logctl, name)
    logctl("record", "produce", name, stdin="x\n" * 12)
    Committed(bootstrap, f"{name}-a").put(name, {0: 10})
    Committed(bootstrap, f"{name}-b").put(name, {0: 2})


def test_a_terminal_has_the_lag_of_groups_and_a_pipe_only_on_request(logctl, bootstrap, name):
    make_groups(logctl, bootstrap, name)
    settings = {"bootstrap.servers": bootstrap, "group.id": f"{name}-a", "enable.auto.commit": False}
    with closing(Consumer(settings)) as consumer:
        consumer.subscribe([name])
        wait_until(lambda: consumer.poll(0.1) is None and consumer.assignment(), "the partition")
        listed = rows(on_terminal(logctl, f"group list {name}-* --sort -lag"))
        running = rows(on_terminal(logctl, f"group describe {name}-a"))
    assert [row[3:] for row in listed] == [["MEMBERS", "LAG", "TOPICS"], ["0", "10", name], ["1", "2", name]]
    assert [name, "0", "10", "12", "2"] in [row[:5] for row in running]
    assert running[-1][-1] == f"{name}(0)"
    assert rows(on_terminal(logctl, f"group describe {name}-b"))[-1][:5] == [name, "0", "2", "12", "10"]

    assert rows(logctl("group", "list", f"{name}-b"))[0] == ["NAME", "TYPE", "STATE"]
    assert rows(logctl("group", "list", f"{name}-b", "--columns", "lag")) == [["LAG"], ["10"]]
    for line in (f"group list {name}-b -o json", f"group describe {name}-b --no-headers"):
        assert on_terminal(logctl, line).out == logctl(*line.split()).out


def test_a_lag_that_cannot_be_read_is_a_warning(logctl, bootstrap, name, monkeypatch):
    def time_out(*arguments):
        raise DeadlineExceeded("no answer")

    make_groups(logctl, bootstrap, name)
    monkeypatch.setattr("logctl.admin.groups.lag_reading.edges", time_out)
    for verb in ("list", "describe"):
        result = on_terminal(logctl, f"group {verb} {name}-a")
        assert "Empty" in result.out
        assert result.err == "warning: the lag could not be read: no answer\n"


def test_a_denied_group_is_listed_with_an_unknown_lag(tmp_path):
    with running_node(tmp_path / "node", AUTHORIZER) as node:
        logctl = partial(run_in_process, bootstrap=node.address)
        make_groups(logctl, node.address, "shop")
        granted = logctl(
            "acl", "grant", FIRST_ACL, "--principal", "User:ann", "--group", "shop-a", "--operation", "read", "-y"
        )
        assert granted.code == 0, granted.err
        result = on_terminal(logctl, "group list")
    assert [row[4] for row in rows(result)] == ["LAG", "-", "10"]
    assert "shop-a" in result.err


def test_compaction_has_a_row_for_each_topic_and_partitions_on_request(logctl, engine, name):
    make_topic(logctl, name, "--partitions", "3", "-c", "cleanup.policy=compact")
    for partition in "01":
        logctl("record", "produce", name, "-K", ":", "--partition", partition, stdin="key:value\n")
    size = sum(int(row[0]) for row in rows(logctl("compact", "status", name, "--columns", "size", "--no-headers")))
    [_, topic] = rows(on_terminal(logctl, f"compact status {name}"))
    state = "held (2)" if engine == "logctl" else "unknown"
    assert " ".join(topic).startswith(f"{name} 3 {state} {size} B ")
    for option in ("--partitions", "--replicas", "--sort broker", "--columns partition,state"):
        shown = rows(on_terminal(logctl, f"compact status {name} {option}"))
        assert [row[0] for row in shown[1:]] == [f"{name}:{number}" for number in range(3)]


def test_settings_have_units_and_an_empty_search_has_a_sentence(logctl, name):
    make_topic(logctl, name, "-c", "retention.ms=1d")
    assert "86400000 (1 d)" in on_terminal(logctl, f"config list --topic {name}").out
    assert "(1 d)" not in logctl("config", "list", "--topic", name).out
    assert on_terminal(logctl, f"config get --topic {name} retention.ms").out == "86400000\n"
    assert on_terminal(logctl, f"txn find-hanging {name}")[1:] == ("", "no hanging transaction was found\n")


def test_another_spelling_of_an_option_replaces_its_default(tmp_path):
    with running_node(tmp_path / "node", AUTHORIZER) as node:
        logctl = partial(run_in_process, bootstrap=node.address)
        rule = (
            "--allow-principal",
            "ann",
            "--topic",
            "a,b",
            "--operation",
            "read",
            "--resource-pattern-type",
            "prefixed",
        )
        for verb, count in (("create", 2), ("delete", 0)):
            assert logctl("acl", verb, *rule, "-y", FIRST_ACL, LAST_ACL).code == 0
            assert len(rows(logctl("acl", "list", "--pattern", "prefixed", "--no-headers"))) == count


def test_the_lag_of_a_user_with_hidden_topics_is_called_a_part(tmp_path):
    with running_node(tmp_path / "node", AUTHORIZER) as node:
        logctl = partial(run_in_process, bootstrap=node.address)
        make_groups(logctl, node.address, "shop")
        assert on_terminal(logctl, "group list").err == ""
        assert json.loads(logctl("group", "lag", "-o", "json").out)["topics_may_be_hidden"] is False
        assert (
            logctl(
                "acl", "grant", FIRST_ACL, "--principal", "User:ann", "--topic", "*", "--operation", "read", "-y"
            ).code
            == 0
        )
        assert "only the topics that this user may describe" in on_terminal(logctl, "group list").err
        assert "only the topics that this user may describe" in logctl("group", "lag", "--summary").err
        answer = logctl("group", "lag", "-o", "json")
        document = json.loads(answer.out)
        assert (answer.code, document["complete"], document["topics_may_be_hidden"]) == (0, True, True)


def test_a_setting_of_all_brokers_needs_no_common_default(logctl):
    assert on_terminal(logctl, "cluster config get num.io.threads").out == "8\n"
