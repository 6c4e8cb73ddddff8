"""The lag of groups as front ends show it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.groups.expiry_listing import EXPIRY_COLUMNS, ExpiryField, expiry_clauses, expiry_item
from logctl.admin.groups.listing import GroupStatus, status_items
from logctl.admin.groups.share_listing import (
    DETAIL_COLUMNS,
    FIGURE_COLUMNS,
    GIVEN_UP_COLUMN,
    WINDOW_COLUMNS,
    ShareFigures,
    SharePartitionFigures,
    figure_texts,
    given_up_text,
    group_figures,
    partition_figures,
)
from logctl.admin.lag.words import (
    FASTER_CONSUMERS,
    KEEP_RUNNING,
    STALL_ADVICE,
    Level,
    Progress,
    Word,
    hot_advice,
    level_of,
    remedy_of,
    state_of,
)
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, frequency, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import count_text, duration_text, rate_count_text, time_text
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
    from logctl.admin.groups.offset_expiry import OffsetExpiry
    from logctl.admin.lag.model import JudgedGroup
    from logctl.admin.lag.verdict import LagVerdict


class LaggingPartition(TypedDict):
    topic: str
    partition: int
    committed: Annotated[int | None, "the committed offset (for a share group, the start offset); null: no commit"]
    committed_leader_epoch: Annotated[int | None, "leader epoch stored with the committed offset"]
    metadata: Annotated[str | None, "the metadata string stored with the committed offset"]
    start: Annotated[int | None, "the first offset the partition still holds"]
    end: Annotated[int | None, "the last stable offset, up to which read_committed consumers can read"]
    log_end: Annotated[int | None, "the partition's end offset, including records of open transactions"]
    lag: Annotated[int | None, "number of unread records; null if the committed offset or end offset is unknown"]
    uncommitted_lag: Annotated[int | None, "a read_uncommitted consumer's lag, including records of open transactions"]
    waits_for: Annotated[
        str | None,
        "the open transaction that holds back the last stable offset: 'transaction TRANSACTIONAL-ID' or "
        "'a transaction of producer ID'",
    ]
    time_lag_ms: Annotated[int | None, "age of the oldest unread record; 0: no lag; null: unknown"]
    time_lag_is_estimate: Annotated[bool, "whether that age is estimated from the partition's earlier end offsets"]
    commit_rate: Annotated[float | None, "records per second that the group commits, over the latest measurements"]
    produce_rate: Annotated[float | None, "records per second produced to the partition, over the latest measurements"]
    catch_up_ms: Annotated[int | None, "estimated time until the lag is zero; null: the group is not catching up"]
    never_catches_up: Annotated[bool, "whether the lag never reaches zero at the current produce and commit rates"]
    lag_rate: Annotated[float | None, "records per second by which the lag grows; negative while it shrinks"]
    verdict: Annotated[
        Level | None,
        "the group's progress on the partition, from best to worst: ok, warning, rewinding, stalled or stopped; "
        "null: unknown",
    ]
    diagnosis: Annotated[Word | None, "the verdict, with a word that says what is wrong in place of 'warning'"]
    progress: Annotated[Progress | None, "what the consumer does, where that says more than the verdict"]
    reason: str
    remedy: Annotated[str | None, "what to do about the verdict"]
    member: Annotated[str | None, "the group member that the partition is assigned to"]
    client_id: str | None
    host: str | None
    share: Annotated[SharePartitionFigures | None, "the state of a share group's records; null for other groups"]


class LaggingGroup(TypedDict):
    name: str
    type: str
    state: str
    total_lag: Annotated[int | None, "the sum of all known partition lags; null if no lag is known"]
    total_lag_is_minimum: Annotated[bool, "whether the sum leaves out partitions that may have unread records"]
    total_uncommitted_lag: Annotated[
        int | None, "the group's lag over all partitions, including records of open transactions"
    ]
    time_lag_ms: Annotated[int | None, "age of the oldest unread record in any of the group's partitions"]
    time_lag_is_estimate: Annotated[bool, "whether that age is estimated from a partition's earlier end offsets"]
    oldest_unread_time: Annotated[
        str | None, "that record's exact timestamp, as ISO 8601 in UTC; null: nothing is unread, or the time is unknown"
    ]
    time_lag_is_minimum: Annotated[bool, "whether the group may have an older unread record than that"]
    commit_rate: float | None
    produce_rate: float | None
    catch_up_ms: Annotated[int | None, "estimated time until every partition's lag is zero; null: never, or unknown"]
    never_catches_up: Annotated[
        bool, "whether any partition's lag never reaches zero at the current produce and commit rates"
    ]
    lag_rate: Annotated[float | None, "records per second by which the total lag grows; negative while it shrinks"]
    verdict: Annotated[
        Level | None,
        "the group's progress on its worst partition: ok, warning, rewinding, stalled or stopped; null: unknown",
    ]
    diagnosis: Annotated[Word | None, "the verdict, with a word that says what is wrong in place of 'warning'"]
    progress: Annotated[Progress | None, "what the consumer does, where that says more than the verdict"]
    reason: str
    remedy: Annotated[str | None, "what to do about the worst partition"]
    blocked_records: Annotated[int, "number of records that open transactions hold back in blocked partitions"]
    blocked_ms: Annotated[int | None, "how long the oldest of these transactions has been open; null: not blocked"]
    member_count: int
    partition_count: int
    unknown_count: Annotated[int, "number of partitions whose committed offset or end offset is unknown"]
    never_committed_count: Annotated[int, "number of partitions with records in which the group has no offset"]
    awaits_first_commit: Annotated[bool, "whether such a partition has received records that the group has to read"]
    lost_records: Annotated[int, "number of records that were deleted before the group had read them"]
    quota: Annotated[str | None, "the quota that holds the group back"]
    share: Annotated[ShareFigures | None, "the state of a share group's records; null for other groups"]
    repartition_lag: Annotated[int | None, "the part of a running streams group's lag that is in repartition topics"]
    offsets_expiry: ExpiryField
    statuses: Annotated[list[GroupStatus], "the faults of a streams group's topics and topology"]
    partitions: Annotated[list[LaggingPartition], "the lag of each partition; empty with --summary"]


class LagScope(OfCluster):
    topics_may_be_hidden: Annotated[
        bool | None,
        "whether the user may not describe all topics; brokers omit the offsets of the others, so a total may be too "
        "low; false with --topic; null: unknown",
    ]


HIDDEN_TOPICS_NOTE: Final = "the lag covers only the topics that this user may describe"


def catch_up_text(item: Mapping[str, Any]) -> str:
    """Format the catch-up time of a group or a partition: '2 min', 'never', 'never (+48/s)'. Earlier recordings lack
    the newer fields."""
    if not item.get("never_catches_up"):
        return duration_text(item["catch_up_ms"])
    growth = item.get("lag_rate") or 0
    return f"never (+{rate_count_text(growth)})" if growth > 0 else "never"


def total_lag_text(group: Mapping[str, Any]) -> str:
    """Format a group's lag, with '+' after a sum that leaves out partitions."""
    is_minimum = group.get("total_lag_is_minimum") and group["total_lag"] is not None
    return count_text(group["total_lag"]) + ("+" if is_minimum else "")


