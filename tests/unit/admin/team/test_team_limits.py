"""The rights of a team's members, the journal's retention, replaced moves, and the locks on a cluster."""

from types import SimpleNamespace

import pytest

from logctl.admin.acls.rules import PrincipalsAndHosts
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.cluster_lock import only_restart_on, only_run_on
from logctl.admin.journal.team_topics import JOURNAL_TOPIC, LEASE_PREFIX, STATE_TOPIC
from logctl.admin.restoring.target import restored_resource
from logctl.admin.team.closing import supersedes
from logctl.admin.team.rights import team_acls
from logctl.admin.team.sharing import parse_retention_ms
from logctl.common.errors import Declined, UsageError


@pytest.mark.parametrize(
    ("read_only", "written", "on_leases"), [(True, set(), "describe"), (False, {JOURNAL_TOPIC, STATE_TOPIC}, "read")]
)
def test_no_member_writes_the_rules_and_a_watcher_takes_no_lease(read_only, written, on_leases):
    acls = team_acls(PrincipalsAndHosts(("User:ann",)), read_only=read_only)
    assert {acl.resource_name for acl in acls if acl.operation == "write"} == written
    assert {acl.operation for acl in acls if acl.resource_type == "group"} == {on_leases}
    assert {acl.resource_name for acl in acls if acl.pattern_type == "prefixed"} == {LEASE_PREFIX}


def test_the_journal_is_kept_for_at_least_an_hour():
    assert [*map(parse_retention_ms, ("1h", "forever"))] == [3_600_000, -1]
    with pytest.raises(UsageError):
        parse_retention_ms("59min")


@pytest.mark.parametrize(
    ("earlier", "later", "name", "expected"),
    [
        ("replicas", "replicas", "a:0", True),
        ("replicas", "move", "a:0", True),
        ("replicas", "replicas", "a:1", False),
        ("replicas", "log", "a:0", False),
        ("log", "replicas", "a:0", False),
    ],
)
def test_only_a_move_of_the_same_partition_replaces_a_move(earlier, later, name, expected):
    record = SimpleNamespace(document={"changes": [{"kind": earlier, "name": "a:0"}], "steps": []}, done=set())
    assert supersedes(Plan("", (Change(Resource(later, name), {}, {}),)), record) == expected


@pytest.mark.parametrize(
    ("restored", "done", "expected"),
    [("ab", {2}, True), ("b", {0, 2}, True), ("b", {2}, False), ("ab", set(), False), ("", {0, 1, 2}, False)],
)
def test_a_restore_replaces_a_restore_if_it_leaves_no_step_open(restored, done, expected):
    resources = restored_resource("a"), restored_resource("b"), Resource("acl", "a")
    steps = [{"about": [resource._asdict()]} for resource in resources]
    record = SimpleNamespace(document={"changes": [], "steps": steps}, done=done)
    later = Plan("", tuple(Change(restored_resource(name), None, {}) for name in restored))
    assert supersedes(later, record) == expected


def test_a_cluster_has_one_run_and_one_restart_at_a_time(tmp_path):
    with only_run_on("a", tmp_path, "ann"), only_restart_on("a", tmp_path, 1), only_restart_on("b", tmp_path, 1):
        for second in only_run_on("a", tmp_path, "bob"), only_restart_on("a", tmp_path, 2):
            with pytest.raises(Declined), second:
                pass
