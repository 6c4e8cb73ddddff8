"""Tests of the data that `writer_v0_3.py` lists, which the archives of later releases also have.

A release's test module imports everything from here, and defines the fixture `release`. The archives have the same
ports, so these modules run in one worker. The tests import only names of logctl that the manual shows.
"""

import json
import shutil
import socket

import pytest
from confluent_kafka import Consumer, TopicPartition
from released.archives import differences, opened, released_program, unpack
from released.clients import TIMEOUT_S, ask_registry, begin_with, series, transactional_producer, values
from support.waiting import settles, wait_until

from logctl.admin.contexts.inventory import inventory

SOURCE, TARGET = "127.0.0.1:9600", "127.0.0.1:9601"
REGISTRY_PORT, EXPORTER_PORT, MIRROR_METRICS_PORT, SPARE_PORT = 9602, 9603, 9604, 9605
METRICS_PORTS = {"node": 9610, "registry": 9609, "sql": 9606, "exporter": EXPORTER_PORT}
ARCHIVED = [f"{number:0600}" for number in range(6)]
"""The values of the tiered topic, each in a transaction of its own. The third was aborted."""
pytestmark = [pytest.mark.integration, pytest.mark.xdist_group("released-data-since-v0.3")]


@pytest.fixture(scope="module")
def source(release, tmp_path_factory):
    """Runs the node and the services that the folder remembers. `registry`: the answers before any change."""
    with opened(release, tmp_path_factory.mktemp("source"), "source", SOURCE) as cluster:
        cluster.registry = {path: ask_registry(REGISTRY_PORT, path) for path in stored(cluster, "registry.json")}
        yield cluster


@pytest.fixture(scope="module")
def target(release, tmp_path_factory):
    with opened(release, tmp_path_factory.mktemp("target"), "target", TARGET) as cluster:
        yield cluster


def stored(cluster, name):
    return json.loads((cluster.folder / name).read_bytes())


def undo(cluster, change):
    cluster("audit", "undo", stored(cluster, "journal.json")[change], "-y")


def carry_out(cluster, plan, *command):
    cluster(*command, "--plan", str(cluster.folder / "plans" / f"{plan}.json"), "-y")


def committed_offset(address, group, topic):
    consumer = Consumer({"bootstrap.servers": address, "group.id": group})
    try:
        return consumer.committed([TopicPartition(topic, 0)], TIMEOUT_S)[0].offset
    finally:
        consumer.close()


def missing_series(cluster, port):
    """Returns the metrics, types and labels that the release served on this port, and that are absent now."""
    return set(stored(cluster, "series.json")[str(port)]) - series(port)


@pytest.mark.parametrize("name", ["source", "target"])
def test_commands_print_what_the_release_printed(request, name):
    cluster = request.getfixturevalue(name)
    assert cluster.released()
    assert not cluster.changed_answers()


# -- transactions ------------------------------------------------------------------------------------------------------


def test_an_open_transaction_holds_readers_back_until_its_successor_aborts_it(source):
    committed = ["committed 1", "committed 2"]
    written = [*committed, "aborted 1", "aborted 2", "open 1", "open 2", "plain"]
    assert values(SOURCE, "payments", "read_uncommitted") == written
    assert values(SOURCE, "payments") == committed
    producer = transactional_producer(SOURCE, "open")
    begin_with(producer, "payments", "successor")
    producer.commit_transaction(TIMEOUT_S)
    settles(lambda: values(SOURCE, "payments"), [*committed, "plain", "successor"])
    assert committed_offset(SOURCE, "ledger", "clicks") == 1, "the aborted transactions sent the offsets 2 and 3"


@pytest.mark.parametrize("name", ["committed", "aborted"])
def test_a_transactional_id_keeps_its_producer_id(source, name):
    [before] = [one for one in source.released()["transactions"]["document"]["transactions"] if one["name"] == name]
    transactional_producer(SOURCE, name)
    [now] = source.json("txn", "describe", name)["transactions"]
    assert (now["producer_id"], now["producer_epoch"]) == (before["producer_id"], before["producer_epoch"] + 1)


def test_a_plan_file_terminates_a_transaction(source):
    assert values(SOURCE, "blocked") == []
    carry_out(source, "txn-terminate", "txn", "terminate")
    settles(lambda: values(SOURCE, "blocked"), ["plain"])


# -- schemas -----------------------------------------------------------------------------------------------------------


def test_the_registry_answers_as_the_release_did(source):
    assert not list(differences(stored(source, "registry.json"), source.registry, ""))


