"""A planned reassignment as front ends show it."""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Callable, Mapping
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.changes.consequence import ListedConsequence, consequences_cell
from logctl.admin.changes.load_chart import CHART_ROWS, load_chart
from logctl.admin.listings.columns import Column, count, duration, plain, rate, size, unit_of
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.terminal import shows_only_ascii
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import count_text, duration_text, rate_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.grid import GridMove, replica_grid

_GRID_ROWS: Final = 20


class BrokerBeforeAfter(TypedDict):
    id: int
    rack: str | None
    replicas_before: int
    replicas_after: int
    leaders_before: Annotated[int, "number of partitions with this broker as preferred leader, before the moves"]
    leaders_after: int
    bytes_before: int
    bytes_after: int
    bytes_per_second_before: Annotated[
        int | None, "the broker's write rate before the reassignment, in bytes per second; null: not measured"
    ]
    bytes_per_second_after: int | None
    led_bytes_per_second_before: Annotated[
        int | None, "writes and reads of the partitions with this broker as preferred leader; null: not measured"
    ]
    led_bytes_per_second_after: int | None
    disk_share_before: Annotated[float | None, "the used part of the broker's volumes, from 0 to 1; null: not reported"]
    disk_share_after: float | None


class ListedGate(TypedDict):
    gate: Annotated[str, "name of the failed safety check, as --allow accepts it"]
    sentence: str


class ListedTopicShare(TypedDict):
    broker: int
    replicas: Annotated[int, "number of the topic's replicas on the broker"]
    share: Annotated[float, "the broker's part of the topic's replicas by capacity, as far as racks allow"]


class ListedUnevenTopic(TypedDict):
    name: str
    replica_gap: Annotated[
        int, "largest difference between two brokers in the topic's replica count, ignoring differences due to racks"
    ]
    leader_gap: Annotated[int, "largest difference between two brokers in the topic's number of preferred leaders"]
    by_capacity: Annotated[
        ListedTopicShare | None,
        "the broker that is furthest from its share; null on equal disks. On unequal disks, replica_gap compares the "
        "replicas beyond each broker's share, and leader_gap compares a leader only with its followers",
    ]


class PlannedReplicas(TypedDict):
    topic: str
    partition: int
    replicas_before: Annotated[list[int], "broker ids, the preferred leader first"]
    replicas_after: list[int]


class ListedReassignmentPlan(TypedDict):
    name: Annotated[str, "the reassignment's title: a phrase that describes its purpose"]
    partitions: Annotated[int, "number of partitions whose replicas change"]
    copied_bytes: int
    least_bytes: Annotated[
        int | None, "lower bound of the bytes that any equally balanced plan must copy; null for a plan from a file"
    ]
    leader_changes: Annotated[int, "number of partitions whose preferred leader changes"]
    waves: int
    throttle_bytes_per_second: int | None
    duration_ms: Annotated[int | None, "estimated duration of the moves at the throttle rate, allowing for new records"]
    gates: Annotated[list[ListedGate], "the failed safety checks that would block the reassignment"]
    risks: list[str]
    brokers: list[BrokerBeforeAfter]
    worst_topic_before: Annotated[
        ListedUnevenTopic | None, "the least evenly spread topic before the moves; null: the selected topics are even"
    ]
    worst_topic_after: Annotated[
        ListedUnevenTopic | None, "the least evenly spread topic after the moves; null: the selected topics are even"
    ]
    consequences: Annotated[list[ListedConsequence], "what the moves mean for replication factors, racks and disks"]
    moves: list[PlannedReplicas]
    notes: Annotated[list[str], "how the shares and rates were found, and what they leave out"]


def _spread_text(topic: ListedUnevenTopic | None) -> str:
    if topic is None:
        return "the selected topics are spread evenly over the brokers that may hold them"
    if furthest := topic["by_capacity"]:
        replicas = (
            f"broker {furthest['broker']} holds {counted(furthest['replicas'], 'replica')} "
            f"for a share of {furthest['share']:.1f} by capacity"
        )
        leaders = f"a broker leads {topic['leader_gap']} more of its partitions than one of that broker's followers"
        uneven = [replicas] * (topic["replica_gap"] > 1) + [leaders] * (topic["leader_gap"] > 1)
        return f"topic {topic['name']} is the least even: {'; '.join(uneven)}"
    gaps = f"{counted(topic['replica_gap'], 'replica')} and {counted(topic['leader_gap'], 'leader')}"
    return f"brokers differ most in topic {topic['name']}, by {gaps}"


def _spread_lines(plan: Mapping[str, Any]) -> list[str]:
    before, after = plan["worst_topic_before"], plan["worst_topic_after"]
    if before == after:
        return [f"before and after: {_spread_text(after)}"]
    return [f"before: {_spread_text(before)}", f"after: {_spread_text(after)}"]


def _write_rates(plan: Mapping[str, Any]) -> list[str]:
    before, after = (
        max((broker[f"bytes_per_second_{when}"] or 0 for broker in plan["brokers"]), default=0)
        for when in ("before", "after")
    )
    rates = f"{rate_text(before)} before the reassignment, {rate_text(after)} after"
    return [f"highest write rate of a broker: {rates}"] if before and rate_text(before) != rate_text(after) else []


def _balance_lines(plan: Mapping[str, Any]) -> list[str]:
    risks = (f"risk: {risk}" for risk in plan["risks"])
    return [*_spread_lines(plan), *_write_rates(plan), *risks]


