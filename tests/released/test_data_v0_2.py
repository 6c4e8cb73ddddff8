"""The current code opens the data of release 0.2; `v0.2/write_data.py` lists it."""

import json
import os

import pytest
from released.archives import differences, opened, unpack
from released.replay import VIEWS, replayed_rows
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.admin.contexts.inventory import inventory

RELEASE = "v0.2"
COMPACTED, SECURED = "127.0.0.1:9594", "127.0.0.1:9595"
pytestmark = [pytest.mark.integration, pytest.mark.xdist_group("released-data-v0.2")]


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    folder = tmp_path_factory.mktemp("files")
    unpack(RELEASE, folder)
    return folder


@pytest.fixture(scope="module")
def compacted(tmp_path_factory):
    with opened(RELEASE, tmp_path_factory.mktemp("compacted"), "compacted", COMPACTED) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    with opened(RELEASE, tmp_path_factory.mktemp("secured"), "secured", None) as cluster:
        yield cluster


def test_the_shipped_playbooks_load(files):
    paths = sorted((files / "playbooks").iterdir())
    assert len(paths) >= 16
    done = run_command("playbook", "lint", *map(str, paths))
    assert done.code == 0, done


def test_an_inventory_names_the_same_machines(files, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(files / "home" / "inventory" / "config"))
    _, hosts = inventory("prod")
    current = json.loads(json.dumps({name: host._asdict() for name, host in hosts.items()}))
    assert not list(differences(json.loads((files / "inventory.json").read_bytes()), current, "inventory"))


RENAMED_COLUMNS = {
    "SKEW": "LEADER-SKEW",  # the brokers also have a SIZE-SKEW
    "DIRTY": "UNCOMPACTED",  # it also counts the active segment, so 0% no longer misleads
}


@pytest.mark.parametrize("view", VIEWS)
def test_a_recording_replays_with_its_rows(files, view):
    rows = json.loads((files / "rows.json").read_bytes())[view]
    assert rows
    rows = [{RENAMED_COLUMNS.get(title, title): cell for title, cell in row.items()} for row in rows]
    for row in rows:
        if row.get("PATTERN-TYPE") == "prefixed":
            row["RESOURCE-NAME"] += "*"  # a narrow table leaves out the pattern type
    assert not list(differences(rows, replayed_rows(files / "secured.rec", view), view))


def test_a_compacted_folder_has_its_records_and_playbook_runs(compacted):
    assert not compacted.changed_answers()


def test_compaction_continues_at_the_checkpoint(compacted):
    [status] = compacted.json("compact", "status", "prices")["partitions"]
    records = compacted.before["records-prices"]
    assert status["first_dirty_offset"] == records[-2]["offset"]
    newest = {record["key"]: record for record in records}
    assert (len(records), len(newest), newest["25"]["value"]) == (32, 30, None)
    compacted("compact", "trigger", "prices", "--wait", "-y")
    lines = compacted("record", "consume", "prices", "-o", "json").splitlines()
    assert list(map(json.loads, lines)) == [record for record in records if record in newest.values()]


def test_an_interrupted_playbook_run_resumes_and_rolls_back(compacted):
    """The last step reads a parameter, a registered variable and the variable of a loop."""
    compacted("playbook", "resume", "last", "-y")
    [topic] = compacted.json("topic", "describe", "after-1")["topics"]
    assert len(topic["partitions"]) == 3
    compacted("playbook", "rollback", "last", "-y")
    assert compacted("topic", "list", "--exclude-internal", "-o", "name").split() == ["prices"]


def test_a_secured_folder_has_its_records_users_acls_and_quotas(secured):
    assert not secured.changed_answers()


def as_shop(secured, password, *arguments, stdin=b""):
    properties = (
        "security.protocol=SASL_SSL",
        f"ssl.ca.location={secured.folder}/secured/tls/ca.pem",
        "sasl.mechanism=SCRAM-SHA-512",
        "sasl.username=shop",
        "sasl.password=env:PASSWORD",
    )
    options = [word for setting in properties for word in ("-X", setting)]
    return run_command(*arguments, "-b", SECURED, *options, stdin=stdin, env=os.environ | {"PASSWORD": password})


def test_a_stored_password_and_stored_acls_are_enforced(secured):
    assert as_shop(secured, "secret", "topic", "list", "--exclude-internal", "-o", "name").out.split() == ["orders"]
    assert as_shop(secured, "wrong", "topic", "list").code == 8


def test_secured_nodes_replicate(secured):
    """The topic has min.insync.replicas=3."""
    done = as_shop(secured, "secret", "record", "produce", "orders", "--timeout", "60s", stdin=b"four\n")
    assert done.code == 0, done
    assert secured("record", "consume", "orders").split() == ["one", "two", "three", "four"]


def test_secured_nodes_serve_transactions_in_both_protocols(secured):
    def commit(value):
        options = "--transactional-id", "import", "--timeout", "60s"
        secured("record", "produce", "payments", *options, stdin=b"%s\n" % value * 3)

    secured("topic", "create", "payments", "--partitions", "3")
    commit(b"older")
    secured("cluster", "feature-upgrade", "transaction.version=2", "-y")
    commit(b"newer")
    expected = ["newer"] * 3 + ["older"] * 3
    wait_until(lambda: sorted(secured("record", "consume", "payments").split()) == expected, "the markers")
