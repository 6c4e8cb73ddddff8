"""The endpoints of a registry, a mirror and the SQL service on one cluster, beside the shell's figures."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clients.scrape import get, scrape
from support.clients.service_metrics import PATIENCE_S, assert_documented, wait_for_readiness
from support.clusters.data_folder import data_folder
from support.clusters.mirrors import ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.clusters.registry import avro_record
from support.clusters.registry_process import RegistryProcess
from support.clusters.sql_service import SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.command_runner import run_command
from support.generators.sql_oracle import CASES, START_MS, OracleEvent, random_events
from support.ports import free_port
from support.waiting import settles

from logctl import __version__

ORDERS = [event for event in random_events(3, 60) if event.topic == "orders"]


class MonitoredSite(NamedTuple):
    """The services run for the target. `endpoints`: the address of each service's metrics."""

    pair: ClusterPair
    registry: RegistryProcess
    endpoints: dict[str, str]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MonitoredSite]:
    folder = tmp_path_factory.mktemp("site")
    ports = {name: str(free_port()) for name in ("registry", "standby", "mirror", "sql")}
    options = {name: ("--metrics-port", port) for name, port in ports.items()}
    with cluster_pair(folder, SQL_NODE_SETTINGS) as pair, ExitStack() as stack:
        source, target = pair.source.address, pair.target.address
        pair.source.create("events", 2)
        stack.enter_context(MirrorProcess(folder / "mirror", source, target, "--mirror", "old", *options["mirror"]))
        stack.enter_context(SqlServiceProcess(folder / "sql", target, *options["sql"]))
        registry = stack.enter_context(RegistryProcess(folder, target, *options["registry"]))
        stack.enter_context(RegistryProcess(folder, target, *options["standby"]))
        endpoints = {name: f"127.0.0.1:{port}" for name, port in ports.items()}
        for address in endpoints.values():
            wait_for_readiness(address, 200)
        yield MonitoredSite(pair, registry, endpoints)


def wait_for_value(address: str, name: str, wanted: float | None, **labels: object) -> None:
    settles(lambda: scrape(address).value(name, **labels), wanted, PATIENCE_S)


def test_a_registry_and_its_standby_count_subjects_and_requests(site: MonitoredSite) -> None:
    client, address, standby = site.registry.client, site.endpoints["registry"], site.endpoints["standby"]
    for subject, schema in [("a", avro_record()), ("b", avro_record()), ("gone", avro_record(name="Other"))]:
        client.register(subject, schema)
    client.call("DELETE", "/subjects/gone")
    assert [client.send(method, "/subjects/none/versions").status for method in ("GET", "PATCH")] == [404, 405]
    listed = site.pair.target.logctl("schema", "list", "--registry", site.registry.url, "-o", "name").out.split()
    wait_for_value(standby, "logctl_registry_lag_offsets", 0)
    seen, of_standby = scrape(address), scrape(standby)
    for each in (seen, of_standby):
        counts = [each.value(f"logctl_registry_{name}") for name in ("subjects", "versions", "schemas")]
        assert counts == [len(listed), 2, 1]
        assert (each.value("logctl_service_ready"), each.value("logctl_registry_write_problem")) == (1, 0)
    assert {seen.value("logctl_registry_leader"), of_standby.value("logctl_registry_leader")} == {0, 1}
    requests = [("POST", 200), ("GET", 404), ("other", 405)]
    counts = [seen.value("logctl_registry_requests_total", method=method, status=status) for method, status in requests]
    assert counts == [3, 1, 1]
    assert seen.value("logctl_registry_request_duration_seconds_count", method="POST") == 3
    assert seen.value("logctl_service_info", kind="registry", name="registry", version=__version__) == 1
    assert_documented(seen, "Schema registry")


def test_a_mirror_counts_its_copies_and_the_lag_of_a_stopped_partition(site: MonitoredSite) -> None:
    pair, address = site.pair, site.endpoints["mirror"]
    pair.source.fill("events", 30, 0)
    wait_for_value(address, "logctl_mirror_records_total", 30, mirror="old")
    wait_for_value(address, "logctl_mirror_lag_seconds", 0, topic="events")
    seen = scrape(address)
    assert (seen.value("logctl_mirror_partitions"), seen.value("logctl_mirror_lag_offsets")) == (2, 0)
    assert seen.value("logctl_mirror_bytes_total") > 0
    assert seen.value("logctl_mirror_last_commit_timestamp_seconds") > seen.value("process_start_time_seconds")
    wait_for_value(address, "logctl_mirror_left_behind", 0, kind="group")
    assert_documented(seen, "Mirror")

    pair.target.fill("events", 1, 0)
    wait_for_value(address, "logctl_mirror_stopped_partitions", 1, topic="events")
    pair.source.fill("events", 7, 0)
    wait_for_value(address, "logctl_mirror_lag_offsets", 7, topic="events")
    # The endpoint has the stop before the mirror has written the report that the shell reads.
    settles(lambda: run_command("mirror", "status", "old", "-b", pair.target.address).code, 1, PATIENCE_S)
    status = pair.target.logctl("mirror", "status", "old", "-o", "json", code=1).json
    assert [(topic["lag"], topic["stopped"]) for topic in status["topics"]] == [(7, 1)]
    assert get(address, "/ready")[0] == 200


