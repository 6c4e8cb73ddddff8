"""The progress of a reassignment in words."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from logctl.admin.changes.events import Progressed
from logctl.admin.changes.outcomes import progress_text
from logctl.admin.moves.held import first_names
from logctl.common.advice import Command


def status_lines(item: Mapping[str, Any]) -> Iterator[str]:
    """Yield the lines that describe a ListedProgress."""
    progress = Progressed("partition", item["arrived"], item["partitions"], item["copied_bytes"], item["total_bytes"])
    if item["left_ms"] is not None:
        span_s = item["left_least_ms"] / 1000, item["left_most_ms"] / 1000
        progress = progress._replace(left_s=item["left_ms"] / 1000, left_range_s=span_s)
    yield f"{item['name']}: {item['state']}, {progress_text(progress)}" if progress.total else "no partition is moving"
    if item["stuck"]:
        yield f"the reassignment is stuck: {item['stuck']}"
    if advice := item.get("advice"):
        yield advice
    condition = "once the stopped brokers are running, " if advice else ""
    if plan_id := item.get("interrupted_plan"):
        yield (
            f"change {plan_id} was interrupted: the cluster finishes only the running moves, and removes no throttle; "
            f"{condition}finish the change with {Command(t'audit resume {plan_id}')}"
        )
    if item["state"] == "unfinished":
        plan = re.fullmatch(r"plan (\w+)", item["name"])
        command = f"run {Command(t'audit resume {plan[1]}')}" if plan else f"repeat {Command('reassign execute')}"
        resume = f"{condition}{command} if the reassignment was interrupted"
        yield f"partition moves not started: {first_names(item['waiting'])}; {resume}"
    if item["differing"]:
        differing = first_names(item["differing"])
        yield f"partitions that no longer exist, or whose replicas differ from the reassignment plan: {differing}"
    if item["throttled_topics"]:
        throttled = first_names(item["throttled_topics"])
        yield f"topics still throttled: {throttled}; see {Command('reassign throttle show')}"
