"""The sizes and write rates of topics, added up by prefix or by owner."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.units import rate_text
from logctl.admin.topics.listing import BYTES_IN, BrokerSize, SizedTopic
from logctl.common.errors import UsageError
from logctl.common.patterns import is_pattern

UNASSIGNED: Final = "(unassigned)"


class Grouping(NamedTuple):
    """`by`: 'prefix' or 'owner'. `prefixes`: those that the user has stated; without any, a prefix is the first
    `depth` parts of a name."""

    by: str
    prefixes: tuple[str, ...] = ()
    depth: int = 1

    @classmethod
    def of(cls, by: str | None, prefixes: Sequence[str], depth: int | None) -> Grouping | None:
        """Return the grouping of the options, or None without any. Raises UsageError."""
        if not prefixes and depth is None:
            return cls(by) if by else None
        if by == "owner":
            raise UsageError("--prefixes and --depth cannot be combined with --by owner")
        if prefixes and depth is not None:
            raise UsageError(
                "--prefixes and --depth cannot be combined", "state the prefixes, or their number of parts"
            )
        if depth is not None and depth < 1:
            raise UsageError(
                f"--depth {depth} is less than 1", "--depth 2 makes prod.shop the prefix of prod.shop.orders"
            )
        stated = tuple(word for prefix in prefixes for word in prefix.split(","))
        for prefix in stated:
            if not prefix or is_pattern(prefix):
                raise UsageError(
                    f"--prefixes {prefix!r} is not the beginning of a name", "write it like --prefixes shop.,pay-"
                )
        return cls("prefix", stated, depth or 1)

    def prefix_of(self, topic: str) -> str | None:
        """Return the topic's prefix. A name has none if it has only one part, or begins with a separator."""
        if self.prefixes:
            return max(filter(topic.startswith, self.prefixes), key=len, default=None)
        ends = [found.start() for found in re.finditer(r"\.+" if "." in topic else "[-_]+", topic)]
        return topic[: ends[: self.depth][-1]] if ends and topic[0].isalnum() else None


def sums(
    topics: Iterable[Mapping[str, Any]],
    names: Mapping[str, str | None],
    rates: Mapping[str, float],
    stated: Iterable[str],
) -> list[SizedTopic]:
    """Return a row for each of the `names` that topics have, the largest first, and last the row of the other topics.
    `rates`: the bytes a second, where they are known. `stated`: names that get a row even without topics."""
    members: dict[str | None, list[Mapping[str, Any]]] = {name: [] for name in (*stated, None)}
    for topic in topics:
        members.setdefault(names[topic["name"]], []).append(topic)
    rows = [_sum(name, own, rates) for name, own in members.items()]
    return sorted(rows, key=lambda row: (row["unassigned"], -row["size_bytes"], row["name"]))


def _sum(name: str | None, topics: Sequence[Mapping[str, Any]], rates: Mapping[str, float]) -> SizedTopic:
    known = [rates[topic["name"]] for topic in topics if topic["name"] in rates]
    row: SizedTopic = {
        "name": name or UNASSIGNED,
        "unassigned": name is None,
        "topics": len(topics),
        "partitions": sum(topic["partitions"] for topic in topics),
        "leader_size_bytes": _total(topic["leader_size_bytes"] for topic in topics),
        "size_bytes": sum(topic["size_bytes"] for topic in topics),
        "complete": all(topic["complete"] for topic in topics),
        "brokers": _by_broker(topics),
        "rate_complete": len(known) == len(topics),
    }
    if known or not topics:
        row["bytes_in_per_s"] = round(sum(known))
    if tiered := [topic for topic in topics if "total_bytes" in topic]:
        row["remote_bytes"] = _total(topic["remote_bytes"] for topic in tiered)
        row["remote_only_records"] = _total(topic["remote_only_records"] for topic in tiered)
        row["total_bytes"] = _total(topic.get("total_bytes", topic["leader_size_bytes"]) for topic in topics)
    return row


def _total(figures: Iterable[int | None]) -> int | None:
    known = list(figures)
    return None if None in known else sum(filter(None, known))


def _by_broker(topics: Iterable[Mapping[str, Any]]) -> list[BrokerSize]:
    shares: dict[int, list[BrokerSize]] = {}
    for share in (share for topic in topics for share in topic["brokers"]):
        shares.setdefault(share["broker"], []).append(share)
    return [
        BrokerSize(
            broker=broker,
            replicas=sum(share["replicas"] for share in own),
            size_bytes=_total(share["size_bytes"] for share in own),
        )
        for broker, own in sorted(shares.items())
    ]


_SUMMED_RATE: Final = BYTES_IN._replace(
    cell=lambda row: (
        rate_text(row.get("bytes_in_per_s")) + "+" * ("bytes_in_per_s" in row and not row["rate_complete"])
    ),
    is_minimum=lambda row: not row["rate_complete"],
)


def sum_columns(grouping: Grouping, of_topics: Sequence[Column]) -> list[Column]:
    """Return the columns of the sums, given those of single topics."""
    figures = (_SUMMED_RATE if column is BYTES_IN else column for column in of_topics[1:])
    return [plain(grouping.by.upper(), "name"), plain("TOPICS", "topics", number=True), *figures]