def test_a_query_has_the_figures_of_the_shell_until_it_is_terminated(site: MonitoredSite) -> None:
    topics, address = SqlTopics(site.pair.target.address), site.endpoints["sql"]
    topics.sql(CASES["filter"].create("filter") + CASES["retraction"].create("retraction"))
    topics.sql("CREATE STREAM held AS SELECT o.id, points FROM orders o JOIN cards c ON o.id = c.id;")
    query, other = topics.query("filter"), topics.query("retraction")
    topics.produce([*ORDERS, OracleEvent("orders", 0, START_MS, "bad", {"amount": "many"})])
    wait_for_value(address, "logctl_sql_query_read_records_total", len(ORDERS) + 1, query=query.id)
    unmatched = sum(order.value is not None for order in ORDERS)
    wait_for_value(address, "logctl_sql_query_unmatched_records_total", unmatched, query=topics.query("HELD").id)
    topics.sql(f"PAUSE {query.id};")
    topics.wait_for(query, state="paused")
    topics.produce(ORDERS)
    topics.wait_for(other, state="running")
    topics.logctl("topic", "delete", "customers", "--confirm", "customers")
    topics.admin.create("customers", 1, {})
    wait_for_value(address, "logctl_sql_query_state", 1, query=other.id, state="failed")

    [shown] = site.pair.target.logctl("query", "describe", query.id, "-o", "json").json["queries"]
    seen = scrape(address)
    names = {"lag": "lag_offsets", "read": "read_records_total", "written": "written_records_total"}
    values = {field: seen.value(f"logctl_sql_query_{name}", query=query.id) for field, name in names.items()}
    assert values == {field: shown[field] for field in names}
    assert shown["lag"] >= len(ORDERS) > shown["written"] > 0
    assert seen.value("logctl_sql_query_skipped_records_total", query=query.id, reason="unreadable") == 1
    states = seen.select("logctl_sql_query_state", query=query.id)
    assert [sample.labels["state"] for sample in states if sample.value] == ["paused"]
    assert seen.value("logctl_sql_query_failures_total", query=other.id) >= 1
    assert (seen.value("logctl_sql_leader"), seen.value("logctl_service_ready")) == (1, 1)
    assert not seen.select("logctl_sql_query_unmatched_records_total", query=query.id)
    assert_documented(seen, "SQL service")
    topics.sql(f"TERMINATE {query.id};")
    settles(lambda: query.id in scrape(address).text, False, PATIENCE_S)


def test_a_mirror_is_not_ready_and_has_no_lag_while_its_source_is_away(site: MonitoredSite) -> None:
    address = site.endpoints["mirror"]
    site.pair.source.node.kill()
    wait_for_readiness(address, 503, "the source cluster does not answer")
    assert scrape(address).select("logctl_mirror_lag_offsets") == []
    site.pair.source.node.start()
    wait_for_readiness(address, 200)


def test_the_lag_of_a_mirror_grows_while_its_target_hangs(tmp_path: Path) -> None:
    port = free_port()
    with cluster_pair(tmp_path) as pair:
        pair.source.create("first")
        pair.source.create("second")
        address, sides = f"127.0.0.1:{port}", (pair.source.address, pair.target.address)
        with MirrorProcess(tmp_path / "mirror", *sides, "--metrics-port", str(port)):
            wait_for_readiness(address, 200)
            wait_for_value(address, "logctl_mirror_lag_offsets", 0, topic="second")
            pair.target.node.pause()
            try:
                pair.source.fill("first", 1)
                wait_for_readiness(address, 503)
                pair.source.fill("second", 1000)
                assert scrape(address).value("logctl_mirror_lag_offsets", topic="second") in (1000, None)
                wait_for_value(address, "logctl_mirror_lag_offsets", 1000, topic="second")
                assert scrape(address).value("logctl_mirror_lag_seconds", topic="second") != 0
            finally:
                pair.target.node.resume()


def test_a_partition_without_a_leader_costs_only_the_lag_of_its_topic(site: MonitoredSite, tmp_path: Path) -> None:
    port = free_port()
    address = f"127.0.0.1:{port}"
    with data_folder(tmp_path / "source") as folder:
        folder.up("--nodes", 3)
        for topic, node_id in (("kept", "1"), ("solo", "3")):
            folder.admin("topic", "create", topic, "--replica-assignment", node_id)
        source = MirrorSide(f"127.0.0.1:{folder.port}")
        options = "--mirror", "three", "--metrics-port", str(port)
        with MirrorProcess(tmp_path / "mirror", source.address, site.pair.target.address, *options):
            wait_for_readiness(address, 200)
            wait_for_value(address, "logctl_mirror_lag_offsets", 0, topic="solo")
            folder.kill(3)
            wait_for_value(address, "logctl_mirror_lag_offsets", None, topic="solo")
            source.fill("kept", 7)
            wait_for_value(address, "logctl_mirror_records_total", 7)
            wait_for_value(address, "logctl_mirror_lag_offsets", 0, topic="kept")
            assert get(address, "/ready")[0] == 200


def test_services_are_healthy_but_not_ready_while_their_cluster_is_away(site: MonitoredSite) -> None:
    site.pair.target.node.kill()
    for address in site.endpoints.values():
        wait_for_readiness(address, 503, "cannot use its cluster")
        assert get(address, "/health") == (200, "ok\n")
    seen = scrape(site.endpoints["registry"])
    assert (seen.value("logctl_service_ready"), seen.value("logctl_service_cluster_reachable")) == (0, 0)
    assert seen.value("logctl_registry_lag_offsets") is None
    assert seen.value("logctl_service_scrape_errors_total") >= 1
    assert seen.value("logctl_registry_subjects") is not None
    site.pair.target.node.start()
    for address in site.endpoints.values():
        wait_for_readiness(address, 200)