def topic_lag_text(reader: Mapping[str, Any]) -> str:
    """Format a group's lag in one topic like its total lag. Earlier recordings lack `lag_is_minimum`."""
    return total_lag_text({"total_lag": reader["lag"], "total_lag_is_minimum": reader.get("lag_is_minimum")})


def _is_partial(group: Mapping[str, Any]) -> bool:
    return bool(group.get("total_lag_is_minimum"))


def time_lag_text(item: Mapping[str, Any]) -> str:
    """Format the time lag of a group or a partition, with '~' before an estimate."""
    return ("~" if item.get("time_lag_is_estimate") else "") + duration_text(item["time_lag_ms"])


TOTAL_LAG_COLUMN: Final = count("LAG", "total_lag")._replace(cell=total_lag_text, is_minimum=_is_partial)
TIME_LAG_COLUMN: Final = duration("TIME-LAG", "time_lag_ms")._replace(
    cell=time_lag_text, is_minimum=lambda item: item.get("time_lag_is_minimum")
)
_ESTIMATE: Final = Column(
    "TIME-LAG-ESTIMATE", lambda item: "yes" if item.get("time_lag_is_estimate") else None, wide=True
)
_VERDICT: Final = Column("VERDICT", state_of, value=lambda item: item["verdict"])
"""CSV keeps the level."""
_PROGRESS: Final = Column("PROGRESS", lambda item: item.get("progress"), wide=True)
_CATCH_UP: Final = duration("CATCH-UP", "catch_up_ms", wide=True)._replace(
    cell=catch_up_text, key=lambda item: float("inf") if item.get("never_catches_up") else item["catch_up_ms"]
)