def _least(plan: Mapping[str, Any]) -> list[str]:
    least_bytes = plan["least_bytes"]
    is_least = not least_bytes or size_text(least_bytes) == size_text(plan["copied_bytes"])
    return [] if is_least else [f"no equally balanced plan copies less than {size_text(least_bytes)}"]


def _totals(plan: Mapping[str, Any]) -> list[str]:
    if not plan["partitions"]:
        return [f"no replica has to move in order to {plan['name']}", *(f"risk: {risk}" for risk in plan["risks"])]
    work = f"{counted(plan['waves'], 'wave')}, {counted(plan['leader_changes'], 'leader change')}"
    if (plan["duration_ms"] or 0) >= 1000:
        work += f", about {duration_text(plan['duration_ms'])} at {rate_text(plan['throttle_bytes_per_second'])}"
    return [
        f"{plan['name']}: {counted(plan['partitions'], 'partition')} in {work}",
        "; ".join([f"the reassignment copies {size_text(plan['copied_bytes'])}", *_least(plan)]),
        *(
            "warning: " * (entry["severity"] == "warning")
            + "; ".join(filter(None, (entry["message"], entry["advice"])))
            for entry in plan["consequences"]
            if entry["kind"] != "racks-lost"  # the failed safety check says so
        ),
        *_balance_lines(plan),
    ]


def _headline(plan: Mapping[str, Any]) -> str:
    gates = (f"failed safety check {one['gate']}: {one['sentence']}" for one in plan["gates"])
    moves = [
        GridMove((move["topic"], move["partition"]), tuple(move["replicas_before"]), tuple(move["replicas_after"]))
        for move in plan["moves"]
    ]
    grid = ["", *replica_grid(moves).lines(_GRID_ROWS), ""] if moves else []
    sentences = [_wrapped(neutral(line)) for line in (*_totals(plan), *gates)]
    return "".join(f"{line}\n" for line in (*sentences, *map(neutral, grid)))


def _wrapped(line: str) -> str:
    """Wrap the line on a terminal. A line with a command stays whole, so that the command can be copied."""
    from shutil import get_terminal_size

    if not sys.stdout.isatty() or "logctl " in line:
        return line
    width = get_terminal_size().columns
    return textwrap.fill(line, width, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)


def _chart(plan: Mapping[str, Any]) -> str:
    from shutil import get_terminal_size

    lines = load_chart(plan["brokers"], get_terminal_size().columns - 1, shows_only_ascii())
    return "\n" * (not plan["moves"]) + "\n".join(lines) + "\n\n"


def _without_table(plan: Mapping[str, Any]) -> str | None:
    has_many = len(plan["brokers"]) > CHART_ROWS
    return f"{_headline(plan)}{_chart(plan)}-o wide lists every broker\n" if has_many else None


def _change(field: str, text: Callable[[int], str]) -> Column:
    def cell(broker: Mapping[str, Any]) -> str:
        return f"{text(broker[f'{field}_before'])} -> {text(broker[f'{field}_after'])}"

    return Column(field.upper(), cell, number=True, value=lambda broker: broker[f"{field}_after"], unit=unit_of(field))


def _of_worst_topic(when: str, title: str, field: str) -> Column:
    def cell(plan: Mapping[str, Any]) -> object:
        topic = plan[f"worst_topic_{when}"]
        return None if topic is None else topic[field]

    return Column(f"{title}-{when.upper()}", cell, number=field != "name")


def _by_capacity(when: str) -> Column:
    def cell(plan: Mapping[str, Any]) -> str:
        furthest = (plan[f"worst_topic_{when}"] or {}).get("by_capacity") or {}
        return " ".join(f"{field}={value}" for field, value in furthest.items())

    return Column(f"BY-CAPACITY-{when.upper()}", cell)


_CHANGES = _change("replicas", count_text), _change("leaders", count_text), _change("bytes", size_text)
_BEFORE = (
    count("REPLICAS-BEFORE", "replicas_before", wide=True),
    count("LEADERS-BEFORE", "leaders_before", wide=True),
    size("BYTES-BEFORE", "bytes_before", wide=True),
)
_OF_PLAN = (
    count("PARTITIONS", "partitions"),
    size("COPIED", "copied_bytes"),
    size("LEAST", "least_bytes"),
    count("LEADER-CHANGES", "leader_changes"),
    count("WAVES", "waves"),
    rate("THROTTLE", "throttle_bytes_per_second"),
    duration("DURATION", "duration_ms"),
    Column("GATES", lambda plan: "; ".join(f"{one['gate']}: {one['sentence']}" for one in plan["gates"])),
    Column("RISKS", lambda plan: "; ".join(plan["risks"])),
    *(
        _of_worst_topic(when, title, field)
        for when in ("before", "after")
        for title, field in (("WORST-TOPIC", "name"), ("REPLICA-GAP", "replica_gap"), ("LEADER-GAP", "leader_gap"))
    ),
    Column("CONSEQUENCES", lambda plan: consequences_cell(plan["consequences"])),
    *map(_by_capacity, ("before", "after")),
)
PLANNED = Listing(
    "plans",
    ListedReassignmentPlan,
    (plain("BROKER", "id", number=True), plain("RACK", "rack"), *_CHANGES, *_BEFORE),
    Nested("brokers", "PLAN", _headline, _OF_PLAN, details=_chart, brief=_without_table),
    OfCluster,
)


def summary_lines(plan: ListedReassignmentPlan) -> tuple[str, ...]:
    """Return the lines for the preview of a change, without what its consequences say."""
    return *_least(plan), *_balance_lines(plan)
