"""Texts of cells: truth, lists, addresses and plurals. None is what is unknown."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from logctl.admin.listings.units import UNKNOWN


def or_dash(value: object) -> object:
    """The value; '-' for None and for an empty text."""
    return UNKNOWN if value is None or value == "" else value


def plain_cell(value: object) -> object:
    """A value of a JSON document as a cell; what is empty is None. Texts and numbers, which are most, come first."""
    kind = type(value)
    if kind is str:
        return value or None
    if kind is int or value is None:
        return value
    if isinstance(value, bool):
        return yes_no(value)
    if isinstance(value, Mapping):
        return " ".join(f"{name}={one}" for name, one in value.items()) or None
    if isinstance(value, list):
        return ",".join(map(str, value)) or None
    return value


def yes_no(value: bool | None) -> str | None:
    return None if value is None else "yes" if value else "no"


def limit_value(limit: int | None) -> float | None:
    """Return a limit for sorts and filters: -1, which means no limit, is larger than every number."""
    return math.inf if limit is not None and not 0 <= limit < 1 << 62 else limit


def joined(numbers: Iterable[int] | None) -> str | None:
    """[1, 2] -> '1,2'; None for none, and 'N/A' if the cluster does not report it."""
    if numbers is None:
        return "N/A"
    return ",".join(map(str, numbers)) or None


def address_text(node: Mapping[str, Any]) -> str | None:
    """The `host` and `port` of an item."""
    return None if node["host"] is None else f"{node['host']}:{node['port']}"


def leader_text(partition: Mapping[str, Any]) -> object:
    """The `leader` of an item; 'none' where a partition has none."""
    return "none" if partition["leader"] is None else partition["leader"]


def place_cell(name: str) -> str:
    """Return 'orders:0' for 'orders-0', which is how some JSON fields and the states of groups name a partition."""
    return ":".join(name.rsplit("-", 1))


def subject_text(subject: str) -> str:
    """Return the subject of a health finding for people: 'partition orders:0 on broker 2'."""
    return re.sub(r"^(partition \S+)-(\d+)(?= |$)", r"\1:\2", subject)


def places_text(assignment: Mapping[str, Sequence[int]] | None) -> str | None:
    """'orders(0,1) payments(2)', as kafka-consumer-groups writes it."""
    held = (f"{topic}({','.join(map(str, numbers))})" for topic, numbers in sorted((assignment or {}).items()))
    return " ".join(held) or None