@pytest.mark.parametrize("subject", ["order", "bill", "person"])
def test_a_stored_schema_with_a_reference_keeps_its_id_when_it_is_registered_again(source, subject):
    version = stored(source, "registry.json")[f"/subjects/{subject}/versions/latest"]["body"]
    schema = {name: version[name] for name in ("schema", "schemaType", "references") if name in version}
    assert schema["references"]
    assert ask_registry(REGISTRY_PORT, f"/subjects/{subject}/versions", schema)["body"]["id"] == version["id"]


def test_a_new_schema_gets_an_id_that_was_never_used(source):
    """The release gave out eleven ids, and one of them was deleted permanently."""
    assert ask_registry(REGISTRY_PORT, "/subjects/fresh/versions", {"schema": '"bytes"'})["body"]["id"] > 11


@pytest.mark.parametrize(
    ("change", "path", "status"),
    [
        ("schema register", "/subjects/mistake/versions", 404),
        ("schema delete", "/subjects/deleted/versions", 200),
        ("schema compatibility", "/config/strict", 404),
        ("schema mode", "/mode/frozen", 404),
    ],
)
def test_a_change_of_the_registry_is_undone(source, change, path, status):
    assert ask_registry(REGISTRY_PORT, path)["status"] != status
    undo(source, change)
    assert ask_registry(REGISTRY_PORT, path)["status"] == status


@pytest.mark.parametrize(
    ("verb", "path", "body"),
    [
        ("register", "/subjects/new/versions", [1]),
        ("delete", "/subjects/unwanted/versions", 40401),
        ("compatibility", "/config/loose", {"compatibilityLevel": "NONE"}),
        ("mode", "/mode/thawed", {"mode": "READONLY"}),
    ],
)
def test_a_plan_file_changes_the_registry(source, verb, path, body):
    carry_out(source, f"schema-{verb}", "schema", verb)
    assert ask_registry(REGISTRY_PORT, path)["body"] == body


# -- SQL ---------------------------------------------------------------------------------------------------------------


def rows(cluster, query):
    return cluster("sql", query, "--no-strict", "-o", "csv").split()[1:]


def described(cluster, query):
    return cluster.json("query", "describe", query)["queries"][0]


def lose_state(cluster, query):
    """Deletes the state folder of a query that has been asked to pause."""
    settles(
        lambda: (described(cluster, query)["state"], bool(described(cluster, query)["instance"])), ("paused", True), 60
    )
    [folder] = cluster.folder.glob(f"source/sql/*/*/query-{described(cluster, query)['name']}")
    shutil.rmtree(folder)


def test_sums_and_windows_go_on_from_their_state_and_get_a_changelog(source):
    """The input was trimmed, so no rebuild can find alice's 42, or her 12 in the open window."""
    sales = (("alice", 1, 90_000), ("bob", 100, 130_000))
    lines = [json.dumps({"customer": name, "amount": amount, "placed": placed}) for name, amount, placed in sales]
    source("record", "produce", "sales", stdin="\n".join(lines).encode())
    settles(lambda: rows(source, "SELECT customer, total FROM totals ORDER BY 1"), ["alice,43", "bob,105"], 60)
    windows = "SELECT windowstart, customer, total FROM per_minute ORDER BY 1, 2"
    settles(lambda: rows(source, windows), ["0,alice,30", "0,bob,5", "60000,alice,13"], 60)
    assert len(values(SOURCE, "PER_MINUTE")) == 3, "no window is written twice"

    settles(lambda: described(source, "totals")["is_state_saved"], True, 60)
    source("query", "pause", "totals", "-y")
    lose_state(source, "totals")
    source(
        "record", "produce", "sales", stdin=json.dumps({"customer": "alice", "amount": 7, "placed": 130_000}).encode()
    )
    source("query", "resume", "totals", "-y")
    settles(lambda: rows(source, "SELECT customer, total FROM totals ORDER BY 1"), ["alice,50", "bob,105"], 60)


def test_a_paused_query_that_has_lost_its_state_is_rebuilt_when_the_pause_is_undone(source):
    lose_state(source, "views")
    source("record", "produce", "clicks", stdin=b'{"page": "home"}\n')
    undo(source, "query pause")
    settles(lambda: rows(source, "SELECT page, total FROM views"), ["home,3"], 60)


def test_a_definition_is_undone(source):
    assert "SPARE" in source("sql", "SHOW STREAMS")
    undo(source, "sql")
    assert "SPARE" not in source("sql", "SHOW STREAMS")


def test_a_plan_file_starts_a_query(source):
    carry_out(source, "sql", "sql")
    settles(lambda: rows(source, "SELECT page FROM planned LIMIT 2"), ["home", "home"], 60)