LAG = Listing(
    "groups",
    LaggingGroup,
    (
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        count("COMMITTED", "committed", spare=DETAIL),
        count("START", "start", wide=True),
        count("END", "end"),
        count("LOG-END", "log_end", wide=True),
        count("LAG", "lag"),
        TIME_LAG_COLUMN,
        frequency("READS", "commit_rate", wide=True),
        frequency("WRITES", "produce_rate", wide=True),
        _CATCH_UP,
        _VERDICT,
        plain("CLIENT-ID", "client_id", spare=DETAIL),
        plain("REASON", "reason", wide=True, prose=True),
        plain("MEMBER", "member", wide=True),
        plain("HOST", "host", wide=True),
        plain("METADATA", "metadata", wide=True),
        plain("LEADER-EPOCH", "committed_leader_epoch", number=True, wide=True),
        count("UNCOMMITTED-LAG", "uncommitted_lag", wide=True),
        plain("WAITS-FOR", "waits_for", wide=True),
    ),
    Nested(
        "partitions",
        "GROUP",
        lambda item: _headline(item),
        (
            plain("TYPE", "type"),
            plain("STATE", "state"),
            count("TOTAL-LAG", "total_lag")._replace(is_minimum=_is_partial),
            count("MEMBERS", "member_count"),
        ),
        last_columns=(*FIGURE_COLUMNS, *WINDOW_COLUMNS, *DETAIL_COLUMNS, _PROGRESS, _ESTIMATE),
        last_item_columns=(*EXPIRY_COLUMNS, plain("OLDEST-UNREAD-TIME", "oldest_unread_time")),
        plain_columns=lambda group: _OF_WINDOWS if any(map(figure_texts, group["partitions"])) else None,
    ),
    LagScope,
)

_OF_WINDOWS: Final[Sequence[Column]] = (
    *(column for column in LAG.columns if column.title in ("TOPIC", "PARTITION", "COMMITTED", "LAG")),
    *FIGURE_COLUMNS,
    TIME_LAG_COLUMN._replace(spare=USEFUL),
    _VERDICT,
    *WINDOW_COLUMNS,
)
"""Of a share group whose leaders report their windows."""

SUMMARY: Final = (
    plain("GROUP", "name"),
    plain("TYPE", "type", wide=True),
    plain("STATE", "state", spare=USEFUL),
    plain("MEMBERS", "member_count", number=True, wide=True),
    count("PARTITIONS", "partition_count", spare=DETAIL),
    TOTAL_LAG_COLUMN,
    TIME_LAG_COLUMN,
    count("NO-OFFSET", "unknown_count", wide=True),
    count("UNCOMMITTED-LAG", "total_uncommitted_lag", wide=True),
    frequency("READS", "commit_rate", wide=True),
    frequency("WRITES", "produce_rate", wide=True),
    _CATCH_UP,
    _VERDICT,
    plain("REASON", "reason", prose=True),
    plain("DIAGNOSIS", "diagnosis", wide=True, spare=DETAIL),
    plain("REMEDY", "remedy", wide=True, prose=True),
    count("BLOCKED", "blocked_records", wide=True),
    duration("BLOCKED-FOR", "blocked_ms", wide=True),
    *FIGURE_COLUMNS,
    Column("TIME-LAG-BOUND", lambda group: "minimum" if group.get("time_lag_is_minimum") else None, wide=True),
    GIVEN_UP_COLUMN,
    _PROGRESS,
    count("NEVER-COMMITTED", "never_committed_count", wide=True),
    count("LOST", "lost_records", wide=True),
    plain("QUOTA", "quota", wide=True),
    *EXPIRY_COLUMNS,
    _ESTIMATE,
)
"""Of --summary: a row for each group."""


