"""kafka-get-offsets."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from typing import Final

from logctl.cli.apache.failures import ScriptFailure, sentence
from logctl.cli.apache.options import GivenOptions
from logctl.cli.apache.session import connected
from logctl.cli.apache.topic_patterns import topic_pattern
from logctl.common.errors import LogctlError
from logctl.common.patterns import regex_hint

PURPOSE = "An interactive shell for getting topic-partition offsets."
OPTIONS = """
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--command-config <String>    File of client properties.
--exclude-internal-topics    Leave out internal topics.
--help                       Show this help.
--partitions <String>        Partition numbers to get offsets for, such as 0,1. All by default.
--time <String>              Offset to get: a time in ms since 1970, latest, earliest, max-timestamp, ...
--topic <String>             Topic names or regular expressions, joined by commas. All topics by default.
--topic-partitions <String>  Topics and partitions to get offsets for, such as orders:0,payments:1-3,events:5-.
--version                    Show the version.
"""
_TIMES: Final = {
    "latest": -1, "earliest": -2, "max-timestamp": -3, "earliest-local": -4, "latest-tiered": -5,
    "earliest-pending-upload": -6,
}  # fmt: skip
_RANGE: Final = re.compile(r"([^:,]*)(?::(?:([0-9]*)(?:-([0-9]*))?)?)?")
Chooses = Callable[[str, int], bool]


def run(given: GivenOptions) -> int:
    if "bootstrap-server" not in given:
        raise ScriptFailure('Missing required argument "[bootstrap-server]"')
    chooses, when = _filter(given), _time(given.text("time") or "latest")
    with connected(given) as session:
        from logctl.client.admin.partition_offsets import spots_at

        topics = session.cluster.refresh(session.deadline, None).topics
        places = sorted(
            (topic.name, one.partition_index)
            for topic in topics
            if not (topic.is_internal and "exclude-internal-topics" in given)
            for one in topic.partitions
            if chooses(topic.name, one.partition_index)
        )
        if not places:
            if hint := regex_hint(given.text("topic") or ""):
                session.front_end.warn(hint)
            raise ScriptFailure("Could not match any topic-partitions with the specified filters")
        found = spots_at(session.cluster, places, when, False, session.deadline)
    for place in places:
        if place in found.found and found.found[place].offset >= 0:
            print(f"{place[0]}:{place[1]}:{found.found[place].offset}")
    for (topic, number), failure in found.failures.items():
        message = f"Skip getting offsets for topic-partition {topic}-{number} due to error: {sentence(failure)}"
        print(message, file=sys.stderr)
    return 0


def failed(error: LogctlError) -> int:
    print(f"Error occurred: {sentence(error)}", file=sys.stderr)
    return 1


def _time(text: str) -> int:
    if text in _TIMES:
        return _TIMES[text]
    if not re.fullmatch(r"-?[0-9]{1,19}", text) or not -(2**63) <= int(text) < 2**63:
        raise ScriptFailure(
            f"Malformed time argument {text}. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or "
            "earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp"
        )
    return int(text)


def _filter(given: GivenOptions) -> Chooses:
    """Which partitions are meant. Raises ScriptFailure."""
    listed, names, numbers = given.text("topic-partitions"), given.text("topic"), given.text("partitions")
    if listed is not None:
        if names is not None or numbers is not None:
            raise ScriptFailure("--topic-partitions cannot be used with --topic or --partitions")
        ranges = [_range(part) for part in listed.split(",")]
        return lambda topic, number: any(one(topic, number) for one in ranges)
    if numbers is not None and not re.fullmatch(r"[0-9]+(,[0-9]+)*", numbers):
        raise ScriptFailure(
            f"--partitions expects a comma separated list of numeric partition ids, but received: {numbers}"
        )
    wanted = None if numbers is None else {int(number) for number in numbers.split(",")}
    expression = topic_pattern(names or ".*")
    return lambda topic, number: bool(expression.fullmatch(topic)) and (wanted is None or number in wanted)


def _range(text: str) -> Chooses:
    """'orders:1-3', 'orders:5-', 'orders:-3', 'orders:2' or 'orders'; the end of a range is not part of it."""
    found = _RANGE.fullmatch(text.strip())
    if found is None:
        raise ScriptFailure(f"Invalid rule specification: {text}")
    name, first, last = found.groups()
    expression = topic_pattern(name or ".*")
    if last is None:
        return lambda topic, number: bool(expression.fullmatch(topic)) and first in (None, "", str(number))
    low, high = int(first or 0), int(last) if last else sys.maxsize
    return lambda topic, number: bool(expression.fullmatch(topic)) and low <= number < high