# -- tiered storage ----------------------------------------------------------------------------------------------------


def tiers(cluster):
    return {tier["topic"]: tier for tier in cluster.json("tier", "status")["tiers"]}


def test_the_node_serves_records_that_are_only_in_the_store(source):
    assert values(SOURCE, "archive", "read_uncommitted") == ARCHIVED
    assert values(SOURCE, "archive") == ARCHIVED[:2] + ARCHIVED[3:]
    assert tiers(source)["archive"]["remote_only_records"] == 10


def test_the_objects_are_verified_and_restored(source):
    source("tier", "verify", "archive", "--read-all")
    source("tier", "restore", "archive", "--tier", str(source.folder / "store"), "--as", "restored", "-y")
    assert values(SOURCE, "restored") == ARCHIVED[:2] + ARCHIVED[3:5]


def test_tiering_is_undone_and_a_plan_file_enables_it(source):
    assert tiers(source)["tiered"]["uploads"]
    undo(source, "tier enable")
    carry_out(source, "tier-enable", "tier", "enable")
    now = tiers(source)
    assert not now["tiered"]["uploads"]
    assert (now["untiered"]["uploads"], now["untiered"]["local_retention_ms"]) == (True, 3_600_000)


# -- mirror ------------------------------------------------------------------------------------------------------------


def test_a_mirror_goes_on_and_fails_over(source, target):
    """The copy begins at order 10. Order 35 has offset 37 on the source, behind an aborted record and its marker."""
    assert committed_offset(TARGET, "billing", "orders") == 15
    source("record", "produce", "orders", stdin=b"order 40\norder 41\n")
    source("group", "reset", "billing", "--topic", "orders", "--to-offset", "37", "-y")
    mirror = ("mirror", "run", "--from", "source", "--to", "target", "--topic", "orders")
    target.spawn(*mirror, "--detach", "--name", "copier", "--metrics-port", str(MIRROR_METRICS_PORT))
    try:
        settles(lambda: values(TARGET, "orders"), [f"order {number}" for number in range(10, 42)], 60)
        settles(lambda: missing_series(target, MIRROR_METRICS_PORT), set())
        target("mirror", "verify", "--to", "target", "--strict")
        target("mirror", "failover", "--to", "target", "--quiet-period", "100ms", "-y")
    finally:
        target.run("service", "stop", "copier")
    assert target("record", "consume", "orders", "--group", "billing", "--max-messages", "1") == "order 35\n"


# -- services ----------------------------------------------------------------------------------------------------------


def services(cluster):
    return {one["name"]: (one["kind"], one["state"], one["url"]) for one in cluster.json("service", "list")["services"]}


def test_up_starts_the_services_that_the_folder_remembers(source):
    assert services(source) == {
        "registry": ("registry", "running", f"http://127.0.0.1:{REGISTRY_PORT}"),
        "sql": ("sql", "running", None),
        "metrics": ("metrics", "running", f"http://127.0.0.1:{EXPORTER_PORT}"),
    }


@pytest.mark.parametrize("name", METRICS_PORTS)
def test_metrics_keep_their_names_types_and_labels(source, name):
    settles(lambda: missing_series(source, METRICS_PORTS[name]), set(), 60)


def test_a_service_that_died_is_listed_and_removed(target):
    assert services(target)["killed"][:2] == ("metrics", "died")
    target("service", "stop", "killed")
    assert "killed" not in services(target)


def test_a_service_that_the_release_runs_is_listed_and_stopped(release, target, tmp_path):
    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", SPARE_PORT)) == 0

    command = ("registry", "run", "-b", TARGET, "--detach", "--name", "older", "--port", str(SPARE_PORT))
    target.spawn(*command, **released_program(release, tmp_path))
    try:
        assert services(target)["older"] == ("registry", "running", f"http://127.0.0.1:{SPARE_PORT}")
        assert target.json("schema", "list")["subjects"] == [], "commands find the registry without an option"
    finally:
        target("service", "stop", "older")
    wait_until(lambda: not listens(), "the end of the registry")
    assert "older" not in services(target)


# -- inventories -------------------------------------------------------------------------------------------------------


def test_an_inventory_names_the_same_machines(release, tmp_path, monkeypatch):
    unpack(release, tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "home" / "inventory" / "config"))
    _, hosts = inventory("prod")
    current = json.loads(json.dumps({name: host._asdict() for name, host in hosts.items()}))
    assert not list(differences(json.loads((tmp_path / "inventory.json").read_bytes()), current, "inventory"))