def items_of(
    groups: list[JudgedGroup], now_ms: int, summary: bool, expiries: Mapping[str, OffsetExpiry]
) -> Iterator[LaggingGroup]:
    """Yield the item of each group, and remove the group from the list to free its memory."""
    groups.reverse()
    while groups:
        judged = groups.pop()
        yield group_item(judged, now_ms, summary, expiries.get(judged.found.group.name))


def group_item(judged: JudgedGroup, now_ms: int, summary: bool, expiry: OffsetExpiry | None = None) -> LaggingGroup:
    """Return a group as it is listed; with `summary`, without its partitions."""
    lag, verdict = judged.found, judged.verdict
    rows = list(zip(lag.partitions, judged.partitions, strict=True))
    total, unread = lag.total, [entry for entry in lag.partitions if entry.lag != 0]
    unknown = [entry for entry in unread if entry.lag is None]
    ages = [max(0, now_ms - entry.oldest_ms) for entry in unread if entry.oldest_ms is not None]
    has_all_ages = all(entry.oldest_ms is not None or not entry.lag for entry in unread)
    age_ms = max(ages, default=0 if total == 0 else None) if has_all_ages else None
    waited_ms = round(max(waits_without_offset_s(judged).values(), default=0) * 1000)
    is_wait_longer = waited_ms > max(ages, default=0)
    of_worst = (entry for entry, row in rows if (row.word, row.progress) == (verdict.word, verdict.progress))
    unmeasured = [entry for entry in unknown if entry.is_unmeasured]
    reason, remedy = _reason(verdict, lag.partitions), _remedy(lag, next(of_worst, None), verdict)
    if judged.quota:
        reason += f"; the group is held back by the quota {judged.quota}"
        remedy = f"raise the quota, or give the consumers a client id of their own: {Command('quota list')}"
    return {
        "name": lag.group.name,
        "type": lag.group.kind,
        "state": lag.group.state,
        "total_lag": total,
        "total_lag_is_minimum": bool(unmeasured),
        "total_uncommitted_lag": None if total is None else total + lag.held_back,
        "time_lag_ms": waited_ms if is_wait_longer else age_ms,
        "time_lag_is_estimate": is_wait_longer or (has_all_ages and _is_oldest_estimated(lag.partitions)),
        "oldest_unread_time": _oldest_unread_time(lag.partitions),
        "time_lag_is_minimum": bool(unmeasured) or any(entry.share.front_until is not None for entry in lag.partitions),
        **_speed(verdict),
        "verdict": level_of(verdict.word),
        "diagnosis": verdict.word,
        "progress": verdict.progress,
        "reason": reason,
        "remedy": remedy,
        "blocked_records": sum(entry.held_back for entry, row_verdict in rows if row_verdict.word == "blocked"),
        "blocked_ms": None if verdict.blocked_s is None else round(verdict.blocked_s * 1000),
        "member_count": len(lag.group.members),
        "partition_count": len(rows),
        "unknown_count": len(unknown),
        "never_committed_count": sum(entry.committed is None for entry in unmeasured),
        "awaits_first_commit": any(
            row.is_pending or row.word == "stalled" or row.still_s > 0 for entry, row in rows if entry.committed is None
        ),
        "lost_records": sum(entry.lost for entry in lag.partitions),
        "quota": str(judged.quota) if judged.quota else None,
        "share": group_figures(lag.partitions) if lag.group.kind == "share" else None,
        "repartition_lag": lag.repartition_lag,
        "offsets_expiry": expiry_item(expiry),
        "statuses": status_items(lag.statuses),
        "partitions": [] if summary else [_row(lag, entry, row_verdict, now_ms) for entry, row_verdict in rows],
    }


