"""The current code opens the data of release 0.8.0; `v0.8.0/write_data.py` lists it."""

import pytest
from released.archives import opened
from released.since_v0_3 import rows
from released.since_v0_7_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from support.shared.record_copies import read
from support.waiting import settles

DECLARED = "127.0.0.1:9626"


@pytest.fixture(scope="module")
def release():
    return "v0.8.0"


@pytest.fixture(scope="module")
def declared(release, tmp_path_factory):
    with opened(release, tmp_path_factory.mktemp("declared"), "declared", DECLARED) as cluster:
        yield cluster


def test_a_restarted_service_continues_a_query_with_the_state_that_the_query_took_over(declared):
    assert not declared.changed_answers()
    declared.spawn("service", "restart", "sql")
    declared("record", "produce", "sales", "-K", "=", stdin=b'north={"sold": 4}\n')
    settles(lambda: rows(declared, "SELECT shop, total FROM totals"), ["north,9"], 60)


def test_an_export_loads_with_its_exact_bytes(declared):
    declared("topic", "create", "loaded")
    declared("record", "produce", "loaded", "--csv", stdin=(declared.folder / "export.csv").read_bytes())
    loaded = [(record.key, record.value, record.headers) for record in read(DECLARED, "loaded")]
    assert loaded == [(b"\xff\0", b"=1+1", [("trace", b"a,b")]), (b"gone", None, None)]


def test_a_pruned_quota_is_drift_after_the_undo_and_one_command_prunes_a_deleted_file(declared):
    files = declared.folder / "infra"
    check = ("state", "plan", str(files), "--prune", "--fail-on-drift")
    assert declared.run(*check).code == 0
    declared("audit", "undo", declared("audit", "list", "--resource", "quota", "-o", "name").split()[-1], "-y")
    assert declared.run(*check).code == 3
    (files / "mail.yaml").unlink()
    declared("state", "apply", str(files), "--prune", "--on-drift", "keep", "--take-over", "mail", "-y")
    assert {"letters", "orders"}.intersection(declared("topic", "list", "-o", "name").split()) == {"orders"}
    assert "bob" in declared("quota", "list")
