"""`logctl stream` with real Kafka Streams applications, and beside kafka-streams-application-reset."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator
from typing import Any

import pytest
from support.clients.shop import PATIENCE_S, Shop, ShopJvm, logctl
from support.clients.tools import shared_tools
from support.command_runner import hold_to_schema, run_command
from support.dashboard import dashboard
from support.waiting import settles, wait_until


@pytest.fixture(scope="module")
def jvm(bootstrap: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShopJvm]:
    with ShopJvm(tmp_path_factory.mktemp("jvm")) as running:
        yield running
    shared_tools().close()


def described(bootstrap: str, application: str) -> dict[str, Any]:
    arguments = "stream", "describe", application, "-o", "json"
    done = logctl(bootstrap, *arguments)
    hold_to_schema(arguments, done, {})
    [item] = done.json["applications"]
    return item


def shown_tasks(item: dict[str, Any]) -> dict[str, dict[str, list[str]]]:
    return {
        f"{instance['client_id']}-{thread['name']}": {
            "active": thread["active_tasks"],
            "standby": thread["standby_tasks"],
        }
        for instance in item["instances"]
        for thread in instance["threads"]
    }


def topics(bootstrap: str, prefix: str) -> set[str]:
    names = logctl(bootstrap, "topic", "list", "-o", "name").out.split()
    return {name.removeprefix(prefix) for name in names if name.startswith(prefix)}


def commits(bootstrap: str, group: str) -> dict[tuple[str, int], int]:
    [found] = logctl(bootstrap, "group", "lag", group, "-o", "json").json["groups"]
    return {(row["topic"], row["partition"]): row["committed"] for row in found["partitions"]}


def run_to_the_end(bootstrap: str, jvm: ShopJvm, shop: Shop, application: str, config: dict[str, str]) -> None:
    """Start an instance, and wait until its commits have reached the end of each topic that it reads."""

    def is_done() -> bool:
        if not jvm.threads(application):
            return False
        lags = [row["lag"] for row in described(bootstrap, application)["topics"] if row["role"] != "changelog"]
        return set(lags) == {0}

    shop.flush()
    jvm.start(application, shop, application, config)
    wait_until(is_done, f"{application} to process its input", PATIENCE_S)


def test_instances_threads_and_tasks_are_those_that_the_application_reports(bootstrap, jvm):
    shop = Shop(bootstrap, "tasks.", "totals")
    config = {"num.standby.replicas": "1", "client.id": "left"}
    jvm.start("left", shop, "tasks", {**config, "num.stream.threads": "2"})
    jvm.start("right", shop, "tasks", {**config, "client.id": "right"})
    item = {}

    def agree() -> bool:
        reported = {**jvm.threads("left"), **jvm.threads("right")}
        has_standby = any(tasks["standby"] for tasks in reported.values())
        if len(reported) != 3 or not has_standby:
            return False
        # Kept, because a later description can fall into a follow-up rebalance, which hides the process ids.
        item.update(described(bootstrap, "tasks"))
        return shown_tasks(item) == reported

    wait_until(agree, "logctl to show the tasks of the instances", PATIENCE_S)
    assert (item["protocol"], item["instance_count"], item["thread_count"]) == ("classic", 2, 3)
    for instance, folder in zip(item["instances"], ("left", "right"), strict=True):
        assert instance["process_id"] in (jvm.folder / folder / "tasks" / "kafka-streams-process-metadata").read_text()
    assert "has active members" in logctl(bootstrap, "stream", "reset", "tasks", "-y", code=1).err
    jvm.stop("left")
    jvm.stop("right")


def test_a_reset_has_the_effect_of_apaches_tool_and_the_application_computes_again(bootstrap, jvm):
    shop = Shop(bootstrap, "shop.")
    shop.order(100)
    for application in ("ours", "theirs"):
        run_to_the_end(bootstrap, jvm, shop, application, {})
        jvm.stop(application)
    neighbour = Shop(bootstrap, "neighbour.", "totals")
    neighbour.order(50)
    run_to_the_end(bootstrap, jvm, neighbour, "ours-v2", {})
    item = described(bootstrap, "ours")
    assert item["input_topics"] == ["shop.customers", "shop.orders", "shop.payments"]
    assert {row["role"] for row in item["topics"]} == {"input", "changelog", "repartition", "subscription"}
    assert all(row["size_bytes"] for row in item["topics"] if row["role"] == "changelog")
    assert item["internal_topic_count"] == len(topics(bootstrap, "theirs-"))

    inputs = "--input-topics", "shop.orders,shop.payments,shop.customers"
    _apache_reset(bootstrap, "--application-id", "theirs", *inputs, "--force")
    done = logctl(bootstrap, "stream", "reset", "ours", "--force", "-y")
    assert "delete the local state of every instance" in done.err
    settles(lambda: topics(bootstrap, "theirs-"), set())
    assert topics(bootstrap, "ours-") == {"v2-totals-changelog", "v2-totals-repartition"}
    at_the_beginning = {(topic, number): 0 for topic in item["input_topics"] for number in (0, 1)}
    settles(lambda: (commits(bootstrap, "ours"), commits(bootstrap, "theirs")), (at_the_beginning, at_the_beginning))

    outputs = [f"shop.{name}" for name in ("totals", "windows", "paid", "regions")]
    logctl(bootstrap, "topic", "delete", *outputs, "-y")
    logctl(bootstrap, "topic", "create", *outputs)
    shutil.rmtree(jvm.folder / "ours")
    jvm.start("ours", shop, "ours")
    shop.check_output(lambda: jvm.threads("ours"))
    neighbour.order(10)
    neighbour.check_output(lambda: jvm.threads("ours-v2"))
    jvm.stop("ours")
    jvm.stop("ours-v2")


def _apache_reset(bootstrap: str, *arguments: str) -> None:
    done = shared_tools().run("StreamsResetter", "--bootstrap-server", bootstrap, *arguments)
    assert done.code == 0, done.stdout + done.stderr


def test_the_dashboard_shows_an_application_and_opens_its_reset(bootstrap, jvm):
    shop = Shop(bootstrap, "dash.", "totals")
    shop.order(50)
    run_to_the_end(bootstrap, jvm, shop, "a-dash", {})
    with dashboard(bootstrap, "streams") as dash:
        dash.wait_for("a-dash-totals-changelog")
        assert "StreamThread-1" in dash.wait_for("active tasks 0_0 0_1 1_0 1_1")
        jvm.stop("a-dash")
        logctl(bootstrap, "group", "remove-members", "a-dash", "--all", "-y")
        dash.wait_for("a-dash  Stopped")
        dash.press("R")
        dash.wait_for("logctl stream reset a-dash")
    logctl(bootstrap, "topic", "delete", "--matching", "a-dash-*", "-y")
    assert logctl(bootstrap, "stream", "list", "a-*", "-o", "name").out == "a-dash\n", "known by its commits alone"


@pytest.mark.on_both
def test_each_target_gives_the_offsets_of_apaches_tool(bootstrap, jvm, tmp_path):
    shop = Shop(bootstrap, "target.", "totals")
    shop.order(600)
    shop.flush()
    logctl(bootstrap, "topic", "create", "target.middle")
    run_command("record", "produce", "target.middle", "-b", bootstrap, stdin=b"a\nb\nc\n")
    logctl(bootstrap, "group", "reset", "by-us", "by-them", "--topic", "target.middle", "--to-earliest", "-y")
    (tmp_path / "offsets.csv").write_text("target.orders,0,7\ntarget.orders,1,9999\n")
    middle = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(shop.orders[300][-1] // 1000))
    seen = []
    for target in (
        ("--to-offset", "20"),
        ("--shift-by", "-5"),
        ("--to-datetime", middle),
        ("--from-file", str(tmp_path / "offsets.csv")),
        ("--by-duration", "P1D"),
        ("--to-latest",),
    ):
        arguments = "--input-topics", "target.orders", "--intermediate-topics", "target.middle", *target
        _apache_reset(bootstrap, "--application-id", "by-them", *arguments)
        logctl(
            bootstrap, "stream", "reset", "--application-id", "by-us", *arguments, "--allow", "offset-beyond-end", "-y"
        )
        seen.append(commits(bootstrap, "by-us"))
        assert seen[-1] == commits(bootstrap, "by-them"), target
    assert len({offsets["target.orders", 0] for offsets in seen}) == len(seen)
    assert seen[0]["target.middle", 0] == 3


@pytest.mark.on_both
def test_an_application_of_the_streams_protocol_has_standby_tasks_answers_queries_and_is_reset(bootstrap, jvm):
    """Nothing listens at the endpoints: Kafka Streams only passes them on."""
    shop = Shop(bootstrap, "modern.", "totals")
    shop.order(50)
    logctl(bootstrap, "config", "set", "--group", "modern", "streams.num.standby.replicas=1", "-y")
    config = {"group.protocol": "streams"}
    run_to_the_end(bootstrap, jvm, shop, "modern", {**config, "application.server": "127.0.0.1:1"})
    jvm.start("second", shop, "modern", {**config, "application.server": "127.0.0.1:2"})
    customer = shop.orders[0][1]
    total = str(sum(amount for _, buyer, _, amount, _ in shop.orders if buyer == customer))

    def both_answer() -> bool:
        places = [{"active": active, "standby": [3 - active], "total": total} for active in (1, 2)]
        return jvm.query("modern", customer) == jvm.query("second", customer) in places

    wait_until(both_answer, "the active task and its standby task to have the same total", PATIENCE_S)
    wait_until(
        lambda: shown_tasks(described(bootstrap, "modern")) == jvm.threads("modern") | jvm.threads("second"),
        "logctl to show the tasks of the instances",
        PATIENCE_S,
    )
    jvm.stop("modern")
    settles(lambda: jvm.query("second", customer), {"active": 2, "standby": [], "total": total}, PATIENCE_S)
    jvm.stop("second")
    [row] = logctl(bootstrap, "stream", "list", "mod*", "-o", "json").json["applications"]
    assert (row["state"], row["protocol"], row["internal_topic_count"]) == ("Stopped", "streams", 2)
    logctl(bootstrap, "stream", "reset", "modern", "-y")
    assert topics(bootstrap, "modern") == {".orders", ".totals"}
    settles(lambda: commits(bootstrap, "modern"), {("modern.orders", 0): 0, ("modern.orders", 1): 0})
