"""The findings of the health check `mirror` and their causes, from the records of a control topic."""

from __future__ import annotations

from logctl.admin.health.causes.evidence import Unexplained
from logctl.services.mirror.admin.health import findings_of_mirror, mirror_causes
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_records import account_entries
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.instance_status import InstanceStatus, MirrorProblem, PartitionStatus, status_records
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause

NOW_MS = 1_800_000_000_000
HOUR_MS = 3_600_000


def causes(*instances, retention_ms=None, items=()):
    records = {key: value for status in instances for key, value in status_records(status).items()}
    records |= account_entries(MirrorControl("old", {}), SourceAccount(items), NOW_MS)
    unexplained = Unexplained(findings_of_mirror(MirrorControl("old", records), retention_ms or {}, NOW_MS))
    found = list(mirror_causes(unexplained))
    assert not unexplained.findings
    return found


def titles(found):
    return [(cause["severity"], cause["title"]) for cause in found]


def test_a_mirror_that_keeps_up_has_no_finding_although_one_instance_has_died():
    partitions = {("orders", 0): PartitionStatus(10, NOW_MS, NOW_MS - 1000)}
    dead = InstanceStatus("b", NOW_MS - HOUR_MS, away="source")
    assert causes(InstanceStatus("a", NOW_MS, partitions=partitions), dead, retention_ms={"orders": HOUR_MS}) == []


def test_a_mirror_without_a_recent_report_is_not_running():
    [found] = causes(InstanceStatus("a", NOW_MS - HOUR_MS), InstanceStatus("b", NOW_MS - 2000, state="stopped"))
    assert (found["kind"], found["title"]) == ("mirror-stopped", "Mirror old is not running")
    assert found["detail"].startswith("no instance of the mirror is running; the mirror last reported its status 2")


def test_selected_data_that_is_left_behind_is_a_warning_unless_only_console_consumers_have_it():
    running = InstanceStatus("a", NOW_MS)
    topic = AccountItem(AccountKind.TOPIC, "_schemas", AccountReason.SERVICE_TOPIC, holds_data=True)
    group = AccountItem(AccountKind.GROUP, "console-consumer-7", AccountReason.RESERVED_NAME, holds_data=True)
    [found] = causes(running, items=(topic, group))
    assert (found["severity"], "_schemas" in found["detail"]) == ("warning", True)
    assert [remedy["command"] for remedy in found["remedies"]] == ["logctl mirror account old"]
    assert [cause["severity"] for cause in causes(running, items=(group,))] == ["info"]
    assert causes(running, items=(topic._replace(holds_data=False), topic._replace(reason=AccountReason.NOT_YET))) == []


def test_stops_are_merged_and_only_a_loss_can_be_accepted():
    resumed = CopyPosition(bytes(16), bytes(16), 9, 4)
    expired = PartitionStatus(stop=PartitionStop(StopCause.RECORDS_EXPIRED, "records expired", "check them", resumed))
    denied = PartitionStatus(stop=PartitionStop(StopCause.NOT_AUTHORIZED, "not authorized", "grant Read"))
    partitions = {("orders", 0): expired, ("orders", 2): expired, ("orders", 1): PartitionStatus(), ("pay", 0): denied}
    [found] = causes(InstanceStatus("a", NOW_MS, partitions=partitions))
    assert found["detail"] == "copying has stopped in topic orders (partitions 0, 2): records expired"
    assert found["effects"] == ["copying has stopped in topic pay (partition 0): not authorized"]
    commands = [remedy["command"] for remedy in found["remedies"]]
    assert commands == ["logctl mirror status old", "logctl mirror resume orders --mirror old"]


def test_a_delay_is_information_until_it_nears_the_retention():
    status = InstanceStatus("a", NOW_MS, partitions={("orders", 0): PartitionStatus(10, NOW_MS, NOW_MS - 3 * HOUR_MS)})
    behind = ("info", "Mirror old is behind")
    assert titles(causes(status, retention_ms={"orders": -1})) == [behind]
    assert titles(causes(status, retention_ms={"orders": 4 * HOUR_MS + 4})) == [behind]
    near = ("warning", "Mirror old may lose uncopied records")
    assert titles(causes(status, retention_ms={"orders": 4 * HOUR_MS})) == [near, behind]


def test_an_unreachable_source_and_the_problems_of_instances_are_reported_once():
    problems = (MirrorProblem("acls", "the source has no authorizer", "leave out --acls"),)
    away, problem = causes(*(InstanceStatus(name, NOW_MS, away="source", problems=problems) for name in "ab"))
    assert (away["detail"], away["effects"]) == ("an instance of the mirror cannot reach the source cluster", [])
    assert (problem["detail"], problem["hint"]) == ("acls: the source has no authorizer", "leave out --acls")
    assert not problem["effects"]
    assert away["name"] == "mirror-stopped mirror old waits for a cluster"
    assert problem["name"] == "service-problem mirror old has a problem"