def worst_partitions(judged: JudgedGroup, count: int) -> list[dict[str, object]]:
    """Return the main fields of a group's partitions with the worst verdicts, and then with the largest lags."""
    from logctl.admin.lag.verdict import SEVERITY

    rows = zip(judged.found.partitions, judged.partitions, strict=True)
    return [
        {
            "topic": entry.topic,
            "partition": entry.partition,
            "committed": entry.committed,
            "lag": entry.lag,
            "client_id": entry.member.client_id if entry.member else None,
            "verdict": level_of(verdict.word),
            "diagnosis": verdict.word,
            "reason": _reason(verdict, (entry,)),
            "remedy": _remedy(judged.found, entry, verdict),
            "commit_rate": _rounded(verdict.commit_rate),
            "produce_rate": _rounded(verdict.produce_rate),
            "share": partition_figures(entry) if entry.is_shared else None,
            "progress": verdict.progress,
        }
        for entry, verdict in sorted(rows, key=lambda row: (SEVERITY[row[1].word], row[0].lag or 0), reverse=True)[
            :count
        ]
    ]


def waits_without_offset_s(judged: JudgedGroup) -> dict[tuple[str, int], float]:
    """Return how long records have at least waited in the partitions in which the group has no offset."""
    rows = zip(judged.found.partitions, judged.partitions, strict=True)
    return {entry[:2]: row.still_s for entry, row in rows if row.still_s > 0 and entry.committed is None}


def _reason(verdict: LagVerdict, partitions: Sequence[PartitionLag]) -> str:
    """Return the verdict's reason, with the records that were given up, or deleted before they were read."""
    if partitions and partitions[0].is_shared:
        return "; ".join(filter(None, (verdict.reason, given_up_text(partitions))))
    lost = sum(entry.lost for entry in partitions)
    if lost and verdict.word != "expired":
        deleted = f"{counted(lost, 'record')} deleted before being read"
        return f"{verdict.reason}; {deleted}, so auto.offset.reset decides where the consumers resume"
    return verdict.reason


def _remedy(group: GroupLag, entry: PartitionLag | None, verdict: LagVerdict) -> str | None:
    if verdict.word == "not-ready":
        return group.statuses[0].remedy if group.statuses else "look for the status in the application's log"
    if verdict.word and verdict.progress in STALL_ADVICE:
        return STALL_ADVICE[verdict.progress]
    if entry is None:
        return None
    if verdict.hot_share:
        return hot_advice(f"{entry.topic}:{entry.partition}", verdict.hot_share)
    if verdict.is_slow and not entry.is_shared and group.is_fully_scaled:
        return FASTER_CONSUMERS
    if verdict.word == "expired" and not entry.is_shared and (group.group.members or entry.skipped):
        return "extend the retention; the consumers have resumed" if entry.skipped else KEEP_RUNNING
    return remedy_of(verdict.word, group.group.name, entry.topic, entry.partition, entry.is_shared)


def _is_oldest_estimated(partitions: tuple[PartitionLag, ...]) -> bool:
    aged = [(entry.oldest_ms, entry.is_age_estimated) for entry in partitions if entry.oldest_ms is not None]
    return bool(aged) and min(aged)[1]


def _row(group: GroupLag, entry: PartitionLag, verdict: LagVerdict, now_ms: int) -> LaggingPartition:
    member, lag = entry.member, entry.lag
    committed = entry.committed is not None
    return {
        "topic": entry.topic,
        "partition": entry.partition,
        "committed": entry.committed,
        "committed_leader_epoch": entry.leader_epoch if committed and entry.leader_epoch >= 0 else None,
        "metadata": entry.metadata if committed else None,
        "start": entry.start,
        "end": entry.end,
        "log_end": entry.log_end,
        "lag": lag,
        "uncommitted_lag": None if lag is None else lag + entry.held_back,
        "waits_for": str(entry.waits_for) if entry.waits_for else None,
        "time_lag_ms": _time_lag_ms(entry, now_ms),
        "time_lag_is_estimate": entry.is_age_estimated,
        **_speed(verdict),
        "verdict": level_of(verdict.word),
        "diagnosis": verdict.word,
        "progress": verdict.progress,
        "reason": _reason(verdict, (entry,)),
        "remedy": _remedy(group, entry, verdict),
        "member": member.member_id if member else None,
        "client_id": member.client_id if member else None,
        "host": member.host if member else None,
        "share": partition_figures(entry) if entry.is_shared else None,
    }


