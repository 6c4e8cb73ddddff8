"""Groups and their members as front ends list them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.groups.expiry_listing import EXPIRY_COLUMNS, ExpiryField, expiry_clauses, expiry_item
from logctl.admin.listings.cells import places_text
from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
    from logctl.admin.groups.offset_expiry import OffsetExpiry
    from logctl.admin.groups.streams_status import TopologyStatus
    from logctl.client.admin.group_kinds import Group, Member
    from logctl.client.admin.groups import GroupOverview


class ListedGroup(TypedDict):
    name: str
    type: Annotated[str | None, "the group's type: classic, consumer, share or streams; null: not reported"]
    state: Annotated[str | None, "the group's state, such as Stable or Empty; null: not reported"]
    protocol_type: str
    coordinator: Annotated[int, "broker id of the group coordinator"]


class Coordinator(TypedDict):
    id: int
    address: str


class GroupStatus(TypedDict):
    code: Annotated[
        str, "missing-source-topics, incorrectly-partitioned-topics, missing-internal-topics or stale-topology"
    ]
    detail: str
    topics: list[str]
    remedy: str


class MemberTasks(TypedDict):
    process_id: str
    endpoint: Annotated[str | None, "the host and port at which the process answers interactive queries"]
    active: Annotated[list[str], "the tasks that the member runs, as SUBTOPOLOGY_PARTITION"]
    standby: list[str]
    warmup: list[str]


class DescribedMember(TypedDict):
    member: Annotated[str, "the member's id within the group"]
    instance: Annotated[str | None, "group.instance.id of a static member"]
    type: str
    client_id: str
    host: str
    epoch: Annotated[int | None, "the member epoch; null in classic groups"]
    assignment: Annotated[dict[str, list[int]] | None, "the member's assigned partitions by topic; null: not reported"]
    target: Annotated[
        dict[str, list[int]] | None,
        "the partitions, by topic, that the group member is to own after the rebalance; null: not reported",
    ]
    subscribed: Annotated[
        list[str], "the member's subscribed topics and /regular expressions/; empty in classic groups"
    ]
    tasks: Annotated[MemberTasks | None, "the member's tasks in a streams group; null in other groups"]


class DescribedGroup(TypedDict):
    name: str
    type: str
    state: str
    protocol_type: str
    assignor: str | None
    coordinator: Coordinator
    epoch: Annotated[int | None, "group epoch; null in classic groups"]
    assignment_epoch: Annotated[int | None, "the group epoch that the target assignment was computed for"]
    offsets_expiry: ExpiryField
    statuses: Annotated[list[GroupStatus], "the faults of a streams group's topics and topology"]
    members: list[DescribedMember]


class MemberOfGroup(DescribedMember):
    name: Annotated[str, "the group member's id; the same value as the output field `member`"]
    group: str


LISTED = Listing(
    "groups",
    ListedGroup,
    (
        plain("NAME", "name"),
        plain("TYPE", "type"),
        plain("STATE", "state"),
        plain("PROTOCOL", "protocol_type", wide=True),
        plain("COORDINATOR", "coordinator", number=True, wide=True),
    ),
    also=OfCluster,
)


_MEMBER_COLUMNS = (
    plain("MEMBER", "member"),
    plain("INSTANCE", "instance", wide=True),
    plain("CLIENT-ID", "client_id"),
    plain("HOST", "host", spare=USEFUL),
    plain("EPOCH", "epoch", number=True, wide=True),
    Column("PARTITIONS", lambda member: _count(member["assignment"]), number=True),
    Column("ASSIGNMENT", lambda member: places_text(member["assignment"]), prose=True),
    Column("TARGET", lambda member: places_text(member["target"]), wide=True, prose=True),
    plain("SUBSCRIBED", "subscribed", wide=True, prose=True),
    plain("MEMBER-TYPE", "type", wide=True),
)


def _tasks(title: str, role: str) -> Column:
    def cell(member: Mapping[str, Any]) -> str | None:
        return ",".join((member.get("tasks") or {}).get(role, ())) or None

    return Column(title, cell, wide=True, prose=True)


_TASK_COLUMNS = (
    _tasks("ACTIVE-TASKS", "active"),
    _tasks("STANDBY-TASKS", "standby"),
    _tasks("WARMUP-TASKS", "warmup"),
    Column("PROCESS-ID", lambda member: (member.get("tasks") or {}).get("process_id"), wide=True),
    Column("ENDPOINT", lambda member: (member.get("tasks") or {}).get("endpoint"), wide=True),
)


def with_tasks(columns: Sequence[Column]) -> list[Column]:
    """Return the columns for members of streams groups, whose plain table has tasks in place of partitions."""
    is_wide = {"PARTITIONS": True, "ASSIGNMENT": True, "ACTIVE-TASKS": False, "STANDBY-TASKS": False}
    return [column._replace(wide=is_wide.get(column.title, column.wide)) for column in columns]


def member_columns(group: Mapping[str, Any]) -> Sequence[Column]:
    """Return the columns that apply to the members of a described group."""
    return with_tasks((*_MEMBER_COLUMNS, *_TASK_COLUMNS)) if group["type"] == "streams" else _MEMBER_COLUMNS


_OF_STREAMS_MEMBERS = [column for column in with_tasks((*_MEMBER_COLUMNS, *_TASK_COLUMNS)) if not column.wide]

DESCRIBED = Listing(
    "groups",
    DescribedGroup,
    _MEMBER_COLUMNS,
    Nested(
        "members",
        "GROUP",
        lambda item: group_headline(item),
        (
            plain("TYPE", "type"),
            plain("STATE", "state"),
            plain("PROTOCOL", "protocol_type"),
            plain("ASSIGNOR", "assignor"),
            plain("GROUP-EPOCH", "epoch"),
            plain("ASSIGNMENT-EPOCH", "assignment_epoch"),
            Column("COORDINATOR", lambda group: group["coordinator"]["id"]),
            Column("COORDINATOR-ADDRESS", lambda group: group["coordinator"]["address"]),
            Column("STATUSES", lambda group: ",".join(status["code"] for status in group["statuses"]) or None),
        ),
        last_columns=_TASK_COLUMNS,
        details=lambda group: "".join(f"{clause}\n" for clause in expiry_clauses(group)),
        last_item_columns=EXPIRY_COLUMNS,
        plain_columns=lambda group: _OF_STREAMS_MEMBERS if group["type"] == "streams" else None,
    ),
    OfCluster,
)


MEMBERS = Listing("members", MemberOfGroup, (plain("GROUP", "group"), *_MEMBER_COLUMNS, *_TASK_COLUMNS), also=OfCluster)


def _count(assignment: Mapping[str, list[int]] | None) -> object:
    return None if assignment is None else sum(map(len, assignment.values()))


def group_row(group: GroupOverview) -> ListedGroup:
    return {
        "name": group.name,
        "type": group.kind.lower() or None,
        "state": group.state or None,
        "protocol_type": group.protocol_type,
        "coordinator": group.coordinator,
    }


def described(
    group: Group, statuses: Sequence[TopologyStatus] = (), expiry: OffsetExpiry | None = None
) -> DescribedGroup:
    broker = group.coordinator
    return {
        "name": group.name,
        "type": group.kind,
        "state": group.state,
        "protocol_type": group.protocol_type,
        "assignor": group.assignor or None,
        "coordinator": {"id": broker.node_id, "address": str(broker.address)},
        "epoch": group.epoch,
        "assignment_epoch": group.assignment_epoch,
        "offsets_expiry": expiry_item(expiry),
        "statuses": status_items(statuses),
        "members": [member_item(member) for member in group.members],
    }


def status_items(statuses: Sequence[TopologyStatus]) -> list[GroupStatus]:
    return [
        {"code": status.code, "detail": status.detail, "topics": list(status.topics), "remedy": status.remedy}
        for status in statuses
    ]


def member_item(member: Member) -> DescribedMember:
    return {
        "member": member.member_id,
        "instance": member.instance_id,
        "type": member.kind,
        "client_id": member.client_id,
        "host": member.host,
        "epoch": member.epoch,
        "assignment": _as_lists(member.assignment),
        "target": _as_lists(member.target),
        "subscribed": list(member.subscribed),
        "tasks": _member_tasks(member.entry) if member.kind == "streams" else None,
    }


def _member_tasks(entry: Any) -> MemberTasks:
    endpoint, assigned = entry.user_endpoint, entry.assignment
    return {
        "process_id": entry.process_id,
        "endpoint": endpoint and f"{endpoint.host}:{endpoint.port}",
        "active": tasks_in(assigned.active_tasks),
        "standby": tasks_in(assigned.standby_tasks),
        "warmup": tasks_in(assigned.warmup_tasks),
    }


def tasks_in(entries: Iterable[Any]) -> list[str]:
    return task_ids((entry.subtopology_id, number) for entry in entries for number in entry.partitions)


def task_ids(tasks: Iterable[tuple[str, int]]) -> list[str]:
    """Return the ids of the tasks as Kafka Streams logs them, SUBTOPOLOGY_PARTITION."""
    ordered = sorted(set(tasks), key=lambda task: (len(task[0]), task))
    return [f"{subtopology}_{partition}" for subtopology, partition in ordered]


def _as_lists(assignment: Mapping[str, Sequence[int]] | None) -> dict[str, list[int]] | None:
    return None if assignment is None else {topic: list(numbers) for topic, numbers in assignment.items()}


def group_headline(item: Mapping[str, Any]) -> str:
    coordinator = item["coordinator"]
    parts = [
        f"group {item['name']}",
        f"type {item['type']}",
        f"state {item['state']}",
        *([f"assignor {item['assignor']}"] if item["assignor"] else []),
        *([f"epoch {item['epoch']}"] if item["epoch"] is not None else []),
        f"coordinator {coordinator['id']} ({coordinator['address']})",
        f"members {len(item['members'])}",
    ]
    lines = [", ".join(parts), *(f"{status['detail']}; {status['remedy']}" for status in item["statuses"])]
    return "".join(f"{neutral(line)}\n" for line in lines)
