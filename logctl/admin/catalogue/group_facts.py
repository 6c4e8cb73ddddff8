"""The facts about groups that playbooks read."""

from __future__ import annotations

from typing import Annotated, TypedDict

from logctl.admin.catalogue.read_registry import BY_GROUP, RowsFact
from logctl.admin.groups.listing import (
    ListedGroup,
    MemberOfGroup,
)
from logctl.admin.lag.alerts import lag_with_blocked
from logctl.admin.lag.listing import LaggingGroup
from logctl.common.advice import Command


class GroupFacts(TypedDict):
    name: str
    type: Annotated[str, "type of the group: classic, consumer, share or streams"]
    state: Annotated[str, "state of the group: Empty, Stable, ..."]


def _group_facts(row: ListedGroup) -> GroupFacts:
    return {"name": row["name"], "type": row["type"] or "", "state": row["state"] or ""}


class GroupLagFacts(TypedDict):
    group: str
    records: Annotated[int | None, "total lag of the group; null if unknown, or if new records await a first commit"]
    records_at_least: Annotated[int, "the sum of the known lags"]
    time_ms: Annotated[int | None, "age of the oldest unread record; null if it is unknown, or `records` is null"]
    unknown: Annotated[int, "number of partitions whose lag is unknown and left out of the total lag"]
    members: int
    topics: Annotated[list[str], "the topics in which the group has an offset or an assignment"]
    verdict: Annotated[str | None, "as in `group lag`, from a single sample; null: unknown"]
    progress: Annotated[str | None, "as in `group lag`, such as never-committed or between-runs"]


def _lag_facts(row: LaggingGroup) -> GroupLagFacts:
    is_unknown = row["awaits_first_commit"] or any(partition["end"] is None for partition in row["partitions"])
    records, time_ms = lag_with_blocked(row)
    return {
        "group": row["name"],
        "records": None if is_unknown else records,
        "records_at_least": records or 0,
        "time_ms": None if is_unknown else time_ms,
        "unknown": row["unknown_count"],
        "members": row["member_count"],
        "topics": sorted({partition["topic"] for partition in row["partitions"]}),
        "verdict": row["diagnosis"],
        "progress": row["progress"],
    }


def _unknown_sums(lags: list[GroupLagFacts]) -> str:
    from logctl.admin.listings.wording import join_names

    if not (groups := [lag["group"] for lag in lags if lag["records"] is None and lag["unknown"]]):
        return ""
    return (
        f"in `lags`, `records` is null for groups with a partition whose lag is unknown: {join_names(groups)}; "
        f"{Command('group lag')} gives the reason, and `records_at_least` sums the other partitions"
    )


class OffsetFacts(TypedDict):
    group: str
    topic: str
    partition: int
    committed: Annotated[int | None, "null: the partition is assigned, but has no commit"]
    start: int | None
    end: int | None
    lag: int | None
    time_ms: Annotated[int | None, "age of the oldest unread record"]
    verdict: str | None


def _offset_facts(row: LaggingGroup) -> list[OffsetFacts]:
    return [
        {
            "group": row["name"],
            "topic": partition["topic"],
            "partition": partition["partition"],
            "committed": partition["committed"],
            "start": partition["start"],
            "end": partition["end"],
            "lag": partition["lag"],
            "time_ms": partition["time_lag_ms"],
            "verdict": partition["diagnosis"],
        }
        for partition in row["partitions"]
    ]


GROUPS_FACT = RowsFact("groups", GroupFacts, _group_facts, reserved=True)
MEMBERS_FACT = RowsFact("members", MemberOfGroup, narrowing=BY_GROUP)
LAGS_FACT = RowsFact("lags", GroupLagFacts, _lag_facts, caveat=_unknown_sums, narrowing=BY_GROUP)
OFFSETS_FACT = RowsFact("offsets", OffsetFacts, _offset_facts, narrowing=BY_GROUP)
