"""Kafka Streams applications on three nodes give exactly the computed results while nodes and their JVM are killed:
one application of each group protocol. STREAMS_KILLS sets the number of kills; they are 15 s apart."""

from __future__ import annotations

import os
import time
from functools import partial

import pytest
from support.clients.shop import NODE_SETTINGS, PATIENCE_S, Shop, ShopJvm, read_topic
from support.clusters.real_cluster import running_nodes
from support.command_runner import run_command
from support.waiting import wait_until

KILLS = int(os.environ.get("STREAMS_KILLS", "3"))
INTERVAL_S = 15.0
DOWN_S = 5.0
REPLICATED = {
    **NODE_SETTINGS,
    "default.replication.factor": "3",
    "min.insync.replicas": "2",
    "offsets.topic.replication.factor": "3",
    "transaction.state.log.replication.factor": "3",
    "transaction.state.log.min.isr": "2",
}
OPEN_TRANSACTIONS = {"commit.interval.ms": "500", "linger.ms": "5"}
"""With these settings nearly every kill meets a transaction that has written records."""
PROTOCOLS = {"shop": {"group.protocol": "streams"}, "totals": {}}
"""By application. The two groups are in one partition of the offsets topic, so they lose their coordinator together."""

pytestmark = pytest.mark.timeout(600 + 60 * KILLS)


def write_orders(shops: dict[str, Shop], end_s: float) -> None:
    """A hundred orders a second for each application, until this monotonic time."""
    while time.monotonic() < end_s:
        for shop in shops.values():
            shop.order(5)
        time.sleep(0.05)


def start_applications(jvm: ShopJvm, shops: dict[str, Shop]) -> None:
    for application, shop in shops.items():
        jvm.start(application, shop, application, OPEN_TRANSACTIONS | PROTOCOLS[application])


def check_outputs(jvm: ShopJvm, shops: dict[str, Shop]) -> None:
    for application, shop in shops.items():
        shop.check_output(partial(jvm.threads, application))


def test_the_result_is_exact_while_nodes_and_the_application_are_killed(tmp_path):
    """The victims take turns: a coordinator of transactions, the JVM, the coordinator of the groups, the JVM."""
    with running_nodes(tmp_path / "nodes", 3, REPLICATED) as nodes:
        bootstrap = ",".join(node.address for node in nodes.values())
        shops = {"shop": Shop(bootstrap, "shop."), "totals": Shop(bootstrap, "totals.", "totals")}
        jvm = ShopJvm(tmp_path / "application")
        try:
            start_applications(jvm, shops)
            for shop in shops.values():
                shop.order(100)
            check_outputs(jvm, shops)
            groups = _listed(bootstrap, "group")
            assert sorted(group["type"] for group in groups) == ["classic", "streams"]
            assert len({group["coordinator"] for group in groups}) == 1
            first_kill_s = time.monotonic() + 2.0
            for kill in range(KILLS):
                write_orders(shops, first_kill_s + kill * INTERVAL_S)
                for application in shops:
                    jvm.threads(application)
                if kill % 2:
                    jvm.kill()
                    jvm = ShopJvm(jvm.folder)
                    start_applications(jvm, shops)
                    write_orders(shops, time.monotonic() + DOWN_S)
                else:
                    node = nodes[_coordinator(bootstrap, "group" if kill % 4 else "txn")]
                    node.kill()
                    write_orders(shops, time.monotonic() + DOWN_S)
                    node.start()
            print(f"the kills took {time.monotonic() - first_kill_s:.0f} s")
            check_outputs(jvm, shops)
            for application, shop in shops.items():
                aborted = len(read_topic(bootstrap, shop.prefix + "totals", "read_uncommitted")) - len(shop.orders)
                print(f"{application}: {KILLS} kills, {len(shop.orders)} orders, {aborted} aborted totals")
                jvm.stop(application)
            wait_until(lambda: not _open_transactions(bootstrap), "every transaction to end", PATIENCE_S)
        finally:
            jvm.kill()
            print(jvm.log_tail)


def _coordinator(bootstrap: str, noun: str) -> int:
    return _listed(bootstrap, noun)[0]["coordinator"]


def _listed(bootstrap: str, noun: str) -> list[dict]:
    """A node that has just returned may still be loading its coordinators."""
    answers = []

    def is_complete() -> bool:
        answers.append(run_command(noun, "list", "-o", "json", "-b", bootstrap))
        return answers[-1].code == 0

    wait_until(is_complete, f"a complete {noun} list", PATIENCE_S)
    return answers[-1].json["groups" if noun == "group" else "transactions"]


def _open_transactions(bootstrap: str) -> list[str]:
    rows = _listed(bootstrap, "txn")
    return [row["name"] for row in rows if row["state"] not in ("Empty", "CompleteCommit", "CompleteAbort")]