def _oldest_unread_time(partitions: Sequence[PartitionLag]) -> str | None:
    """Return the time to which the group can be reset without skipping a record. The first unread record of every
    partition must have been fetched."""
    unread = [entry for entry in partitions if entry.lag or entry.held_back or entry.is_unmeasured]
    exact = (entry for entry in unread if not entry.is_age_estimated and entry.share.front_until is None)
    times_ms = [entry.oldest_ms for entry in exact if entry.oldest_ms is not None]
    return time_text(min(times_ms)) if unread and len(times_ms) == len(unread) else None


def _time_lag_ms(entry: PartitionLag, now_ms: int) -> int | None:
    if entry.lag == 0:
        return 0
    return None if entry.oldest_ms is None else max(0, now_ms - entry.oldest_ms)


class _Speed(TypedDict):
    commit_rate: float | None
    produce_rate: float | None
    catch_up_ms: int | None
    never_catches_up: bool
    lag_rate: float | None


def _speed(verdict: LagVerdict) -> _Speed:
    return {
        "commit_rate": _rounded(verdict.commit_rate),
        "produce_rate": _rounded(verdict.produce_rate),
        "catch_up_ms": None if verdict.catch_up_s is None else round(verdict.catch_up_s * 1000),
        "never_catches_up": verdict.never,
        "lag_rate": _rounded(verdict.lag_rate),
    }


def _rounded(rate: float | None) -> float | None:
    return rate and round(rate, 3)


def _headline(item: Mapping[str, Any]) -> str:
    parts = [
        f"group {item['name']}",
        f"state {item['state']}",
        f"partitions {item['partition_count']}",
        *lag_clauses(item),
        *(expiry_clauses(item) if item["total_lag"] else []),
    ]
    return f"{neutral(', '.join(parts))}\n{neutral(verdict_text(item))}\n"


def verdict_text(item: Mapping[str, Any]) -> str:
    """Return a group's verdict with its reason and remedy."""
    remedy = f"; {item['remedy']}" if item["remedy"] else ""
    return f"{state_of(item) or 'no lag verdict'}: {item['reason']}{remedy}"


def lag_clauses(item: Mapping[str, Any]) -> list[str]:
    """Return the figures of a group's headline."""
    unknown_count = item["unknown_count"]
    shows_catch_up = item["catch_up_ms"] is not None and state_of(item) != "catching-up"  # else the reason has the time
    shows_never = item["never_catches_up"] and item["lag_rate"] is not None and item["verdict"] != "stopped"
    is_partial = item["total_lag_is_minimum"] and item["total_lag"] is not None
    at_least = "at least " if item.get("time_lag_is_minimum") else ""
    writes = f"producers write {'at least ' if is_partial or unknown_count else ''}"
    return [
        f"total lag {'at least ' if is_partial else ''}{count_text(item['total_lag'])}",
        *(f"{label} {text}" for label, text in figure_texts(item).items()),
        *([f"{item['repartition_lag']:,} of it in repartition topics"] if item.get("repartition_lag") else []),
        *(
            [f"lag {count_text(item['total_uncommitted_lag'])} including open transactions"]
            if item["total_uncommitted_lag"] != item["total_lag"]
            else []
        ),
        *(
            [f"lag unknown for {counted(unknown_count, 'partition')} (no committed or end offset)"]
            if unknown_count
            else []
        ),
        *([f"oldest unread record {at_least}{time_lag_text(item)} old"] if item["time_lag_ms"] else []),
        *([f"reads {rate_count_text(item['commit_rate'])}"] if item["commit_rate"] is not None else []),
        *([f"{writes}{rate_count_text(item['produce_rate'])}"] if item["produce_rate"] is not None else []),
        *([f"catches up in {duration_text(item['catch_up_ms'])}"] if shows_catch_up else []),
        *(["time to catch up: never"] if shows_never else []),
        *(
            [f"lag grows by {rate_count_text(item['lag_rate'])}"]
            if item["never_catches_up"] and (item["lag_rate"] or 0) > 0
            else []
        ),
    ]
