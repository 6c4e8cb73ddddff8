"""Groups and their members as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.listings.cells import places_text
from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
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


class DescribedGroup(TypedDict):
    name: str
    type: str
    state: str
    protocol_type: str
    assignor: str | None
    coordinator: Coordinator
    epoch: Annotated[int | None, "group epoch; null in classic groups"]
    assignment_epoch: Annotated[int | None, "the group epoch that the target assignment was computed for"]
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


DESCRIBED = Listing(
    "groups",
    DescribedGroup,
    _MEMBER_COLUMNS,
    Nested(
        "members",
        "GROUP",
        lambda item: _headline(item),
        (
            plain("TYPE", "type"),
            plain("STATE", "state"),
            plain("PROTOCOL", "protocol_type"),
            plain("ASSIGNOR", "assignor"),
            plain("GROUP-EPOCH", "epoch"),
            plain("ASSIGNMENT-EPOCH", "assignment_epoch"),
            Column("COORDINATOR", lambda group: group["coordinator"]["id"]),
            Column("COORDINATOR-ADDRESS", lambda group: group["coordinator"]["address"]),
        ),
    ),
    OfCluster,
)


MEMBERS = Listing("members", MemberOfGroup, (plain("GROUP", "group"), *_MEMBER_COLUMNS), also=OfCluster)


def _count(assignment: Mapping[str, list[int]] | None) -> object:
    return None if assignment is None else sum(map(len, assignment.values()))


def listed(group: GroupOverview) -> ListedGroup:
    return {
        "name": group.name,
        "type": group.kind.lower() or None,
        "state": group.state or None,
        "protocol_type": group.protocol_type,
        "coordinator": group.coordinator,
    }


def described(group: Group) -> DescribedGroup:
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
        "members": [member_item(member) for member in group.members],
    }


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
    }


def _as_lists(assignment: Mapping[str, Sequence[int]] | None) -> dict[str, list[int]] | None:
    return None if assignment is None else {topic: list(numbers) for topic, numbers in assignment.items()}


def _headline(item: Mapping[str, Any]) -> str:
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
    return neutral(", ".join(parts)) + "\n"
